// Package quorum is what the tests of the mutant runner mutate.
package quorum

func majority(n int) int { return n/2 + 1 }

func reset(n *int) { *n = 0 }
