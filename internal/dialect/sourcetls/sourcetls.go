// Package sourcetls writes and reads the TLS options of CHANGE MASTER, which MariaDB and MySQL share.
package sourcetls

import (
	"fmt"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
)

// Options returns the options that are set, each with a leading comma. The prefix is MASTER or SOURCE.
func Options(t topology.ReplicationTLS, prefix string) string {
	var b strings.Builder
	for _, o := range []struct{ name, value string }{
		{"CA", t.CA}, {"CAPATH", t.CAPath}, {"CERT", t.Cert}, {"KEY", t.Key}, {"CRL", t.CRL}, {"CIPHER", t.Cipher},
	} {
		if o.value != "" {
			fmt.Fprintf(&b, ", %s_SSL_%s=%s", prefix, o.name, sqlquote.String(o.value))
		}
	}
	switch t.Verify {
	case topology.VerifyOn:
		fmt.Fprintf(&b, ", %s_SSL_VERIFY_SERVER_CERT=1", prefix)
	case topology.VerifyOff:
		fmt.Fprintf(&b, ", %s_SSL_VERIFY_SERVER_CERT=0", prefix)
	}
	return b.String()
}

// Parse reads the options from a row of SHOW REPLICA STATUS. The prefix is Master or Source.
func Parse(column func(name string) string, prefix string) topology.ReplicationTLS {
	t := topology.ReplicationTLS{
		CA: column(prefix + "_SSL_CA_File"), CAPath: column(prefix + "_SSL_CA_Path"), Cert: column(prefix + "_SSL_Cert"),
		Key: column(prefix + "_SSL_Key"), CRL: column(prefix + "_SSL_Crl"), Cipher: column(prefix + "_SSL_Cipher"),
	}
	switch column(prefix + "_SSL_Verify_Server_Cert") {
	case "Yes":
		t.Verify = topology.VerifyOn
	case "No":
		t.Verify = topology.VerifyOff
	}
	return t
}
