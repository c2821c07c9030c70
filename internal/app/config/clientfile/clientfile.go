// Package clientfile reads lockstepctl.toml, which tells lockstepctl where the daemons are and how to log in to them.
package clientfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/util/textfile"
)

// System is the file for all users of a host who may read it.
const System = "/etc/lockstep/lockstepctl.toml"

const maxSize = 64 << 10

// File holds defaults for the flags of the same names. The zero value stands for no file.
type File struct {
	Path      string   `toml:"-"`
	Servers   []string `toml:"servers"`
	TokenFile string   `toml:"token_file"`
	CA        string   `toml:"ca"`
	Cert      string   `toml:"cert"`
	Key       string   `toml:"key"`
}

// Places returns the user's own file, and then [System].
func Places() []string {
	dir, err := os.UserConfigDir()
	if err != nil {
		return []string{System}
	}
	return []string{filepath.Join(dir, "lockstep", filepath.Base(System)), System}
}

// Find reads the first of the files that exists and that this user may read.
func Find(paths []string) (File, error) {
	for _, path := range paths {
		text, info, err := textfile.Read(path, maxSize)
		switch {
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.ENOTDIR):
			continue
		case err != nil:
			return File{}, err
		case info.Mode().Perm()&0o002 != 0:
			return File{}, fmt.Errorf("%s: any user can change where this file sends the token; run chmod o-w on it", path)
		}
		return Parse(path, text)
	}
	return File{}, nil
}

// Parse reads the text of the file at path. Relative names in it start from the file's directory.
func Parse(path, text string) (File, error) {
	const keys = "the keys are servers (a list of URLs), token_file, ca, cert and key"
	f := File{Path: path}
	unknown, err := config.DecodeTOML(path, text, &f)
	switch {
	case err != nil:
		return File{}, fmt.Errorf("%w; %s", err, keys)
	case len(unknown) > 0:
		return File{}, fmt.Errorf("%s: the key %q is not known; %s", path, unknown[0], keys)
	case len(f.Servers) == 0 || slices.Contains(f.Servers, ""):
		return File{}, fmt.Errorf(`%s: list every lockstepd, as in servers = ["https://db1:8990", "https://db2:8990"]`, path)
	}
	for _, name := range []*string{&f.TokenFile, &f.CA, &f.Cert, &f.Key} {
		if *name != "" && !filepath.IsAbs(*name) {
			*name = filepath.Join(filepath.Dir(path), *name)
		}
	}
	return f, nil
}
