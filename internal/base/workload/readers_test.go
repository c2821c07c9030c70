package workload

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestOutsideReaders(t *testing.T) {
	t.Parallel()
	configured := []topology.Server{{ServerID: 2, EverSeen: true}, {}}
	threads := csvTable("ID,USER,HOST", "7,repl,a:1", "8,repl,b:1")
	readers := func(threads sqlrows.Table, replicas ...string) []string {
		return OutsideReaders([]sqlrows.Table{threads, csvTable("Server_id,Host,Port", replicas...)}, configured)
	}
	require.Empty(t, readers(csvTable("ID,USER,HOST", "7,repl,a:1"), "2,a,3306"))
	require.Equal(t, []string{"the replica with server_id 9 (b:3306)"}, readers(threads, "2,a,3306", "9,b,3306"))
	require.Equal(t, []string{"1 of its 2 Binlog Dump connections, such as that of mariadb-binlog"}, readers(threads, "2,a,3306"))
	require.Empty(t, OutsideReaders([]sqlrows.Table{threads}, configured), "the replicas are not known")
}
