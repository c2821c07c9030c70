package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

const mariadbmon = "call command mariadbmon "

func TestMaxctrlCommandsEqualNativeOnes(t *testing.T) {
	for habit, native := range map[string]string{
		mariadbmon + "switchover shop":                   "call switchover",
		mariadbmon + "switchover shop s2 s1":             "call switchover s2",
		mariadbmon + "async-switchover shop s2":          "call switchover s2 --wait=false",
		mariadbmon + "failover shop -y":                  "call failover -y",
		mariadbmon + "async-failover shop -y":            "call failover -y --wait=false",
		mariadbmon + "rejoin shop s3":                    "call rejoin s3",
		mariadbmon + "async-rejoin shop s3":              "call rejoin s3 --wait=false",
		mariadbmon + "reset-replication shop s2 -y":      "call reset-replication s2 -y",
		mariadbmon + "async-reset-replication shop -y":   "call reset-replication -y --wait=false",
		mariadbmon + "release-locks shop":                "call release-locks",
		mariadbmon + "async-release-locks shop --for 5m": "call release-locks --for 5m",
		"set server s2 maintenance":                      "maintenance set s2",
		"clear server s2 Maint":                          "maintenance clear s2",
		"set server s2 drain":                            "drain set s2",
		"clear server s2 drain":                          "drain clear s2",
	} {
		s := newStub(t, http.StatusAccepted, started(), moved(3, operation.Done))
		want := s.ctl(t, native)
		sent := s.sent()
		require.NotEmpty(t, sent, native)
		require.Equal(t, want, s.ctl(t, habit), habit)
		require.Equal(t, sent, s.sent()[len(sent):], habit)
	}
}

func TestMaxctrlMistakesSendNothing(t *testing.T) {
	s := newStub(t, http.StatusAccepted, started())
	for args, want := range map[string]string{
		mariadbmon + "switchover":                  "MONITOR is the name of the cluster",
		mariadbmon + "rejoin shop":                 "rejoin MONITOR SERVER",
		mariadbmon + "switchover shop s2 s3":       "s3 is not the primary",
		mariadbmon + "switchover shop --cluster x": "omit --cluster",
		mariadbmon + "reset-replication shop":      "use --yes",
		"call command galeramon switchover shop":   "unknown command",
		"set server s2 master":                     "use maintenance or drain",
		"list servers --tsv -o json":               "give one of them",
	} {
		r := s.ctl(t, args)
		require.NotEqual(t, exitOK, r.code, args)
		require.Contains(t, r.stderr, want)
	}
	require.Empty(t, s.sent())
}

func TestMaxctrlListings(t *testing.T) {
	v := shop(t)
	v.Monitors = []monitor.PeerView{
		{Name: "site\ta", Version: "1.1", Self: true, Announced: true, AutoFailover: true},
		{Kind: "maxscale", Host: "10.0.0.9", Primary: true},
	}
	url := daemon(t, v, depot(t))
	out := func(args string) string {
		r := ctl(t, append(strings.Fields(args), "--server", url)...)
		require.Equal(t, exitOK, r.code, r.stderr)
		return r.stdout
	}
	require.Equal(t, "shop\tsite a\tsecondary\tyes\t-\t1.1\nshop\t(maxscale)\tprimary\tunknown\t10.0.0.9\t-\n", out("list monitors shop --tsv"))
	require.Contains(t, out("--tsv list monitors"), "depot\tm1\t")
	require.Equal(t, out("show monitor shop")+"\n"+out("show monitor depot"), out("show monitors"))
	for _, s := range v.Servers {
		require.Contains(t, out("show servers"), out("show server --cluster shop "+s.Name))
	}
	require.Equal(t, out("history 20260301T120000-m1-2 --cluster shop"), out(mariadbmon+"fetch-cmd-result shop"))
}

func TestEveryCommandHasAnExampleThatParses(t *testing.T) {
	var visit func(*cobra.Command)
	visit = func(c *cobra.Command) {
		require.Contains(t, c.Example, c.CommandPath(), "no example")
		for line := range strings.Lines(c.Example) {
			_, line, _ = strings.Cut(line, "lockstepctl ")
			if i := strings.IndexAny(line, "|>#&;"); i >= 0 {
				line = line[:i]
			}
			cmd, args, err := newRoot(&app{}).Find(strings.Fields(line))
			require.NoError(t, err, line)
			require.NoError(t, cmd.ParseFlags(args), line)
			require.NoError(t, cmd.ValidateArgs(cmd.Flags().Args()), line)
		}
		for _, sub := range c.Commands() {
			if !forPrograms(sub) {
				visit(sub)
			}
		}
	}
	visit(newRoot(&app{}))
}
