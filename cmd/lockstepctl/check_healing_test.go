package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestHealingAdvice(t *testing.T) {
	for want, change := range map[string]func(*operation.Policy, *healingFacts){
		"":                      func(*operation.Policy, *healingFacts) {},
		"auto_flashback is off": func(p *operation.Policy, _ *healingFacts) { p.AutoFlashback = false },
		"binlog_format=MIXED":   func(_ *operation.Policy, s *healingFacts) { s.Variables["binlog_format"] = "MIXED" },
		"SELECT, BINLOG REPLAY": func(_ *operation.Policy, s *healingFacts) { s.grants = nil },
		"call flashback":        func(_ *operation.Policy, s *healingFacts) { s.SemiSync.PrimaryOn = false },
	} {
		p, s := operation.Policy{AutoFlashback: true}, healingFacts{grants: [][]*string{{new("GRANT ALL PRIVILEGES ON *.* TO `m`@`%`")}}}
		s.Variables = map[string]string{"binlog_format": "ROW", "binlog_row_image": "FULL"}
		s.SemiSync = topology.SemiSync{Known: true, PrimaryOn: true, Timeout: 1000 * time.Hour, WaitPoint: "AFTER_SYNC", WaitNoReplica: true}
		change(&p, &s)
		got := strings.Join(adviseHealing(p, []healingFacts{s}), "")
		require.Contains(t, got, want)
		require.Equal(t, want == "", got == "")
	}
}

func TestCrashAdvice(t *testing.T) {
	for version, advised := range map[string]bool{"10.5.23-MariaDB": true, "10.6.21-MariaDB": false, "8.0.36": false} {
		var s healingFacts
		s.Version, s.Flavor = topology.ParseVersion(version)
		require.Empty(t, adviseCrash([]healingFacts{s}), "without semi-sync no commit waits")
		s.SemiSync = topology.SemiSync{Known: true, PrimaryOn: true, Timeout: 1000 * time.Hour, WaitPoint: "AFTER_SYNC", WaitNoReplica: true}
		require.Equal(t, advised, adviseCrash([]healingFacts{s}) != nil, version)
	}
}
