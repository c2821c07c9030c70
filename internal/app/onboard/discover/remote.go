package discover

import (
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/config/clientfile"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/draft"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/internal/util/textfile"
	"github.com/lockstep-ha/lockstep/topology"
)

const httpPort = "8990"

// The files that every host gets.
const (
	tokensFile       = "tokens"
	operateTokenFile = "operate.token"
	caFile           = "ca.pem"
	certFile         = "cert.pem"
	certKeyFile      = "key.pem"
	clientFile       = "lockstepctl.toml"
)

// The files that no host gets.
const (
	CAKeyFile     = "ca.key"
	readTokenFile = "read.token"
)

// Remote says where the files are with which monitors serve other hosts. Both paths are absolute.
type Remote struct {
	// Shared is the directory that is copied to the hosts.
	Shared string
	// Private gets the CA's key and the read token.
	Private string
}

func (r Remote) shared(name string) string  { return filepath.Join(r.Shared, name) }
func (r Remote) private(name string) string { return filepath.Join(r.Private, name) }

// Check returns an error if the private files would be copied with the shared ones.
func (r Remote) Check() error {
	if below, err := filepath.Rel(resolved(r.Shared), resolved(r.Private)); err == nil && filepath.IsLocal(below) {
		return fmt.Errorf("%s would be copied to the hosts with %s; name a directory outside it for the CA's key", r.Private, r.Shared)
	}
	for _, name := range []string{CAKeyFile, readTokenFile} {
		if _, err := os.Lstat(r.shared(name)); err == nil {
			return fmt.Errorf("%s would be copied to the hosts; move it to %s", r.shared(name), r.Private)
		}
	}
	return nil
}

// resolved follows the symbolic links in the part of an absolute path that exists.
func resolved(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	if dir := filepath.Dir(path); dir != path {
		return filepath.Join(resolved(dir), filepath.Base(path))
	}
	return path
}

// Write creates the files that do not exist yet, and changes no other. The notes say which files do not suit the hosts.
func (r Remote) Write(hosts []string) (notes []string, err error) {
	if err := r.writeTokens(); err != nil {
		return nil, err
	}
	if !exists(r.shared(certFile)) {
		request := CertificateRequest{Dir: r.Shared, CAKey: r.private(CAKeyFile), Hosts: hosts, NewCA: !exists(r.shared(caFile))}
		issued, err := request.Issue()
		if err != nil {
			return nil, err
		}
		if issued.Warning != "" {
			notes = append(notes, "Warning: "+issued.Warning)
		}
	}
	more, err := r.checkCertificate(hosts)
	if err != nil {
		return nil, err
	}
	notes = append(notes, more...)
	if i := slices.IndexFunc(hosts, topology.Loopback); i >= 0 {
		notes = append(notes, fmt.Sprintf("Other hosts cannot reach a monitor at %s. Give --from the names by which they know the servers.",
			hosts[i]))
	}
	more, err = r.writeClientFile(hosts)
	return append(notes, more...), err
}

// checkCertificate verifies the certificate as lockstepctl will. An operator may give each host its own, so a missing name is a note.
func (r Remote) checkCertificate(hosts []string) (notes []string, err error) {
	cert, err := r.verifiedCertificate()
	if err != nil {
		return nil, fmt.Errorf("%s cannot be used: %w; correct %s, %s and %s, or remove %[3]s to get a new certificate",
			r.shared(certFile), err, certFile, certKeyFile, caFile)
	}
	var missing []string
	for _, host := range hosts {
		if cert.VerifyHostname(host) != nil {
			missing = append(missing, host)
		}
	}
	if len(missing) > 0 {
		notes = append(notes, fmt.Sprintf("%s was kept, and is not valid for %s. To add the names, run: "+
			"lockstepctl certificate %s --dir %s --ca-key %s", certFile, strings.Join(missing, ", "),
			strings.Join(missing, " "), human.ShellWord(r.Shared), human.ShellWord(r.private(CAKeyFile))))
	}
	return notes, nil
}

