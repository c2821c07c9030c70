package monitor

import (
	"strings"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
)

func TestConnectionRetriesAreLoggedOncePerCause(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	changes := changeLog{log: zerolog.New(&out)}
	for _, text := range []string{"This was attempt 1/0: denied", "This was attempt 2/0: denied", "This was attempt 3/0: timeout"} {
		changes.record(&View{Faults: []FaultView{{Server: "s2", Text: text}}})
	}
	require.Equal(t, 1, strings.Count(out.String(), "denied"))
	require.Equal(t, 1, strings.Count(out.String(), "timeout"))
}

func TestServerSentence(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ was, is, detail, want string }{
		{"", "Replica Read-only Running", "", "s1 is replicating, read-only and running"},
		{"Replica Read-only Running", "Down", "connection refused", "s1 is now unreachable: connection refused"},
		{"Down", "Read-only Running", "", "s1 is now read-only and running"},
		{"Replica Running", "Primary Running", "", "s1 is now the published primary, and no longer replicating"},
		{"Replica Lagging Running", "Replica Running", "", "s1 is no longer lagging"},
	} {
		require.Equal(t, c.want,
			serverSentence(&ServerView{Name: "s1", State: strings.Fields(c.is), Detail: c.detail}, strings.Fields(c.was)))
	}
}
