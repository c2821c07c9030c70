package statetable

// CreateHistory makes the history table of the same schema if it is missing.
func (t Table) CreateHistory() string {
	return "CREATE TABLE IF NOT EXISTS " + t.QuotedSchema() + ".`history` (cluster VARBINARY(255), slot SMALLINT UNSIGNED, digest BIGINT UNSIGNED," +
		" record BLOB, PRIMARY KEY (cluster, slot)) ENGINE=InnoDB"
}

// Trial shows whether a server can commit. It writes a row of the history table in a slot that every release ignores. On
// stalled storage, a write to the state table can block the reads of that table, and those would cost the monitors their locks.
func (t Table) Trial() []string {
	return []string{"SET SESSION lock_wait_timeout=1, innodb_lock_wait_timeout=1", t.CreateHistory(),
		"INSERT INTO " + t.QuotedSchema() + ".`history` (cluster, slot, digest) VALUES ('', 65535, 0)" +
			" ON DUPLICATE KEY UPDATE digest=digest+1"}
}
