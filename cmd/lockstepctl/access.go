package main

import (
	"crypto/tls"
	"net/netip"
	"os"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/util/textfile"
)

// tokenEnv holds a token.
const tokenEnv = "LOCKSTEP_TOKEN"

// access is what lets lockstepctl in where lockstepd asks who it is.
type access struct{ tokenFile, ca, cert, key string }

// token returns the token of the file or the environment, "" for none.
func (a access) token() (string, error) {
	text, from := os.Getenv(tokenEnv), tokenEnv
	if a.tokenFile != "" {
		from = "--token-file " + a.tokenFile
		secret, err := config.ReadPassword(a.tokenFile)
		if err != nil {
			return "", usagef("--token-file %v", err)
		}
		if text = secret.Reveal(); strings.TrimSpace(text) == "" {
			return "", usagef("%s is empty", from)
		}
	}
	text = strings.TrimSpace(text)
	if strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", usagef("%s has more than one word: give only the token, the third word of a line in lockstepd's token file", from)
	}
	return text, nil
}

// tls returns the TLS settings, nil for those of the system.
func (a access) tls() (*tls.Config, error) {
	if a == (access{tokenFile: a.tokenFile}) {
		return nil, nil //nolint:nilnil // nil stands for the system's
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if a.ca != "" {
		var err error
		if c.RootCAs, err = textfile.CertPool(a.ca); err != nil {
			return nil, usagef("--ca: %v", err)
		}
	}
	if (a.cert == "") != (a.key == "") {
		return nil, usagef("--cert and --key belong together: give both")
	}
	if a.cert != "" {
		pair, err := textfile.KeyPair(a.cert, a.key)
		if err != nil {
			return nil, usagef("--cert and --key: %v", err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}

// onHost reports whether a name leads to this host only.
func onHost(name string) bool {
	a, err := netip.ParseAddr(name)
	return name == "localhost" || err == nil && a.IsLoopback()
}
