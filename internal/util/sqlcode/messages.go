package sqlcode

import "slices"

// quoting are the errors up to 1982 whose messages can quote a row or a statement, or pass on a text that can.
// The flavours share these numbers or leave them unused, and neither adds errors there.
var quoting = []uint64{
	DupEntry, DupEntryAutoincrementCase, DupEntryWithKeyName, 1741, 1761, 1762, // keys
	WrongValueForVar, 1291, TruncatedWrongValue, 1300, TruncatedWrongValueForField, 1367, 1411, 1470, 1525, // unfit values
	DataOutOfRange, 1912, 1916, 1917, 1918, 1977, 1978,
	NoPartitionForGivenValue, 1863, // partitions
	ParseError, 1139, 1592, 1676, 1710, 1711, 1939, // statements
	1642, 1643, SignalException, 1000, 1001, 1002, 1003, // SIGNAL, and unused numbers that applications like to give it
	UnknownError, 1188, 1219, 1296, 1297, 1430, 1431, 1434, 1626, 1627, 1756, 1815, // texts of engines and other servers
}

// laterPlain are the higher numbers whose messages have no value in either flavour.
var laterPlain = []uint64{
	QueryTimeout, ServerOfflineMode, SecureTransportRequired, SessionWasKilled, DiskFullNoWait,
	AccountHasBeenLockedMySQL, AccountHasBeenLockedMariaDB,
	CannotSetGTIDPurged, CheckConstraintViolated, ConstraintFailed, ClientInteractionTimeout,
	ServerSourceFatalErrorReadingBinlog, ReplicaFatalError, ReplicaRelayLogReadFailure, ReplicaRelayLogWriteFailure,
	ServerReplicaAMInitRepository, ServerReplicaConversionFailed,
}

// QuotesNoRow reports whether the message of an error is known to have only names, numbers of the server and fixed words.
// The number decides, because the words and their order depend on lc_messages, and some values have no quotes.
func QuotesNoRow(number uint64) bool {
	const lastShared = 1982
	if number > 0 && number <= lastShared {
		return !slices.Contains(quoting, number)
	}
	return number >= MinClientError && number <= MaxClientError || slices.Contains(laterPlain, number)
}
