package draft

import (
	"path/filepath"
	"slices"
	"strings"
)

// SaveIn makes the names of the secret files below an absolute directory relative to it, so that
// they can be moved together with a configuration that is saved there.
func (f File) SaveIn(dir string) {
	prefix := strings.TrimSuffix(String(dir+string(filepath.Separator)).toml, `"`)
	for _, t := range f.Tables {
		for i, k := range t.Keys {
			if rest, below := strings.CutPrefix(k.Value.toml, prefix); below && t.namesOwnFile(k) {
				t.Keys[i].Value.toml = `"` + rest
			}
		}
	}
}

// namesOwnFile reports whether a key names a file that was written with the configuration.
func (t Table) namesOwnFile(k Key) bool {
	return strings.HasSuffix(k.Name, "password_file") || k.Name == "cluster_key_file" || slices.Equal(t.Path, []string{"http"})
}
