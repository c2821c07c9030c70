package api_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/api"
	"github.com/lockstep-ha/lockstep/monitor/monitortest"
)

// Serve the HTTP API of an embedded monitor, for lockstepctl, load balancers and the status page.
func ExampleHandler() {
	cluster := monitortest.NewCluster(3) // stands in for your servers
	defer cluster.Close()

	m, err := monitor.New(cluster.MonitorConfig(), monitor.WithDialer(cluster.Dial))
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	handler := api.Handler(func() []*monitor.Monitor { return []*monitor.Monitor{m} }) // give it to your http.Server
	askForPrimary := func() int {
		reply := httptest.NewRecorder()
		handler.ServeHTTP(reply, httptest.NewRequestWithContext(ctx, http.MethodGet, "http://localhost/v1/clusters/main/primary", nil))
		return reply.Code
	}
	fmt.Println("before the start:", askForPrimary())
	go m.Watch(ctx, func(v monitor.View) {
		if v.Primary != nil && ctx.Err() == nil {
			fmt.Println("with a primary:", askForPrimary())
			stop()
		}
	})
	if err := m.Run(ctx); err != nil {
		log.Fatal(err)
	}
	// Output:
	// before the start: 503
	// with a primary: 200
}
