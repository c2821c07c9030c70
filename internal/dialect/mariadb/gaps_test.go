package mariadb

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestCompleteAfter(t *testing.T) {
	for name, x := range map[string]struct {
		// A file is "start" or "rotate", its Gtid_list, and its transactions.
		files                         []string
		oldest, logged, applied, want string
		unlogged                      bool
	}{
		"complete":               {files: []string{"start [] 0-1-1 0-1-2", "start [0-1-2] 0-2-3"}},
		"purged":                 {files: []string{"rotate [0-1-2] 0-1-3"}, oldest: "0-1-2", want: "0-1-2"},
		"seeded":                 {files: []string{"start [] 0-1-4 0-1-5 5-1-8"}, want: "0-0-3,5-0-7"},
		"seeded in one domain":   {files: []string{"start [0-2-3] 0-1-4 5-1-8"}, oldest: "0-2-3", want: "0-2-3,5-0-7"},
		"logs after a restart":   {files: []string{"start []", "start [] 0-1-50"}, want: "0-0-49"},
		"former primary":         {files: []string{"start [] 0-1-1", "start [0-1-9] 0-2-30", "rotate [0-1-9,0-2-40] 0-2-41"}, want: "0-0-29"},
		"rotated before a write": {files: []string{"start [] 0-1-1", "start [0-1-9]", "rotate [0-1-9] 0-2-30"}, want: "0-0-29"},
		"two gaps":               {files: []string{"start [] 0-1-5", "start [0-1-9] 0-2-30"}, want: "0-0-29"},
		"filtered":               {files: []string{"start [] 0-1-1 0-1-5", "rotate [0-1-9] 0-1-30"}},
		"nothing logged yet":     {files: []string{"start [] 0-1-1", "start [0-1-9]"}, logged: "0-1-9", applied: "0-2-29,7-7-7", want: "0-0-29"},
		"filtered last":          {files: []string{"start [] 0-1-1"}, logged: "0-1-9", applied: "0-1-29"},
		"promoted with a gap":    {files: []string{"start [] 0-1-1"}, logged: "0-1-40", applied: "0-2-29", unlogged: true, want: "0-0-29"},
	} {
		var heads []BinlogHead
		for i, text := range x.files {
			words, needed := strings.Fields(text), i
			if words[0] == "rotate" {
				needed--
			}
			rows := []string{"Gtid_list|" + words[1], fmt.Sprint("Binlog_checkpoint|bin.", needed), fmt.Sprint("Binlog_checkpoint|bin.", i)}
			for _, id := range words[2:] {
				rows = append(rows, "Gtid|BEGIN GTID "+id)
			}
			events := table("Event_type|Info", rows...)
			heads = append(heads, ParseBinlogHead(fmt.Sprint("bin.", i), &events))
		}
		s := topology.Server{LogReplicaWrites: topology.TriOf(!x.unlogged)}
		oldest, err := gtid.ParsePosition(x.oldest)
		require.NoError(t, err)
		s.BinlogState, err = gtid.ParseState(x.logged)
		require.NoError(t, err)
		s.SlavePos, err = gtid.ParsePosition(x.applied)
		require.NoError(t, err)
		require.Equal(t, x.want, CompleteAfter(s, oldest, heads).String(), name)
	}
}
