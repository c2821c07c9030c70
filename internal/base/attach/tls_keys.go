package attach

import "github.com/lockstep-ha/lockstep/topology"

// The monitors report how a channel differs from the replication_tls keys, and prepare removes the differences.

// TLSDifference is a key that is not in effect on a channel.
type TLSDifference struct {
	Key string
	// Option is the key's name in CHANGE MASTER.
	Option    string
	Has, Want string
	// Flag is true if the values are 0 and 1, and not strings.
	Flag bool
}

// CompareTLS lists what a channel lacks. A key that is not set asks for nothing.
func CompareTLS(r *topology.Replication, encrypt bool, want topology.ReplicationTLS) (out []TLSDifference) {
	if !encrypt && !r.TLS {
		return nil
	}
	if !r.TLS {
		out = append(out, TLSDifference{"replication_tls", "MASTER_SSL", "0", "1", true})
	}
	has, flag := r.TLSOptions, [...]string{topology.VerifyOn: "1", topology.VerifyOff: "0"}
	if has.CRL != "" && has.CRL == has.CA { // old releases of MariaDB show the CA in both columns
		want.CRL = ""
	}
	for _, d := range [...]TLSDifference{
		{"replication_tls_ca", "MASTER_SSL_CA", has.CA, want.CA, false},
		{"replication_tls_ca_path", "MASTER_SSL_CAPATH", has.CAPath, want.CAPath, false},
		{"replication_tls_cert", "MASTER_SSL_CERT", has.Cert, want.Cert, false},
		{"replication_tls_key", "MASTER_SSL_KEY", has.Key, want.Key, false},
		{"replication_tls_crl", "MASTER_SSL_CRL", has.CRL, want.CRL, false},
		{"replication_tls_cipher", "MASTER_SSL_CIPHER", has.Cipher, want.Cipher, false},
		{"replication_tls_verify", "MASTER_SSL_VERIFY_SERVER_CERT", flag[has.Verify], flag[want.Verify], true},
	} {
		if d.Want != "" && d.Want != d.Has {
			out = append(out, d)
		}
	}
	return out
}

// TLSNotOffered reports whether a server's variables show that it has no TLS. A replica of MariaDB 10 may then connect in
// clear text whatever MASTER_SSL says.
func TLSNotOffered(variables map[string]string) bool {
	return variables["have_ssl"] != "" && variables["have_ssl"] != "YES"
}
