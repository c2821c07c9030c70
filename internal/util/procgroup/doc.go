// Package procgroup stops an operator's command together with the processes that it has started.
package procgroup
