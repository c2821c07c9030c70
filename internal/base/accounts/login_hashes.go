//go:build !lockstep_passive

package accounts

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

// hasPassword compares a password with an authentication string in hexadecimal. It knows each flavor's default plugin.
func hasPassword(plugin, hexHash, password string) topology.Tri {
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
