package repair

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// A server is killed only if that helps.
func TestRemedyOfNotReadOnly(t *testing.T) {
	for _, x := range []struct {
		flavor        topology.Flavor
		readOnly      topology.Tri
		waiting, want string
	}{
		{topology.MariaDB, topology.No, "2", remedyMariaDB},
		{topology.MariaDB, topology.No, "", remedyMariaDB},
		{topology.MySQL, topology.No, "2", remedyMySQL},
		{topology.MySQL, topology.No, "", remedyMySQL},
		{topology.MySQL, topology.Yes, "", remedySuperReadOnly},
		{topology.MySQL, topology.Yes, "2", remedyMySQL},
	} {
		in := healthy()
		in.Previous[1].Flavor, in.Previous[1].ReadOnly = x.flavor, x.readOnly
		status := sqlrows.Table{Columns: []string{"Value"}, Rows: [][]*string{{&x.waiting}}}
		in.Attempts.Record(SetReadOnly, Fix{Call: operation.Call{Server: "s2"}}, in.Now, context.DeadlineExceeded, status.Row(0))
		require.Equal(t, x.want, notReadOnlyFaults(in)[0].Remedy, "%+v", x)
	}
}
