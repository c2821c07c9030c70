package main

import (
	"encoding/json"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCertificateCommand(t *testing.T) {
	dir := t.TempDir()
	run := func(args ...string) result {
		return ctl(t, append([]string{"certificate", "--dir", dir, "--ca-key", filepath.Join(dir, "ca.key")}, args...)...)
	}
	require.Contains(t, run("db1", "--new-ca", "--dry-run").stdout, "Nothing was changed.")
	r := run("db1")
	require.NotEqual(t, exitOK, r.code)
	require.Contains(t, r.stderr, "cannot read the CA", "a mistyped directory must not get a CA that nobody trusts")
	require.Equal(t, exitUsage, run("--dir=").code)

	r = run("db1,db2", "192.0.2.3", "--new-ca")
	require.Equal(t, exitOK, r.code, r.stderr)
	require.Regexp(t, `^Wrote .*ca.key, .*ca.pem, .*key.pem and .*cert.pem.\nHosts: +db1, db2, 192.0.2.3\nExpires: 2`, r.stdout)
	require.Contains(t, run("--if-due").stdout, "cert.pem was kept.")

	other := filepath.Join(dir, "db4")
	r = run("db4", "--dir", other, "--ca", filepath.Join(dir, "ca.pem"), "-o", "json")
	require.Empty(t, r.stderr)
	var got certificateAnswer
	require.NoError(t, json.Unmarshal([]byte(r.stdout), &got))
	require.Equal(t, []string{"db4"}, got.Hosts)
	require.Equal(t, []string{filepath.Join(other, "key.pem"), filepath.Join(other, "cert.pem")}, got.Written)
}
