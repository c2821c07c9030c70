package testdb

// fromMySQL82 chooses between the names of MySQL 8.2 and those of older servers and MariaDB.
func (s *Server) fromMySQL82(current, older string) string {
	if s.mysql82 {
		return current
	}
	return older
}

// ResetLogs returns the statement that deletes the server's binary logs and their GTIDs.
func (s *Server) ResetLogs() string {
	return s.fromMySQL82("RESET BINARY LOGS AND GTIDS", "RESET MASTER")
}

// ShowLogEnd returns the statement that shows where the server's binary log ends.
func (s *Server) ShowLogEnd() string {
	return s.fromMySQL82("SHOW BINARY LOG STATUS", "SHOW MASTER STATUS")
}
