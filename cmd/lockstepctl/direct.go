package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/check"
	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// direct is the source that needs no daemon: it looks at the servers itself,
// with monitors that take no lock.
type direct struct {
	file    *config.File
	timeout time.Duration
	// thorough has it wait for all that a monitor finds out: see the function.
	thorough bool
	// peers has it wait for the list of the other monitors.
	peers bool
	// options are those of its monitors.
	options []monitor.Option
}

// defaultConfig is the file of the commands that need one and have no --config.
var defaultConfig = config.DefaultPath

// openConfig reads the file of --config, or the one that lockstepd would read.
func (a *app) openConfig() (*direct, error) {
	if a.config == "" {
		if _, err := os.Stat(defaultConfig); errors.Is(err, fs.ErrNotExist) {
			return nil, usagef("give --config FILE, the configuration of lockstepd; there is no %s", defaultConfig)
		}
		a.config = defaultConfig
	}
	f, err := config.Load(a.config, os.LookupEnv)
	if err != nil {
		return nil, err
	}
	return &direct{file: f, timeout: a.timeout}, nil
}

// Clusters looks at every cluster of the configuration.
func (d *direct) Clusters(ctx context.Context) ([]monitor.View, error) {
	views, errs := make([]monitor.View, len(d.file.Clusters)), make([]error, len(d.file.Clusters))
	var wg sync.WaitGroup
	for i, c := range d.file.Clusters {
		wg.Go(func() { views[i], errs[i] = d.look(ctx, c) })
	}
	wg.Wait()
	return views, errors.Join(errs...)
}

// Cluster looks at one cluster.
func (d *direct) Cluster(ctx context.Context, name string) (monitor.View, error) {
	c, err := d.find(name)
	if err != nil {
		return monitor.View{}, err
	}
	return d.look(ctx, c)
}

func (d *direct) find(name string) (config.Cluster, error) {
	i := slices.IndexFunc(d.file.Clusters, func(c config.Cluster) bool { return c.Name == name })
	if i < 0 {
		return config.Cluster{}, fmt.Errorf("no cluster %q in %s: it has %s", name, d.file.Path, strings.Join(configured(d.file), ", "))
	}
	return d.file.Clusters[i], nil
}

// history reads the history of a cluster; "" means the only one.
func (d *direct) history(ctx context.Context, name string) ([]operation.Record, error) {
	if names := configured(d.file); name == "" {
		if len(names) != 1 {
			return nil, usagef("there are several clusters, name one with --cluster: %s", strings.Join(names, ", "))
		}
		name = names[0]
	}
	c, err := d.find(name)
	if err != nil {
		return nil, err
	}
	cfg, err := wiring.Config(c, version)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	return monitor.ReadHistory(ctx, cfg)
}

func configured(f *config.File) []string {
	names := make([]string, len(f.Clusters))
	for i, c := range f.Clusters {
		names[i] = c.Name
	}
	return names
}

// look runs a passive monitor until it has looked at every server once.
func (d *direct) look(ctx context.Context, c config.Cluster) (monitor.View, error) {
	c.Passive = true
	cfg, err := wiring.Config(c, version)
	if err != nil {
		return monitor.View{}, err
	}
	m, err := monitor.New(cfg, d.options...)
	if err != nil {
		return monitor.View{}, err
	}
	var further []monitor.FaultView
	if d.thorough {
		further = slices.Concat(check.PlaceholderFaults(ctx, cfg), check.CertificateFaults(d.file, c))
	}
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- m.Run(ctx) }()
	var view monitor.View
	patientUntil := time.Now().Add(m.Timing().Interval)
	watch, stop := context.WithCancel(ctx)
	m.Watch(watch, func(v monitor.View) {
		if v.Tick == 0 && view.Cluster != "" {
			return // the monitor is stopping, and its view says nothing about the servers
		}
		view = v
		// Beside a primary, the names of the monitors and the findings of the checks follow within a few round trips.
		wantsAll := d.thorough || v.Primary != nil && time.Now().Before(patientUntil)
		if v.Tick > 0 && complete(v) && decided(v) && (!d.peers || !v.Asking()) && (!wantsAll || thorough(v)) {
			stop()
		}
	})
	stop()
	cancel()
	err = <-done
	if len(further) > 0 {
		view.Faults = append(slices.Clip(view.Faults), further...)
		view.Diagnoses = monitor.DiagnosesOf(view)
	}
	view.Monitor.Name, view.Monitor.Reason = "lockstepctl", "queries the servers directly and takes no lock"
	return view, err
}

// decided reports whether it is known if a primary that another monitor has published is to be
// believed: that can take a second look.
func decided(v monitor.View) bool {
	return v.Primary != nil || !slices.ContainsFunc(v.Servers, func(s monitor.ServerView) bool { return s.PrimaryLockOwner != nil })
}

// thorough reports whether servers have answered what they are asked beside every tick. What a
// replica has written itself is known from the second look on.
func thorough(v monitor.View) bool { return v.Tick > 1 && !v.Asking() }

func complete(v monitor.View) bool {
	return !slices.ContainsFunc(v.Servers, func(s monitor.ServerView) bool { return s.Evidence == "not asked yet" })
}
