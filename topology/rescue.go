package topology

import "fmt"

// Rescue are the options with which a server is started to save its data. Only a restart changes them.
// The zero value is an ordinary server, and also one that has never answered.
type Rescue struct {
	// Level is innodb_force_recovery.
	Level uint8
	// ReadOnly is innodb_read_only.
	ReadOnly bool
	// RefusesWrites is true if InnoDB therefore refuses every write. The level at which that begins depends on the version.
	RefusesWrites bool
}

// On reports whether the server is in a rescue mode.
func (r Rescue) On() bool { return r.Level > 0 || r.ReadOnly }

// String names the option. The highest level turns innodb_read_only on by itself.
func (r Rescue) String() string {
	switch {
	case r.Level > 0:
		return fmt.Sprintf("innodb_force_recovery=%d", r.Level)
	case r.ReadOnly:
		return "innodb_read_only=ON"
	}
	return ""
}

// RescueMode is the objection to using a server in a rescue mode; otherwise the zero Fault.
func (s *Server) RescueMode() Fault {
	if !s.Rescue.On() {
		return Fault{}
	}
	remedy := "when you have saved the data that you need, remove that option from the my.cnf of " + s.Name + " and restart the server"
	if s.Rescue.Level > 0 {
		remedy += "; if its data is damaged, follow docs/runbooks/replication.md#rescue-mode instead"
	}
	return Fault{"rescue_mode", "it is in a rescue mode (" + s.Rescue.String() + ")", remedy}
}

// rescueFault reports a server in a rescue mode.
func (s *Server) rescueFault(isPrimary bool) Fault {
	f := s.RescueMode()
	f.Text = s.Name + " was started in a rescue mode (" + s.Rescue.String() + ")"
	if s.Rescue.RefusesWrites {
		f.Text += ", in which InnoDB refuses every write"
	}
	if !isPrimary {
		f.Text += ": it is not promoted, rejoined or repaired automatically"
	}
	return f
}

func checkRescue(r nominee) Fault { return r.RescueMode() }

// checkRescueRelay admits a server that can still apply and log what it has received.
func checkRescueRelay(r nominee) Fault {
	if !r.Rescue.RefusesWrites {
		return Fault{}
	}
	return r.RescueMode()
}
