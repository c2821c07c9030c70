package prepare

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestResume(t *testing.T) {
	const refused, starts = "s2 is not replicating", "START SLAVE ''"
	received, err := gtid.ParsePosition("0-1-7")
	require.NoError(t, err)
	for name, test := range map[string]struct {
		change     func(c *scene, s2 *Facts, r *StopRecord)
		has, lacks string
	}{
		"killed":                 {func(*scene, *Facts, *StopRecord) {}, "s1 answers.*" + starts + ".*remove the record", "CHANGE"},
		"stopped again":          {func(_ *scene, s *Facts, _ *StopRecord) { s.StopCounts.Stops++ }, refused, starts},
		"killed before the stop": {func(_ *scene, s *Facts, _ *StopRecord) { s.StopCounts.Signatures-- }, refused, starts},
		"restarted":              {func(_ *scene, s *Facts, _ *StopRecord) { s.StopCounts = StopCounts{} }, refused, starts},
		"failed":                 {func(_ *scene, s *Facts, _ *StopRecord) { s.Replication[0].SQLErrno = 1062 }, refused, starts},
		"stand-in repointed":     {func(c *scene, _ *Facts, _ *StopRecord) { c.s[2].Replication = from(2) }, refused, starts},
		"in maintenance":         {func(_ *scene, s *Facts, _ *StopRecord) { s.Maintenance = true }, "CREATE USER", "interrupted"},
		"running again": {func(_ *scene, s *Facts, _ *StopRecord) { s.Replication[0].IO = "Yes" },
			"remove the record of an earlier stop", "interrupted"},
		"relay log": {func(_ *scene, s *Facts, _ *StopRecord) {
			s.Replication[0].SQL, s.Replication[0].Received = "No", received
		},
			"s1 has all transactions.*still has the binary log.*received everything from s1 .on s3.*" + starts, "CHANGE"},
		"relay log, and the stand-in is down": {func(c *scene, s *Facts, _ *StopRecord) {
			s.Replication[0].SQL, s.Replication[0].Received, c.s[2].Evidence = "No", received, topology.Refused
		}, refused + ".*would discard its relay log", starts},
		"only the applier": {func(_ *scene, s *Facts, r *StopRecord) {
			s.Replication[0].SQL, r.Source, r.Appliers = "No", "", []string{""}
		},
			starts + " SQL_THREAD", starts + ";"},
		"trial channel": {
			func(_ *scene, s *Facts, _ *StopRecord) {
				s.StopCounts, s.Replication = StopCounts{}, []topology.Replication{{User: trialUser()}}
			},
			"RESET SLAVE", starts},
	} {
		t.Run(name, func(t *testing.T) {
			c := stock().needsTLS()
			s2 := &c.s[1]
			r := channel{replica: s2, source: &c.s[0], standIns: []*Facts{&c.s[2]}}.describe(StopRecord{Before: StopCounts{5, 2}})
			s2.Replication[0].IO, s2.StopCounts = "No", StopCounts{6, 3}
			test.change(c, s2, &r)
			value, err := json.Marshal(r)
			require.NoError(t, err)
			c.s[0].StopRecords = map[string]string{"s2": string(value)}
			plan, err := NewPlan(c.cfg, c.s, c.options)
			text := fmt.Sprint(plan.Steps, err)
			require.Regexp(t, "(?s)"+test.has, text)
			require.NotRegexp(t, test.lacks, text)
		})
	}
}

func TestOnlyTLSOptionsAreTakenFromARecord(t *testing.T) {
	for option, want := range map[string]bool{
		"MASTER_SSL=0": true, "SOURCE_SSL_CA='/etc/ca.pem'": true, "MASTER_HOST='other'": false, "MASTER_SSL=0; DO 1": false,
	} {
		require.Equal(t, want, tlsOption.MatchString(option), option)
	}
}
