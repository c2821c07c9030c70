package topology

// ReplicationTLS holds the TLS options with which a replica connects to its source. Paths
// name files on the replica's host. An empty field leaves the replica's setting unchanged.
type ReplicationTLS struct {
	// CA is a file of trusted certificate authorities, CAPath a directory of them.
	CA, CAPath string
	// Cert and Key are the replica's client certificate and its private key.
	Cert, Key string
	// CRL is a file of certificate revocation lists.
	CRL string
	// Cipher is a colon-separated list of permitted ciphers.
	Cipher string
	Verify Verification
}

// Verification says whether a replica checks the host name in its source's certificate.
type Verification uint8

// Values of Verification.
const (
	VerifyUnchanged Verification = iota
	VerifyOn
	VerifyOff
)
