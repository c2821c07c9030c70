package check

import "github.com/lockstep-ha/lockstep/monitor"

// writableAdvice suggests the value of enforce_writable that leaves an operator's read_only alone.
func writableAdvice(cfg monitor.Config) []string {
	if !cfg.Policy.EnforceWritable || cfg.KeepManualReadOnly {
		return nil
	}
	return []string{"enforce_writable = true also undoes an operator's read_only on the primary, so a switchover by hand can split " +
		`the cluster; set enforce_writable = "after_restart" on all monitors`}
}
