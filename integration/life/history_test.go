package life

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// checkHistory ends the workload, reads every list once more, and returns the report of integration/history.
func (l *life) checkHistory() (report string, err error) {
	l.stopClients()
	db := l.connect(l.primary.Addr())
	defer db.Close()
	for group := range l.history.currentGroup() + 1 {
		require.NoError(l.t, l.history.read(l.t.Context(), client{name: l.primary.Name(), db: db.DB, readKind: "final"}, group))
	}
	text, err := json.Marshal(l.history.transactions)
	require.NoError(l.t, err)
	l.write("history.json", string(text))
	checker := exec.CommandContext(l.t.Context(), "go", "run", "-C", "../history", ".")
	checker.Stdin = bytes.NewReader(text)
	out, err := checker.CombinedOutput()
	return string(out), err
}

// TestHistoryWithoutSemiSync is the control: the check must fail when an asynchronous primary takes commits with it.
func TestHistoryWithoutSemiSync(t *testing.T) {
	l := newLife(t, "")
	l.undergo(0, creation)
	l.ctl("pause", "--reason=control")
	old, semiSync := l.primary, "rpl_semi_sync_master_enabled"
	if old.MySQL() {
		semiSync = "rpl_semi_sync_source_enabled"
	}
	old.MustExec(t, "SET GLOBAL "+semiSync+"=0")
	for _, s := range l.replicas() {
		s.MustExec(t, "STOP REPLICA IO_THREAD")
	}
	l.awaitClients(time.Now())
	require.NoError(t, old.Kill())
	l.awaitAgreement(down(old))
	l.ctl("failover", "--force", "--yes")
	l.awaitFailover()

	report, err := l.checkHistory()
	t.Log(report)
	require.Error(t, err)
	require.Contains(t, report, "\nlost write: ")
}
