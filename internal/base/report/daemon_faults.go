package report

// The faults of a daemon itself, which every monitor of its clusters shows.
const (
	CodeHookFailed   = "hook_failed"
	CodeReloadFailed = "reload_failed"
)

// Their remedies name no daemon, so that Fold makes one paragraph of all daemons with the same fault.
const (
	HookRemedy = "on that daemon's host, look for hook_failed in the log (journalctl -u lockstepd), and correct the cause. " +
		"Then run systemctl reload lockstepd there, which ends this fault"
	ReloadRemedy = "on that daemon's host, look for reload_failed in the log (journalctl -u lockstepd), and correct the cause. " +
		"Then run systemctl reload lockstepd there again"
)
