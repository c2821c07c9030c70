package serversql

// renameToItself requests the backup lock like any DDL, and then fails on the two equal names, before the server opens mysql.event.
// A wait for that table would ignore lock_wait_timeout, and can deadlock with ALTER TABLE. It needs the EVENT privilege.
const renameToItself = "ALTER EVENT mysql.lockstep_probe RENAME TO mysql.lockstep_probe"

// WriteLock gives up at once if a session of a MariaDB server holds or awaits a global read lock, or has reached BACKUP STAGE
// BLOCK_DDL. Otherwise it fails with another error. No plain read shows these locks without a plugin.
const WriteLock = "SET STATEMENT lock_wait_timeout=0, max_statement_time=1 FOR " + renameToItself

// ConfirmWriteLock is WriteLock with a short wait. That statement also gives up if another monitor sends it at the same instant.
// A server is locked only if both statements give up.
const ConfirmWriteLock = "SET STATEMENT lock_wait_timeout=1, max_statement_time=0.1 FOR " + renameToItself