func (r Remote) verifiedCertificate() (*x509.Certificate, error) {
	pair, err := textfile.KeyPair(r.shared(certFile), r.shared(certKeyFile))
	if err != nil {
		return nil, err
	}
	var o x509.VerifyOptions
	if o.Roots, err = textfile.CertPool(r.shared(caFile)); err != nil {
		return nil, err
	}
	if o.Intermediates, err = textfile.CertPool(r.shared(certFile)); err != nil {
		return nil, err
	}
	_, err = pair.Leaf.Verify(o)
	return pair.Leaf, err
}

// writeTokens lists only digests, so that the hosts do not get the read token.
func (r Remote) writeTokens() error {
	list, operatePath := r.shared(tokensFile), r.shared(operateTokenFile)
	if exists(list) {
		// The list would not accept a new token.
		if !exists(operatePath) {
			return fmt.Errorf("%s is missing; restore it, or remove %s to get a new token", operatePath, list)
		}
		return nil
	}
	operate, err := keepOrCreate(operatePath, randomHex(32))
	if err != nil {
		return err
	}
	read, err := keepOrCreate(r.private(readTokenFile), randomHex(32))
	if err != nil {
		return err
	}
	return create(list, fmt.Sprintf("operate admin sha256:%x\nread monitoring sha256:%x",
		sha256.Sum256([]byte(operate.Reveal())), sha256.Sum256([]byte(read.Reveal()))))
}

func (r Remote) writeClientFile(hosts []string) (notes []string, err error) {
	var urls []string
	for _, host := range hosts {
		urls = append(urls, "https://"+net.JoinHostPort(host, httpPort))
	}
	path := r.shared(clientFile)
	if !exists(path) {
		var t draft.Table
		t.Add("servers", draft.List(urls), "Written by lockstepctl init. List every lockstepd.")
		t.Add("ca", draft.String(caFile), "")
		t.Add("token_file", draft.String(operateTokenFile), "")
		return nil, create(path, draft.File{Tables: []draft.Table{t}}.String())
	}
	kept, err := clientfile.Find([]string{path})
	if err != nil {
		return nil, err
	}
	if missing := slices.DeleteFunc(urls, func(url string) bool { return slices.Contains(kept.Servers, url) }); len(missing) > 0 {
		notes = append(notes, fmt.Sprintf("%s was kept, and does not list %s. Add every lockstepd to it.",
			clientFile, strings.Join(missing, ", ")))
	}
	return notes, nil
}

func (r Remote) httpTable() draft.Table {
	t := draft.Table{Path: []string{"http"}, Comment: "The API and the status page, for lockstepctl, Prometheus and load balancers."}
	t.Add("listen", draft.String(":"+httpPort), "")
	t.Add("allow_remote", draft.Bool(true), "")
	t.Add("token_file", draft.String(r.shared(tokensFile)), "")
	t.Add("tls_cert", draft.String(r.shared(certFile)), "")
	t.Add("tls_key", draft.String(r.shared(certKeyFile)), "")
	return t
}

// Hosts returns the names or IP addresses of the servers' hosts, including those that could not be reached.
func (c Cluster) Hosts() []string {
	var hosts []string
	add := func(address string) {
		if host, _, err := net.SplitHostPort(address); err == nil && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	for i := range c.Servers {
		add(c.Servers[i].Address)
	}
	for _, u := range c.Unreachable {
		add(u.Address)
	}
	return hosts
}

// exists is also true for a file that cannot be examined, so that reading it reports the cause.
func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// create writes a new file with mode 0600.
func create(path, text string) error {
	if err := config.WritePassword(path, config.Secret(strings.TrimSuffix(text, "\n"))); err != nil {
		return fmt.Errorf("%w; choose a directory that you may write to", err)
	}
	return nil
}
