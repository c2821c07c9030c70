package draft

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
)

func TestTextStaysText(t *testing.T) {
	for _, s := range []string{"plain", `a"b\c`, "${HOME} $$ $", "x\npassive = true", "\a\x1b[0m\r\x7f", "größe"} {
		cluster := Table{Path: []string{"cluster", "eu.shop"}, Comment: s}
		cluster.Add("user", String(s), s)
		cluster.Add("password", String(""), "")
		cluster.Keys = append(cluster.Keys, Key{Name: "passive", Value: Bool(true), Disabled: true})
		server := Table{Path: []string{"cluster", "eu.shop", "server"}, Array: true}
		server.Add("name", String("db1"), "")
		server.Add("address", String("db1:3306"), "")
		server.Add("votes", Int(1), "")
		disabled := server
		disabled.Disabled = true

		text := File{Comment: s, Tables: []Table{cluster, server, disabled}, Notes: []string{s}}.String()
		f, err := config.Parse("draft.toml", []byte(text), nil)
		require.NoError(t, err, text)
		c := f.Clusters[0]
		require.Equal(t, "eu.shop", c.Name)
		require.Equal(t, s, c.User)
		require.False(t, c.Passive)
		require.Len(t, c.Servers, 1)
	}
}
