package main

import (
	"strings"

	"github.com/spf13/cobra"
)

// examples are for the help of commands that do not set their own. Each is shown with the command
// that it runs; a group shows the first example of each of its commands.
var examples = []string{
	"primary", "primary --server http://site-a:8990,http://site-b:8990",
	"list servers", "list servers --direct --config lockstep.toml", "list servers --tsv",
	"list clusters --watch", "list monitors", "list ports",
	"show monitor", "show monitors", "show server db2", "show servers -o json",
	"topology --cluster main", "history", "history 20260301T120000-site-a-2",
	"switchover db2", "switchover --dry-run", "switchover --from db1 --wait-timeout 45s", "failover --dry-run", "failover db2 --yes",
	"rejoin db1", "reset-replication db1 --dry-run", "rebuild db1 -u admin -p", "rebuild db1 --from db3",
	"flashback db1 --dry-run", "relocate db3 --below db2", "release-locks --for 5m", "cancel", "ack", "pause --for 2h --reason migration",
	"resume",
	"maintenance set db2", "maintenance clear db2", "maintenance reset db2",
	"drain set db2", "drain clear db2", "drain reset db2",
	"promotion set db3 must_not", "promotion reset db3", "promotion clear db3",
	"version",
}

func addExamples(root *cobra.Command) {
	lines := map[*cobra.Command][]string{}
	for _, example := range examples {
		if cmd, _, err := root.Find(strings.Fields(example)); err == nil {
			lines[cmd] = append(lines[cmd], "  lockstepctl "+example)
		}
		if cmd, _, err := root.Find(strings.Fields("call " + example)); err == nil && !cmd.HasSubCommands() {
			lines[cmd] = append(lines[cmd], "  lockstepctl call "+example)
		}
	}
	var fill func(*cobra.Command)
	fill = func(cmd *cobra.Command) {
		for _, sub := range cmd.Commands() {
			fill(sub)
			if first, _, _ := strings.Cut(sub.Example, "\n"); !sub.Hidden {
				lines[cmd] = append(lines[cmd], first)
			}
		}
		if cmd.Example == "" {
			cmd.Example = strings.Join(lines[cmd], "\n")
		}
	}
	fill(root)
}
