// Command hashes prints what the monitors do in a range of simulation seeds as four hashes per seed.
// Equal output at two commits shows that a refactoring has not changed behavior.
package main

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"runtime/debug"

	"github.com/lockstep-ha/lockstep/internal/test/sim"
)

func main() {
	first := flag.Uint64("first", 1, "the first seed")
	seeds := flag.Uint64("seeds", 2000, "how many seeds to run")
	verbose := flag.Bool("lines", false, "also print the lines that are hashed")
	flag.Parse()
	debug.SetGCPercent(1600) // a run keeps little memory and allocates a lot

	out, lines := bufio.NewWriter(os.Stdout), io.Discard
	if *verbose {
		lines = out
	}
	for seed := *first; seed < *first+*seeds; seed++ {
		h := sim.Hash(sim.Expand(seed), lines)
		fmt.Fprintf(out, "%d actions=%016x views=%016x events=%016x verdicts=%016x\n", seed, h.Actions, h.Views, h.Events, h.Verdicts)
		if err := out.Flush(); err != nil {
			log.Fatal(err)
		}
	}
}
