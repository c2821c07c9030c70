package check

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/config/clientfile"
	"github.com/lockstep-ha/lockstep/internal/test/testcert"
)

func TestCertificatesInFiles(t *testing.T) {
	t.Parallel()
	for days, due := range map[int]int{15: 0, 13: 1, -1: 1} {
		path, _ := testcert.WriteUntil(t, t.TempDir(), 1, time.Now().AddDate(0, 0, days))
		f := &config.File{HTTP: config.HTTP{Cert: path, ClientCA: path}, Consul: config.Consul{CA: path},
			Etcd: config.Etcd{CA: path, Cert: path}, Tracing: config.Tracing{CA: path}}
		require.Len(t, CertificateFaults(f, config.Cluster{}), 6*due, days)
		require.Len(t, ClientWarnings(clientfile.File{CA: path, Cert: path}), 2*due, days)
	}
}
