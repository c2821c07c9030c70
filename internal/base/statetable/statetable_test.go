package statetable

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNamesStayText(t *testing.T) {
	require.Contains(t, Table{Schema: "a`b", Cluster: `it's\`}.Select(), "FROM `a``b`.`state` WHERE cluster='it''s\\\\'")
}
