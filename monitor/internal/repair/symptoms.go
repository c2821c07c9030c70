package repair

// Stuck reports whether a server could not be set read-only because commits wait for an acknowledgement.
func Stuck(in *Input, server string) bool { return waitingCommits(in, in.Server(server)) > 0 }

// Refusal returns the code with which the last rejoin of a server was refused, or "".
func (r Rejoins) Refusal(server string) string { return r[server].refusal.Code }
