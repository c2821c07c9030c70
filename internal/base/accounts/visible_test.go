package accounts

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSeesAllTables(t *testing.T) {
	for grants, want := range map[string]bool{
		"GRANT ALL PRIVILEGES ON *.* TO m":                                   true,
		"GRANT PROCESS, SHOW VIEW ON *.* TO m":                               true,
		"GRANT SELECT ON *.* TO m":                                           true,
		"GRANT SUPER, EVENT, SHOW DATABASES ON *.* TO m":                     false,
		"GRANT SELECT ON `app`.* TO m":                                       false,
		"GRANT SELECT ON *.* TO m;REVOKE SELECT ON `hr`.* FROM m":            false,
		"GRANT SELECT, SHOW VIEW ON *.* TO m;REVOKE SELECT ON `hr`.* FROM m": true,
	} {
		var shown [][]*string
		for line := range strings.SplitSeq(grants, ";") {
			shown = append(shown, []*string{&line})
		}
		require.Equal(t, want, SeesAllTables(shown), grants)
	}
}
