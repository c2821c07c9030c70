package inspect

import (
	"testing"

	"github.com/stretchr/testify/require"
)

type variables = map[string]string

func serverWith(v variables) []Server {
	s := Server{Variables: v}
	s.Name = "s2"
	return []Server{s}
}

func TestUnlimited(t *testing.T) {
	for remedy, v := range map[string]variables{
		expireSeconds: {expireSeconds: "0", expireDays: "0.000000", "max_binlog_total_size": "0"},
		expireDays:    {expireDays: "0"},
		autoPurge:     {expireSeconds: "2592000", autoPurge: "OFF"},
	} {
		require.Regexp(t, "never expire on s2,.* set "+remedy+" in", UnlimitedBinlogs(serverWith(v)))
	}
	for _, v := range []variables{
		nil,
		{expireSeconds: "60", autoPurge: "ON"},
		{expireSeconds: "0", expireDays: "10"},
		{expireSeconds: "0", "max_binlog_total_size": "1000000"},
		{expireSeconds: "0", "binlog_space_limit": "1000000"},
	} {
		require.Empty(t, UnlimitedBinlogs(serverWith(v)), v)
	}
}

func TestKeptByReplicas(t *testing.T) {
	require.Contains(t, BinlogsKeptByReplicas(serverWith(variables{ReplicasForPurge: "1"})), "is not 0 on s2")
	require.Empty(t, BinlogsKeptByReplicas(serverWith(variables{ReplicasForPurge: "0"})))
	require.Empty(t, BinlogsKeptByReplicas(serverWith(nil)))
}
