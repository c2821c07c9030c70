package serversql

// NonTransactional is a condition on information_schema.TABLES. It selects the application's tables whose changes a crash
// recovery does not match with the binary log.
const NonTransactional = "ENGINE IN ('MyISAM','Aria','ARCHIVE','CSV') " +
	"AND TABLE_SCHEMA NOT IN ('mysql','sys','performance_schema','information_schema')"

// MemoryTables names the MEMORY tables without opening them. A server logs a TRUNCATE when it first opens one after a restart,
// which on MariaDB a column such as TABLE_ROWS does too.
const MemoryTables = "SELECT CONCAT(TABLE_SCHEMA,'.',TABLE_NAME) AS name FROM information_schema.TABLES " +
	"WHERE ENGINE='MEMORY' AND TABLE_TYPE<>'TEMPORARY' AND TABLE_SCHEMA NOT IN ('performance_schema','information_schema') ORDER BY 1"
