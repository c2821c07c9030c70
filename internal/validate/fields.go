package validate

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// goWords replaces the words of the file in a remedy.
var goWords = strings.NewReplacer(
	"move_semi_sync = true", "Policy.LeaveSemiSync = false", "votes = 1", "a vote", "this key", "this setting",
	`quorum = "majority_of_all"`, "Quorum = election.MajorityOfAll", `quorum = "none"`, "Quorum = election.None",
	"set site", "set Site", "private_address", "PrivateAddress", "cluster_id", "ClusterID",
	"replication_user", "Policy.ReplicationUser", "auto_rejoin", "Policy.AutoRejoin", "salvage_dir", "Policy.SalvageDir",
	"state_schema", "Policy.StateSchema", "rebuild_user", "Policy.RebuildUser", "rebuild_command", "Policy.RebuildCommand",
	"min_free_disk", "Policy.MinFreeDisk",
)

// ForGo prints a finding about c with the names of monitor.Config.
func (f Finding) ForGo(c Cluster) string {
	place := goField(f.Key)
	switch {
	case f.Server == NoServer:
	case strings.HasPrefix(place, "Policy."):
		place += " of server " + c.called(f.Server)
	case c.called(f.Server) == c.Servers[f.Server].Name:
		place = fmt.Sprintf("Servers[%d].%s (%s)", f.Server, place, c.called(f.Server))
	default:
		place = fmt.Sprintf("Servers[%d].%s", f.Server, place)
	}
	return strings.TrimSuffix(place+": "+f.Text+": "+goWords.Replace(f.Remedy), ": ")
}

// goField is the field of monitor.Config or ServerConfig for a key.
func goField(key string) string {
	if name, ok := map[string]string{"": "Servers", "cluster_id": "ClusterID", "monitor_name": "Name"}[key]; ok {
		return name
	}
	name := ""
	for word := range strings.SplitSeq(strings.ReplaceAll(key, "tls", "TLS"), "_") {
		name += strings.ToUpper(word[:1]) + word[1:]
	}
	if _, ok := reflect.TypeFor[operation.Policy]().FieldByName(name); ok {
		return "Policy." + name
	}
	return name
}
