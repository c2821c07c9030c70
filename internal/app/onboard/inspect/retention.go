package inspect

import (
	"slices"
	"strconv"
	"strings"
)

// ReplicasForPurge is the number of connected replicas without which MariaDB 11.4 and later expire no binary log.
const ReplicasForPurge = "slave_connections_needed_for_purge"

const (
	expireSeconds = "binlog_expire_logs_seconds"
	expireDays    = "expire_logs_days"
	autoPurge     = "binlog_expire_logs_auto_purge"
)

// UnlimitedBinlogs describes the servers whose binary logs have no limit of age or total size; "" for none.
func UnlimitedBinlogs(servers []Server) string {
	var names, settings []string
	for _, s := range servers {
		if missing := missingLimit(s.Variables); len(missing) > 0 {
			names = append(names, s.Name)
			settings = append(settings, missing...)
		}
	}
	if len(names) == 0 {
		return ""
	}
	slices.Sort(names)
	slices.Sort(settings)
	return "binary logs never expire on " + strings.Join(names, ", ") + ", and will fill the disk unless something else purges them: set " +
		strings.Join(slices.Compact(settings), " and ") + " in my.cnf and with SET GLOBAL"
}

// missingLimit names the variables that have to be set before a server expires its logs.
func missingLimit(variables map[string]string) (missing []string) {
	if positive(variables["max_binlog_total_size"]) || positive(variables["binlog_space_limit"]) {
		return nil
	}
	if variables[autoPurge] == "OFF" {
		missing = append(missing, autoPurge)
	}
	switch {
	case positive(variables[expireSeconds]) || positive(variables[expireDays]):
	case variables[expireSeconds] != "":
		missing = append(missing, expireSeconds)
	case variables[expireDays] != "": // MariaDB 10.5
		missing = append(missing, expireDays)
	}
	return missing
}

// BinlogsKeptByReplicas describes the servers that ignore their limits while they are replicas; "" for none.
func BinlogsKeptByReplicas(servers []Server) string {
	var names []string
	for _, s := range servers {
		if positive(s.Variables[ReplicasForPurge]) {
			names = append(names, s.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return ReplicasForPurge + " is not 0 on " + strings.Join(names, ", ") + ", so a replica never expires its binary logs and its disk " +
		"will fill: run lockstepctl prepare again, and install the new drop-ins"
}

func positive(value string) bool {
	n, err := strconv.ParseFloat(value, 64)
	return err == nil && n > 0
}
