package serversql

// NonTransactional is a condition on information_schema.TABLES. It selects the application's tables whose changes a crash
// recovery does not match with the binary log.
const NonTransactional = "ENGINE IN ('MyISAM','Aria','ARCHIVE','CSV') " +
	"AND TABLE_SCHEMA NOT IN ('mysql','sys','performance_schema','information_schema')"
