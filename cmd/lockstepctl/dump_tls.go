package main

import (
	"crypto/sha256"
	"crypto/sha512"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// clientOptions are the TLS options of the mariadb client, by name.
type clientOptions struct {
	values  map[string]string
	ignored []string
}

func parseClientOptions(args []string) clientOptions {
	o := clientOptions{values: map[string]string{}}
	known := []string{"ssl", "ssl-ca", "ssl-capath", "ssl-cert", "ssl-key", "ssl-verify-server-cert", "tls-version",
		"ssl-crl", "ssl-crlpath", "ssl-fp", "ssl-fplist"}
	var name string
	for _, arg := range args {
		value := arg // it may follow its option as a separate word
		if strings.HasPrefix(arg, "-") {
			var given bool
			if name, value, given = strings.Cut(strings.TrimLeft(arg, "-"), "="); !given {
				value = "1"
			}
			name = strings.TrimPrefix(strings.TrimPrefix(strings.ReplaceAll(name, "_", "-"), "loose-"), "enable-")
			if plain := strings.TrimPrefix(strings.TrimPrefix(name, "skip-"), "disable-"); plain != name {
				name, value = plain, "0"
			}
			if !strings.HasPrefix(arg, "--") {
				name = name[:min(len(name), 1)] // the rest may be a password
			}
			if !slices.Contains(known, name) {
				o.ignored = append(o.ignored, name)
			}
		}
		o.values[name] = value
	}
	return o
}

func (o clientOptions) on(name string) bool {
	return !slices.Contains([]string{"", "0", "off", "false"}, strings.ToLower(o.values[name]))
}

// tls follows the mariadb client: a CA has the certificate checked, and only ssl-verify-server-cert adds the host name.
func (o clientOptions) tls() (cfg *tls.Config, optional bool, err error) {
	if o.values["ssl"] != "" && !o.on("ssl") {
		return nil, false, nil
	}
	cfg = &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: !o.on("ssl-verify-server-cert")} //nolint:gosec // as configured
	if o.values["tls-version"] == "TLSv1.3" {
		cfg.MinVersion = tls.VersionTLS13
	}
	if cert, key := o.values["ssl-cert"], o.values["ssl-key"]; cert != "" {
		pair, err := tls.LoadX509KeyPair(cert, or(key, cert))
		if err != nil {
			return nil, false, err
		}
		cfg.Certificates = []tls.Certificate{pair}
	}
	if o.on("ssl-fp") || o.on("ssl-fplist") { // a fingerprint replaces the other checks
		cfg.InsecureSkipVerify = true //nolint:gosec // VerifyConnection checks the fingerprint
		cfg.VerifyConnection, err = o.pin()
		return cfg, false, err
	}
	revoked, err := o.revocations()
	if err != nil {
		return nil, false, err
	}
	if !o.on("ssl-ca") && !o.on("ssl-capath") {
		cfg.VerifyConnection = func(s tls.ConnectionState) error { return checkRevocation(s.PeerCertificates, revoked) }
		return cfg, cfg.InsecureSkipVerify && len(revoked) == 0, nil
	}
	roots, err := o.roots()
	cfg.RootCAs, cfg.VerifyConnection = roots, func(s tls.ConnectionState) error {
		chain := x509.NewCertPool()
		for _, c := range s.PeerCertificates[1:] {
			chain.AddCert(c)
		}
		_, err := s.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: chain})
		return errors.Join(err, checkRevocation(s.PeerCertificates, revoked))
	}
	return cfg, false, err
}

// files returns the file of an option, and those that OpenSSL would look up in the option's directory.
func (o clientOptions) files(option, pattern string) (files []string) {
	if o.on(option + "path") {
		files, _ = filepath.Glob(filepath.Join(o.values[option+"path"], pattern))
	}
	if o.on(option) {
		files = append(files, o.values[option])
	}
	return files
}

func (o clientOptions) roots() (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	for _, file := range o.files("ssl-ca", "*.[0-9]") {
		text, err := os.ReadFile(file) //nolint:gosec // the operator names it
		if err != nil {
			return nil, err
		}
		if !pool.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("%s has no PEM certificate", file)
		}
	}
	return pool, nil
}

// revocations reads the lists of ssl-crl and ssl-crlpath.
func (o clientOptions) revocations() (lists []*x509.RevocationList, _ error) {
	for _, file := range o.files("ssl-crl", "*.r[0-9]") {
		text, err := os.ReadFile(file) //nolint:gosec // the operator names it
		if err != nil {
			return nil, err
		}
		block, rest := pem.Decode(text)
		if block == nil {
			return nil, fmt.Errorf("%s has no PEM revocation list", file)
		}
		for ; block != nil; block, rest = pem.Decode(rest) {
			list, err := x509.ParseRevocationList(block.Bytes)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", file, err)
			}
			lists = append(lists, list)
		}
	}
	return lists, nil
}

func checkRevocation(chain []*x509.Certificate, lists []*x509.RevocationList) error {
	for _, c := range chain {
		names := func(e x509.RevocationListEntry) bool { return e.SerialNumber.Cmp(c.SerialNumber) == 0 }
		for _, list := range lists {
			if list.Issuer.String() == c.Issuer.String() && slices.ContainsFunc(list.RevokedCertificateEntries, names) {
				return fmt.Errorf("the certificate %q is revoked", c.Subject)
			}
		}
	}
	return nil
}

// pin accepts only the certificates whose fingerprints ssl-fp and ssl-fplist give.
func (o clientOptions) pin() (func(tls.ConnectionState) error, error) {
	text := o.values["ssl-fp"]
	if o.on("ssl-fplist") {
		listed, err := os.ReadFile(o.values["ssl-fplist"])
		if err != nil {
			return nil, err
		}
		text += "\n" + string(listed)
	}
	var pinned []string
	for line := range strings.Lines(text) {
		pinned = append(pinned, strings.ToLower(strings.ReplaceAll(strings.TrimSpace(line), ":", "")))
	}
	return func(s tls.ConnectionState) error {
		raw := s.PeerCertificates[0].Raw
		sums := fmt.Sprintf("%x %x %x %x", sha256.Sum224(raw), sha256.Sum256(raw), sha512.Sum384(raw), sha512.Sum512(raw))
		if !slices.ContainsFunc(strings.Fields(sums), func(sum string) bool { return slices.Contains(pinned, sum) }) {
			return errors.New("the SHA-2 fingerprint of the server's certificate is not in --ssl-fp or --ssl-fplist")
		}
		return nil
	}, nil
}
