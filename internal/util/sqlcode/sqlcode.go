// Package sqlcode lists the error numbers of MariaDB and MySQL. Each has the servers' own name, as perror prints it:
// ER_TABLEACCESS_DENIED_ERROR is TableAccessDenied. What an error means for a subject is decided in the package of that subject.
//
// The constants are untyped, because a number is a uint16 in an answer and a uint64 in the status of a replica.
package sqlcode

// Errors that have the same number in both flavours.
const (
	DBDropRmdir                   = 1010
	CheckRead                     = 1020 // a row has changed since the transaction read it
	DiskFull                      = 1021 // obsolete in MySQL
	ErrorOnWrite                  = 1026
	GetErrno                      = 1030 // the storage engine reports an error
	IllegalHA                     = 1031 // the storage engine lacks the feature
	KeyNotFound                   = 1032
	NotKeyFile                    = 1034
	OpenAsReadOnly                = 1036
	OutOfMemory                   = 1037
	OutOfSortMemory               = 1038
	ConCount                      = 1040 // max_connections; the limits of an account have other numbers
	OutOfResources                = 1041
	BadHost                       = 1042 // the name of the client cannot be resolved
	HandshakeError                = 1043
	DBAccessDenied                = 1044
	AccessDenied                  = 1045
	NoDB                          = 1046 // no database is selected
	BadDB                         = 1049 // the database does not exist
	TableExists                   = 1050
	BadTable                      = 1051 // the table to be dropped does not exist
	ServerShutdown                = 1053
	DupEntry                      = 1062
	ParseError                    = 1064
	ForcingClose                  = 1080
	NoSuchThread                  = 1094
	UnknownError                  = 1105
	UnknownTable                  = 1109
	RecordFileFull                = 1114 // the table is full
	CantOpenLibrary               = 1126
	HostIsBlocked                 = 1129
	HostNotPrivileged             = 1130 // no account matches the client's host
	CantCreateThread              = 1135
	NonexistingGrant              = 1141
	TableAccessDenied             = 1142
	ColumnAccessDenied            = 1143
	NoSuchTable                   = 1146
	AbortingConnection            = 1152 // the first of the errors of the network
	NetWriteInterrupted           = 1161 // and the last
	KeyDoesNotExist               = 1176 // in an index hint
	CrashedOnUsage                = 1194
	CrashedOnRepair               = 1195
	TooManyUserConnections        = 1203
	LockWaitTimeout               = 1205
	LockDeadlock                  = 1213
	ErrorWhenExecutingCommand     = 1220
	UserLimitReached              = 1226
	SpecificAccessDenied          = 1227 // the statement needs a global privilege
	WrongValueForVar              = 1231
	MasterFatalErrorReadingBinlog = 1236 // a replica of MySQL shows ServerSourceFatalErrorReadingBinlog
	SubqueryNo1Row                = 1242
	NonUpdatableTable             = 1288
	OptionPreventsStatement       = 1290 // read_only, among others
	TruncatedWrongValue           = 1292
	UnknownTimeZone               = 1298
	SPDoesNotExist                = 1305
	QueryInterrupted              = 1317 // by KILL QUERY
	TruncatedWrongValueForField   = 1366
	ProcAccessDenied              = 1370
	NoBinaryLogging               = 1381
	CannotUser                    = 1396 // the account exists already, or does not exist
	XARBRollback                  = 1402
	NoSuchUser                    = 1449 // the definer of a view
	RowIsReferenced2              = 1451 // by a foreign key
	NoReferencedRow2              = 1452
	PluginIsNotLoaded             = 1524
	NoPartitionForGivenValue      = 1526
	EventDoesNotExist             = 1539
	DupEntryAutoincrementCase     = 1569
	EventsDBError                 = 1577 // obsolete in MySQL
	DupEntryWithKeyName           = 1586
	SlaveFatalError               = 1593 // ER_BINLOG_FATAL_ERROR in MySQL
	SlaveRelayLogReadFailure      = 1594 // MySQL uses ReplicaRelayLogReadFailure
	SlaveRelayLogWriteFailure     = 1595 // MySQL uses ReplicaRelayLogWriteFailure
	SignalException               = 1644
	WrongPerfSchemaUsage          = 1683 // MySQL's PS_THREAD_ID without performance_schema
	WarnISSkippedTable            = 1684
	DataOutOfRange                = 1690
	AccessDeniedNoPassword        = 1698 // for example, the account logs in only through the socket
	NotValidPassword              = 1819
	MustChangePassword            = 1820
	ReadOnlyMode                  = 1836
	MustChangePasswordLogin       = 1862
)

// Errors of the storage engines (HA_ERR_), which both flavours pass on.
const (
	HACrashed         = 126
	HANotATable       = 130
	HACrashedOnRepair = 144
	HACrashedOnUsage  = 145
)

// Errors of MariaDB. From 4000 on, MySQL uses the same numbers for other errors.
const (
	ConnectionKilled            = 1927
	GTIDOutOfOrder              = 1950 // gtid_strict_mode
	StatementTimeout            = 1969 // max_statement_time
	ConstraintFailed            = 4025
	BackupNotRunning            = 4146
	BackupWrongStage            = 4147
	AccountHasBeenLockedMariaDB = 4151
)

// Errors of MySQL.
const (
	QueryTimeout                        = 3024 // max_execution_time
	ServerOfflineMode                   = 3032
	AccountHasBeenLockedMySQL           = 3118
	SecureTransportRequired             = 3159 // of MariaDB too
	SessionWasKilled                    = 3169
	CannotSetGTIDPurged                 = 3546
	DiskFullNoWait                      = 3675 // a table or a tablespace cannot be created
	RestartServerFailed                 = 3707
	CheckConstraintViolated             = 3819
	CannotConvertString                 = 3854
	ClientInteractionTimeout            = 4031 // in MariaDB, this number is ER_REFERENCED_TRG_DOES_NOT_EXIST
	ServerSourceFatalErrorReadingBinlog = 13114
	ReplicaFatalError                   = 13117
	ReplicaRelayLogReadFailure          = 13121
	ReplicaRelayLogWriteFailure         = 13122
	ServerReplicaAMInitRepository       = 13124 // the applier cannot load its position or its relay log
	ServerReplicaConversionFailed       = 13146
)

// Errors of the client library (CR_), which a replica shows for the connection to its source.
const (
	MinClientError       = 2000
	ConnectionError      = 2002
	ConnHostError        = 2003
	UnknownHost          = 2005
	ServerLost           = 2013
	SSLConnectionError   = 2026
	AuthPluginCannotLoad = 2059
	AuthPluginError      = 2061
	MaxClientError       = 2999
)
