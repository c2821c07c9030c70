package sqldriver

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/internal/util/textfile"
)

// access is how the driver and the daemons recognize each other.
type access struct{ token, tokenFile, caFile string }

// client reads the files. Its errors leave out the paths, since a token may have been given for one.
func (a access) client(urls []string) (*http.Client, error) {
	// A handshake outlives its request, and that with a frozen daemon would never end.
	transport := bearer{&http.Transport{DialContext: dialer.Dial, TLSHandshakeTimeout: time.Minute, IdleConnTimeout: time.Minute}, a.token}
	if a.tokenFile != "" {
		if a.token != "" {
			return nil, errors.New("lockstepTokenFile and lockstepToken both give the token: remove one")
		}
		var err error
		if transport.token, err = readToken(a.tokenFile); err != nil {
			return nil, fmt.Errorf("lockstepTokenFile: %w; name a file with only the token, such as read.token of lockstepctl init",
				withoutPath(err))
		}
	}
	if a.caFile != "" {
		if slices.ContainsFunc(urls, func(url string) bool { return strings.HasPrefix(strings.ToLower(url), "http:") }) {
			return nil, errors.New("lockstepCA does not protect a URL with http://: write https:// in lockstepURL")
		}
		authorities, err := textfile.CertPool(a.caFile)
		if err != nil {
			return nil, fmt.Errorf("lockstepCA: %w; name a PEM file, such as ca.pem of lockstepctl init", withoutPath(err))
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: authorities}
	}
	return &http.Client{
		Transport: transport,
		// The token must not follow a redirect.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, nil
}

func readToken(path string) (string, error) {
	const maxToken = 4 << 10
	text, _, err := textfile.Read(path, maxToken)
	if err != nil {
		return "", err
	}
	words := strings.Fields(text)
	if len(words) != 1 {
		return "", fmt.Errorf("the file has %d words", len(words))
	}
	return words[0], nil
}

func withoutPath(err error) error {
	if failure, ok := errors.AsType[*fs.PathError](err); ok {
		return failure.Err
	}
	return err
}

// bearer adds a token, if there is one, to each request.
type bearer struct {
	*http.Transport
	token string
}

// RoundTrip implements http.RoundTripper.
func (b bearer) RoundTrip(r *http.Request) (*http.Response, error) {
	if b.token != "" {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", "Bearer "+b.token)
	}
	return b.Transport.RoundTrip(r)
}
