package undo

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// shortestRun is the length from which consecutive keys become a range. The server tests every row against each range.
const shortestRun = 16

// inRuns returns the condition that an integer column has one of some keys, with ranges for the runs of consecutive ones
// that bulk changes have. The server then descends the index once for each run instead of once for each row.
func inRuns(name string, keys []key) string {
	var single []key
	numbers := make([]int64, 0, len(keys))
	for _, k := range keys {
		if n, err := strconv.ParseInt(string(k), 10, 64); err == nil {
			numbers = append(numbers, n)
		} else { // the upper half of BIGINT UNSIGNED
			single = append(single, k)
		}
	}
	slices.Sort(numbers)
	var terms []string
	for len(numbers) > 0 {
		n := 1
		for n < len(numbers) && numbers[n]-numbers[n-1] == 1 {
			n++
		}
		if n >= shortestRun {
			terms = append(terms, fmt.Sprintf("%s BETWEEN %d AND %d", name, numbers[0], numbers[n-1]))
		} else {
			for _, number := range numbers[:n] {
				single = append(single, key(strconv.FormatInt(number, 10)))
			}
		}
		numbers = numbers[n:]
	}
	if len(single) > 0 {
		terms = append(terms, inList(name, single))
	}
	return strings.Join(terms, " OR ")
}

func inList(names string, keys []key) string { return names + " IN (" + join(keys, ",") + ")" }
