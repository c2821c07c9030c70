package report

import (
	"github.com/lockstep-ha/lockstep/topology"
)

// Each of these is the code of a fault and of a blocker.
const (
	CodeCertificateExpiry = "certificate_expiry"
	CodeNameResolution    = "name_resolution"
	CodeNoPath            = "no_path"
	CodeTLSNotOffered     = "tls_not_offered"
)

// CodeRejoinFailed is the cause of the fault not_joined after a failed attempt.
const CodeRejoinFailed = "rejoin_failed"

// Subject is what identifies a fault or a blocker, however it is worded. Server is "" for the whole cluster.
type Subject struct{ Code, Server string }

// Restates reports whether a blocker is the same problem as a fault, so that one of them need not be shown.
func Restates(blocker, fault Subject) bool {
	switch blocker.Code {
	case topology.CodeNotReplicating: // on the primary, the blocker is about its replicas, and the fault about its own source
		return false
	case topology.CodeForgedServerLock, topology.CodeForgedPrimaryLock: // one blocker can sum up those of all servers
		return blocker.Code == fault.Code && (blocker.Server == "" || blocker.Server == fault.Server)
	case "login_refused":
		return fault.Code == "replication_user" && blocker.Server == fault.Server
	case CodeCertificateExpiry: // a fault without a server is about another certificate
		return blocker == fault
	}
	return blocker.Code == fault.Code && (fault.Server == "" || fault.Server == blocker.Server)
}
