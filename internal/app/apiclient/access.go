package apiclient

import (
	"crypto/tls"
	"net/netip"
	"os"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/util/textfile"
)

// TokenEnv holds a token.
const TokenEnv = "LOCKSTEP_TOKEN"

// Access is what lets lockstepctl in where lockstepd asks who it is.
type Access struct{ TokenFile, CA, Cert, Key string }

// token returns the token of the file or the environment, "" for none.
func (a Access) token() (string, error) {
	text, from := os.Getenv(TokenEnv), TokenEnv
	if a.TokenFile != "" {
		from = "--token-file " + a.TokenFile
		secret, err := config.ReadPassword(a.TokenFile)
		if err != nil {
			return "", cmderr.Usagef("--token-file %v", err)
		}
		if text = secret.Reveal(); strings.TrimSpace(text) == "" {
			return "", cmderr.Usagef("%s is empty", from)
		}
	}
	text = strings.TrimSpace(text)
	if strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", cmderr.Usagef("%s has more than one word: give only the token, the third word of a line in lockstepd's token file", from)
	}
	return text, nil
}

// tls returns the TLS settings, nil for those of the system.
func (a Access) tls() (*tls.Config, error) {
	if a == (Access{TokenFile: a.TokenFile}) {
		return nil, nil //nolint:nilnil // nil stands for the system's
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if a.CA != "" {
		var err error
		if c.RootCAs, err = textfile.CertPool(a.CA); err != nil {
			return nil, cmderr.Usagef("--ca: %v", err)
		}
	}
	if (a.Cert == "") != (a.Key == "") {
		return nil, cmderr.Usagef("--cert and --key belong together: give both")
	}
	if a.Cert != "" {
		pair, err := textfile.KeyPair(a.Cert, a.Key)
		if err != nil {
			return nil, cmderr.Usagef("--cert and --key: %v", err)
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
