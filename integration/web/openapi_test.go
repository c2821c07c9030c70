package web

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/api"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func full() *fake {
	f := degradedCluster("shop")
	f.view.Operations.Running, f.view.Operations.Next = &monitor.RunningView{ID: "x", Kind: operation.Failover}, "db2"
	f.view.Servers[1].ReadOnly, f.view.Servers[1].LockHeld, f.view.Servers[1].PrimaryLockHeld = new(true), new(true), new(false)
	f.view.Servers[0].LockOwner = &monitor.OwnerView{Self: true, Kind: "this monitor"}
	f.view.Servers[1].Replication[0].SecondsBehind = new(int64(3))
	f.view.Operations.Rejected["db3"] = "behind"
	at := time.Now().UTC()
	f.ops = []operation.Record{{ID: "x", Kind: operation.Failover, From: "db1", To: "db2", StartedAt: at, TurnedAt: &at, EndedAt: &at, Outcome: operation.Done,
		Overrides: []string{"a"}, Warnings: []string{"b"}, Steps: []operation.StepRecord{{Name: "promote", StartedAt: at}}}}
	f.reply = monitor.Reply{ID: "x", Text: "begun", Plan: &operation.Plan{Kind: operation.Failover, To: "db2", Steps: []operation.Step{{Name: "promote", Server: "db2"}}}}
	return f
}

func description(t *testing.T, h http.Handler) *openapi3.T {
	t.Helper()
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/v1/openapi.json", nil))
	require.Equal(t, http.StatusOK, w.Code)
	doc, err := openapi3.NewLoader().LoadFromData(w.Body.Bytes())
	require.NoError(t, err)
	require.NoError(t, doc.Validate(t.Context()))
	return doc
}

// What handlers answer is what is described: status, media type and content.
func TestOpenAPIIsTrue(t *testing.T) {
	f := full()
	h := serve([]*fake{f}, api.WithMetrics(api.NewMetrics(noMonitors, "v")))
	doc := description(t, h)
	asked := map[string]bool{}
	ask := func(method, path, target string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond) // ends the stream
		defer cancel()
		r := httptest.NewRequest(method, target, strings.NewReader(`{"action":"failover"}`)).WithContext(ctx)
		r.Header.Set("Content-Type", "application/json")
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		op := doc.Paths.Find(path).GetOperation(method)
		require.NotNil(t, op, path)
		asked[path+" "+strconv.Itoa(w.Code)] = true
		resp := op.Responses.Value(strconv.Itoa(w.Code))
		require.NotNil(t, resp, "%s %s answers %d", method, target, w.Code)
		kind, _, _ := strings.Cut(w.Header().Get("Content-Type"), ";")
		media := resp.Value.Content[kind]
		require.NotNil(t, media, "%s %s answers %s", method, target, kind)
		if kind != "application/json" {
			return
		}
		var body any
		require.NoError(t, json.Unmarshal(w.Body.Bytes(), &body))
		require.NoError(t, media.Schema.Value.VisitJSON(body), "%s %s\n%s", method, target, w.Body)
	}
	all := func() {
		for path, item := range doc.Paths.Map() {
			for _, name := range []string{"shop", "other"} {
				for _, id := range []string{"x", "y"} {
					target := strings.NewReplacer("{name}", name, "{id}", id).Replace(path)
					for method := range item.Operations() {
						if method == http.MethodHead {
							continue
						}
						ask(method, path, target)
						ask(method, path, target+"?server=db1")
						ask(method, path, target+"?server=db2&cluster="+name)
						ask(method, path, target+"?server=nobody")
					}
				}
			}
		}
	}
	all()
	f.set(func(v *monitor.View) { v.Primary = nil })
	f.err = &operation.RefusedError{Kind: operation.Failover, Refusals: []operation.Refusal{{Code: "c", Text: "t", Remedy: "r", Force: true}}}
	all()
	f.reply.ID, f.err, f.dead = "", nil, true
	f.set(func(v *monitor.View) { v.Operations.Running, v.Tick = nil, 0 })
	all()
	require.True(t, asked["/v1/clusters/{name}/commands 409"] && asked["/v1/clusters/{name}/commands 202"] && asked["/replica 503"] && asked["/replica 404"], asked)
}
