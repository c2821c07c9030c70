package evidence

// Reason is one objection to using a server.
type Reason struct {
	// Code is a released refusal or fault code.
	Code string
	// Server is the server that causes the objection, which need not be the server that was asked about.
	Server string
	Text   string
	Remedy string
	// Overridable is true if an operator may accept the risk with --force.
	Overridable bool
	// EndsBySwitchover is true for a wait that a switchover would end without --force.
	EndsBySwitchover bool
	// EndsByForcedSwitchover is true if that switchover needs --force.
	EndsByForcedSwitchover bool
}

// Verdict is the answer to one question. It lists the objections, the most serious first.
type Verdict []Reason

// OK reports whether there is no objection.
func (v Verdict) OK() bool { return len(v) == 0 }
