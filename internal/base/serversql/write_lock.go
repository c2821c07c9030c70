package serversql

// ConfirmWriteLock is mariadb.WriteLock with a short wait. That statement also gives up if another session uses the table of
// events at the same instant, as every monitor's probe does. A server is locked only if both statements give up.
const ConfirmWriteLock = "SET STATEMENT lock_wait_timeout=1, max_statement_time=0.1 FOR ALTER EVENT mysql.lockstep_no_such_event ENABLE"
