package configfile_test

import (
	"fmt"
	"log"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/configfile"
)

func ExampleLoad() {
	file, err := configfile.Load("testdata/lockstep.toml")
	if err != nil {
		log.Fatal(err)
	}
	cfg, ok := file.Cluster("main")
	if !ok {
		log.Fatal("the file has no [cluster.main]")
	}
	cfg.Passive = true // follow the primary, and leave failover to lockstepd
	m, err := monitor.New(cfg)
	if err != nil {
		log.Fatal(err)
	}
	// m.Run(ctx) starts monitoring.
	fmt.Println(cfg.Servers[0].Address, "is probed every", m.Timing().Interval)
	// Output: db1.example.com:3306 is probed every 1s
}
