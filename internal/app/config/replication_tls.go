package config

import (
	"github.com/lockstep-ha/lockstep/topology"
)

// replicationTLSKeys are valid in a cluster and in a server, which overrides the cluster key by key.
var replicationTLSKeys = []key{
	{name: "replication_tls_ca", check: checkTLSOption, doc: "MASTER_SSL_CA: file of trusted certificate authorities, on the database host."},
	{name: "replication_tls_ca_path", check: checkTLSOption, doc: "MASTER_SSL_CAPATH: directory of such files, on the database host."},
	{name: "replication_tls_cert", check: checkTLSOption, doc: "MASTER_SSL_CERT: the replica's client certificate, on the database host."},
	{name: "replication_tls_key", check: checkTLSOption, doc: "MASTER_SSL_KEY: private key of that certificate, on the database host."},
	{name: "replication_tls_crl", check: checkTLSOption, doc: "MASTER_SSL_CRL: certificate revocation lists, on the database host."},
	{name: "replication_tls_cipher", check: checkTLSOption, doc: "MASTER_SSL_CIPHER: permitted ciphers, separated by colons."},
	{name: "replication_tls_verify", kind: kindBool,
		doc: "MASTER_SSL_VERIFY_SERVER_CERT: whether the replica checks the host name in the primary's certificate."},
}

// tlsOptions reads each option from the table that from returns for its key.
func tlsOptions(from func(key string) *values) topology.ReplicationTLS {
	option := func(name string) string { return from(name).str(name) }
	t := topology.ReplicationTLS{
		CA: option("replication_tls_ca"), CAPath: option("replication_tls_ca_path"), Cert: option("replication_tls_cert"),
		Key: option("replication_tls_key"), CRL: option("replication_tls_crl"), Cipher: option("replication_tls_cipher"),
	}
	switch k := "replication_tls_verify"; {
	case from(k).flag(k):
		t.Verify = topology.VerifyOn
	case from(k).given(k):
		t.Verify = topology.VerifyOff
	}
	return t
}

// replicationTLS gives each server its options. Options that need TLS turn replication_tls on.
func (r *reader) replicationTLS(cluster *values, c *Cluster) {
	needed := false
	c.ReplicationTLS = tlsOptions(func(string) *values { return cluster })
	for i, server := range cluster.sub("server") {
		from := func(name string) *values {
			if server.given(name) {
				return server
			}
			return cluster
		}
		t := tlsOptions(from)
		const cert, key = "replication_tls_cert", "replication_tls_key"
		if (t.Cert == "") != (t.Key == "") && !from(cert).bad[cert] && !from(key).bad[key] {
			r.problem(server.at, "", "this server has only one of "+cert+" and "+key, "set both")
		}
		needed = needed || t.Verify == topology.VerifyOn || t != topology.ReplicationTLS{Verify: t.Verify}
		c.Servers[i].ReplicationTLS = t
	}
	const k = "replication_tls"
	c.Operations.LeaveReplicationTLS = cluster.given(k) && !cluster.flag(k) && !cluster.bad[k]
	if needed && c.Operations.LeaveReplicationTLS {
		r.problem(cluster.path(k), cluster.printed(k), "the replication_tls_* keys require TLS", "set this to true, or remove them")
	}
	c.Operations.ReplicationTLS = c.Operations.ReplicationTLS || needed
}
