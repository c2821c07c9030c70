// Package passwordhash compares a password with what a server stores. It is apart from package accounts because its libraries
// are large, and a program that only connects to the cluster compares no password.
package passwordhash

import (
	"encoding/hex"
	"regexp"
	"slices"
	"strings"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/pingcap/tidb/pkg/parser/auth"

	"github.com/lockstep-ha/lockstep/topology"
)

var (
	nativeHash = regexp.MustCompile(`^\*[0-9A-Fa-f]{40}$`)
	// The pattern bounds the rounds, and thereby the time of a comparison.
	sha2Hash = regexp.MustCompile(`^\$A\$0[0-9A-F]{2}\$[^$]{63}$`)
)

// Match compares a password with an authentication string in hexadecimal. It knows each flavor's default plugin.
func Match(plugin, hexHash, password string) topology.Tri {
	hash, err := hex.DecodeString(hexHash)
	switch {
	case err != nil || !slices.Contains([]string{gomysql.AUTH_NATIVE_PASSWORD, gomysql.AUTH_CACHING_SHA2_PASSWORD}, plugin):
		return topology.Unknown
	case len(hash) == 0:
		return topology.TriOf(password == "")
	case plugin == gomysql.AUTH_NATIVE_PASSWORD && nativeHash.Match(hash):
		return topology.TriOf(strings.EqualFold(auth.EncodePassword(password), string(hash)))
	case plugin == gomysql.AUTH_CACHING_SHA2_PASSWORD && sha2Hash.Match(hash):
		if same, err := auth.CheckHashingPassword(hash, password, plugin); err == nil {
			return topology.TriOf(same)
		}
	}
	return topology.Unknown
}
