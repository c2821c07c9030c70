package sim

// closedLog is a binary log that a server has turned off after an error. Only a client's writes are modelled: a replica
// with a closed log goes on logging.
type closedLog struct {
	// boots is the run of the server in which the log is closed, counted from 1; zero for none.
	boots int
	// rows counts the writes that were confirmed without being logged. They survive a restart.
	rows int
}

// closeBinlog turns logging off until the server restarts.
func (s *server) closeBinlog() {
	if s.up {
		s.logf("turns its binary log off")
		s.closedLog.boots = s.boots + 1
	}
}

func (s *server) binlogClosed() bool { return s.closedLog.boots == s.boots+1 }
