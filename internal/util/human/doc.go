// Package human owns the forms of text for operators: durations, sizes, lists, the words of commands to paste into a shell,
// and servers' errors shortened so that they show no values of applications. Its functions are pure.
package human
