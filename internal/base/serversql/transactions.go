package serversql

// TransactionAge is the age in seconds of a row of INNODB_TRX, which can be up to a second too high. The server gives
// trx_started in the time zone of its host, whatever the session's zone is.
const TransactionAge = "TIMESTAMPDIFF(SECOND,trx_started,CONVERT_TZ(UTC_TIMESTAMP(),'+00:00','SYSTEM'))"
