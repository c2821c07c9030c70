package maxscale

import (
	"cmp"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/draft"
)

// encryption says whether TLS to a server is disabled, preferred or required. The default of ssl is allow since MaxScale 26.10, and
// was off before. A file does not name its release, so the stronger default applies.
func (c *converter) encryption(s *section) string {
	_, socket := endpoint(s)
	word := s.word("ssl")
	on, valid := boolean(word)
	switch {
	case !valid && !slices.Contains([]string{"require", "allow", "disable"}, word):
		s.fail("ssl", "%q is not a known value: write require, allow or disable", word)
	case on, word == "require", c.secureTransport && !socket:
		return config.TLSRequired
	case word == "allow", word == "" && !socket:
		return config.TLSPreferred
	}
	return config.TLSDisabled
}

func (c *converter) tlsMode(s *section) string {
	mode, certificate, host := c.encryption(s), s.flag("ssl_verify_peer_certificate"), s.flag("ssl_verify_peer_host")
	switch {
	case mode == config.TLSDisabled:
	case host:
		return config.TLSVerifyIdentity
	case certificate:
		return config.TLSVerifyCA
	}
	return mode
}

// replicationTLS needs no key for auto, because Lockstep also keeps the encryption that the replicas have. The two differ only if
// no channel is known: MaxScale then encrypts replication if its own connection is encrypted.
func (c *converter) replicationTLS(t *draft.Table, m *section, servers []*section) {
	const key = "replication_master_ssl"
	word := cmp.Or(m.word(key), "auto")
	switch on, valid := boolean(word); {
	case valid:
		t.Add("replication_tls", draft.Bool(on), "")
	case word != "auto":
		m.fail(key, "%q is not a known value: write on, off or auto", word)
	case slices.ContainsFunc(servers, func(s *section) bool { return c.encryption(s) != config.TLSDisabled }):
		c.note("[%s] Replicas that use TLS keep it. To encrypt replication in every case, set replication_tls = true.", m.name)
	}
}

// tlsFiles moves the servers' TLS files to the cluster, where Lockstep keeps them.
func (c *converter) tlsFiles(t *draft.Table, servers []*section) {
	for _, file := range []string{"ca", "cert", "key"} {
		chosen := ""
		for _, s := range servers {
			key := s.either("ssl_"+file, "ssl_"+file+"_cert")
			if !s.has(key) || c.tlsMode(s) == config.TLSDisabled {
				continue
			}
			if chosen = cmp.Or(chosen, c.path(s, key)); chosen != c.path(s, key) {
				c.dropped(s, key, "all servers of a cluster share one tls_"+file)
			}
		}
		if chosen != "" {
			t.Add("tls_"+file, draft.Template(chosen), copyFile)
		}
	}
}

// noteAuthorities names the servers that are verified without a CA of their own. Unlike Lockstep's driver, MaxScale 25.10 can
// verify the certificate that MariaDB generates for itself.
func (c *converter) noteAuthorities(t draft.Table, servers []*section) {
	trusted := "the system's CAs"
	if slices.ContainsFunc(t.Keys, func(k draft.Key) bool { return k.Name == "tls_ca" }) {
		trusted = "tls_ca"
	}
	for _, s := range servers {
		mode := c.tlsMode(s)
		if (mode == config.TLSVerifyCA || mode == config.TLSVerifyIdentity) && !s.has(s.either("ssl_ca", "ssl_ca_cert")) {
			c.note("[%s] has no ssl_ca, so its certificate is verified against %s. Lockstep CANNOT connect if MariaDB has generated it. "+
				`Then install a certificate whose CA is in tls_ca, or set tls = "required", which does not verify.`, s.name, trusted)
		}
	}
}
