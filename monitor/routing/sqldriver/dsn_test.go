package sqldriver

import (
	"database/sql"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDSNFromAFile(t *testing.T) {
	for _, form := range []string{"%s\n", "%s\r\n", "\ufeff%s", "  %s \t\n\n"} {
		for _, text := range []string{"app: pw @tcp(a,b)/shop", "app: pw @tcp(a,b)/shop?parseTime=true"} {
			s, err := parseDSN(fmt.Sprintf(form, text))
			require.NoError(t, err)
			require.Equal(t, []string{"app", " pw ", "shop"}, []string{s.monitor.User, s.monitor.Password, s.router.Config.DBName})
		}
	}
	_, err := parseDSN("app@tcp(a,b)/shop\nmore")
	require.ErrorContains(t, err, "more than one line")
	_, err = parseDSN("\n")
	require.ErrorContains(t, err, "not of the form")
}

func TestDSNWithURLsNeedsNoEscapes(t *testing.T) {
	for _, password := range []string{"pw", "p/w", "p?w/", "p?a=b&/@w"} {
		s, err := parseDSN("app:" + password + "@/shop?loc=Etc/UTC&lockstepCA=/etc/ca.pem&lockstepURL=https://a:1,https:%2F%2F[::1]:2/" +
			"&lockstepTokenFile=../read.token")
		require.NoError(t, err, password)
		require.Equal(t, []string{"https://a:1", "https://[::1]:2/"}, s.daemon.URLs)
		require.Equal(t, access{tokenFile: "../read.token", caFile: "/etc/ca.pem"}, s.access)
		cfg := s.router.Config
		require.Equal(t, []string{"app", password, "shop", "Etc/UTC"}, []string{cfg.User, cfg.Passwd, cfg.DBName, cfg.Loc.String()})
	}
}

func TestMaxCatchUpInTheDSN(t *testing.T) {
	s, err := parseDSN("app@tcp(a,b)/shop?lockstepMaxCatchUp=3s")
	require.NoError(t, err)
	require.Equal(t, "3s", s.monitor.Policy.MaxCatchUp.String())
	_, err = parseDSN("app@/shop?lockstepMaxCatchUp=3s&lockstepURL=http:%2F%2Fa")
	require.ErrorContains(t, err, "remove lockstepMaxCatchUp")
}

// TestMistypedDSNKeepsItsSecrets drops or replaces each separator in turn. The secrets consist of the letter Q and
// separators, so that any piece of them is recognized.
func TestMistypedDSNKeepsItsSecrets(t *testing.T) {
	const separators = ":@/()?&=,%"
	secrets := []string{"QQ", "Q@/Q", "Q/Q?Q=%Q", "Q/Q?lockstepQ=Q", "Q/Q?tls=Q", "Q/?strict=Q"}
	for _, c := range separators {
		secrets = append(secrets, "Q"+string(c)+"Q")
	}
	for _, secret := range secrets {
		for _, text := range []string{
			"app:" + secret + "@tcp(a,b)/shop?parseTime=true",
			"app:" + secret + "@tcp(a,b)",
			"app@/shop?lockstepHold=5s&lockstepToken=" + secret + "&lockstepURL=http:%2F%2Fa",
			"app@/shop?lockstepURL=http:%2F%2Fa&timeout=1s&lockstepToken=" + secret,
			"app:" + secret + "@/shop?lockstepURL=https://a,https://b&lockstepCA=/no/ca.pem&lockstepToken=" + secret,
			"app:" + secret + "@/shop?lockstepURL=https://a&lockstepTokenFile=" + secret,
		} {
			for i, c := range text {
				if !strings.ContainsRune(separators, c) {
					continue
				}
				for _, typed := range append(strings.Split(separators+"; ", ""), "") {
					mistyped := text[:i] + typed + text[i+1:]
					s, err := parseDSN(mistyped)
					if err == nil {
						_, err = s.source(newStartup())
					}
					if err != nil {
						require.NotContains(t, strings.ReplaceAll(err.Error(), "lockstepQuorum", ""), "Q", mistyped)
					}
				}
			}
		}
	}
}

// TestTokenInsideAnotherValue would be repeated by the first request or login that fails.
func TestTokenInsideAnotherValue(t *testing.T) {
	for _, rest := range []string{"/shop?lockstepCluster=main;lockstepToken=QQ&", "/shop&lockstepToken=QQ?"} {
		_, err := parseDSN("app@" + rest + "lockstepURL=http:%2F%2Fa")
		require.ErrorContains(t, err, "write the token as")
	}
}

func TestInvalidParameterIsNamed(t *testing.T) {
	for query, want := range map[string]string{
		"parseTime=yes": "the parameter parseTime of", "strict=1": "the parameter strict of", "a=b&sql_mode=%": "parameter 2 of",
	} {
		_, err := sql.Open("lockstep", "app@tcp(a,b)/shop?"+query)
		require.ErrorContains(t, err, want)
	}
}
