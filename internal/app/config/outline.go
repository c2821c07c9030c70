package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/textfile"
)

// outlineKeys identify a daemon and its clusters. A problem without a key is about the whole file.
var outlineKeys = []string{"", "http", "listen", "cluster", "cluster_id", "server", "address", "private_address"}

// LoadOutline is Load for a client of the daemon, which may lack the daemon's secrets, variables and programs.
// Only the daemon's address and the names, IDs and server addresses of the clusters can be relied on.
func LoadOutline(path string, env func(string) (string, bool)) (*File, error) {
	text, _, err := textfile.Read(path, MaxSize)
	if err != nil {
		return nil, fmt.Errorf("cannot load the configuration: %w", err)
	}
	f, problems := (&reader{path: path, env: env}).document(text)
	if f == nil || slices.ContainsFunc(problems, concernsOutline) {
		return parse(path, text, env, 0)
	}
	return f, nil
}

func concernsOutline(p Problem) bool {
	return slices.Contains(outlineKeys, p.Key[strings.LastIndexByte(p.Key, '.')+1:])
}
