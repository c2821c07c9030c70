// Command history checks the transaction history that the life test has recorded:
//
//	go run . <history.json
//
// The workload is list-append. Each transaction reads lists and appends unique numbers to them, so a last read of each list
// reveals which writes took effect, and in which order. Direct checks name the common anomalies. Porcupine then searches
// for a serial order of the transactions that agrees with real time.
//
// The exit code is 1 for an anomaly, and 2 for a history that cannot be checked. The command is a module of its own,
// so that users of Lockstep's packages do not depend on Porcupine.
package main

import (
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
)

// maxExamples limits the lines for each kind of anomaly.
const maxExamples = 5

func main() {
	report, code := check(os.Stdin)
	fmt.Print(report)
	os.Exit(code)
}

func check(in io.Reader) (report string, exitCode int) {
	groups, err := readHistory(in)
	if err != nil {
		return fmt.Sprintf("cannot check the history: %v; give the history.json of a life that has reached its end\n", err), 2
	}
	examples := map[anomaly][]transaction{}
	var writes, unknowns, reads, anomalies int
	for _, g := range groups {
		for _, f := range g.check() {
			examples[f.anomaly] = append(examples[f.anomaly], f.in)
			anomalies++
		}
		for _, t := range g.transactions {
			switch {
			case t.Outcome == unknown:
				unknowns++
			case t.Outcome == failed:
			case t.Kind == write:
				writes++
			default:
				reads++
			}
		}
	}
	report = fmt.Sprintf("history: %d confirmed writes, %d unknown outcomes, %d reads, %d anomalies\n",
		writes, unknowns, reads, anomalies)
	for _, name := range slices.Sorted(maps.Keys(examples)) {
		all := examples[name]
		report += fmt.Sprintf("%s: %d\n", name, len(all))
		for _, t := range all[:min(len(all), maxExamples)] {
			report += fmt.Sprintf("  %.400s\n", t)
		}
	}
	return report, min(anomalies, 1)
}
