package main

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/fdbudget"
	"github.com/lockstep-ha/lockstep/internal/test/binaries"
)

// usage reads the CPU seconds and resident megabytes of the process; see proc_pid_stat(5).
func (c *child) usage(b *testing.B) (cpu, resident float64) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", c.pid))
	require.NoError(b, err)
	_, afterName, _ := strings.Cut(string(stat), ") ")
	field := func(n int) float64 {
		v, err := strconv.ParseFloat(strings.Fields(afterName)[n-3], 64)
		require.NoError(b, err)
		return v
	}
	const utime, stime, rss, ticksPerSecond = 14, 15, 24, 100
	return (field(utime) + field(stime)) / ticksPerSecond, field(rss) * float64(os.Getpagesize()) / (1 << 20)
}

// scaleInterval is long, so that a small machine can run the fake servers too.
const scaleInterval = 10 * time.Second

// BenchmarkDaemon measures one daemon over many clusters of three fake servers: with one health check a cluster and
// interval, and for each request of the status page, of Prometheus and of lockstepctl.
func BenchmarkDaemon(b *testing.B) {
	for _, n := range []int{10, 300, 3000} {
		b.Run(fmt.Sprintf("clusters=%d", n), func(b *testing.B) {
			d := startWithClusters(b, n)
			startup, _ := d.usage(b)
			b.Run("checks", func(b *testing.B) {
				d.measureChecks(b, n)
				b.ReportMetric(startup, "startup-cpu-s")
			})
			last := fmt.Sprint("c", n-1)
			for _, r := range []struct{ name, path, want string }{
				{"overview", "/v1/clusters", last},
				{"view", "/v1/clusters/" + last, last},
				{"history", "/v1/clusters/" + last + "/operations", "operations"},
				{"metrics", "/metrics", last},
			} {
				b.Run(r.name, func(b *testing.B) { d.measureAnswers(b, r.want, func() (string, int) { return d.body(b, r.path) }) })
			}
			for _, command := range []string{"status", "list clusters", "status --cluster " + last} {
				b.Run(command, func(b *testing.B) { d.measureAnswers(b, last, func() (string, int) { return d.ctl(b, command) }) })
			}
		})
	}
}

// startWithClusters returns once the clusters c0, c1, ... are writable. Ten of them, with their own lock names and
// connections, share each server.
func startWithClusters(b *testing.B, n int) *child {
	const sharing = 10
	if need := 6*n + 1000; fdbudget.ProcessLimit() < need {
		b.Skipf("the fake servers need ulimit -n %d", need)
	}
	var clusters strings.Builder
	var text string
	for i := range n {
		if i%sharing == 0 {
			_, text = fakeCluster(b, "NAME", scaleInterval)
			text = strings.Replace(text, "\n", "\nserver_lock = 'NAME'\nprimary_lock = 'NAME_primary'\n", 1)
		}
		clusters.WriteString(strings.ReplaceAll(text, "NAME", fmt.Sprint("c", i)))
	}
	d := startChild(b, fdbudget.ProcessLimit(), clusters.String())
	for i := range n {
		require.Eventually(b, func() bool { return d.writable(i) }, 2*time.Minute, 100*time.Millisecond)
	}
	return d
}

func (c *child) writable(cluster int) bool {
	return c.passes(fmt.Sprintf("/read-write?cluster=c%d&server=s1", cluster))
}

func (c *child) measureChecks(b *testing.B, clusters int) {
	const rounds = 3
	before, _ := c.usage(b)
	began, failed := time.Now(), 0
	for round := range rounds {
		for i := range clusters {
			if !c.writable(i) {
				failed++
			}
		}
		time.Sleep(time.Until(began.Add(time.Duration(round+1) * scaleInterval)))
	}
	cpu, resident := c.usage(b)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric((cpu-before)/time.Since(began).Seconds(), "cores")
	b.ReportMetric(resident, "RSS-MB")
	b.ReportMetric(float64(failed), "failed-checks")
}

// measureAnswers repeats a request for long enough that the clock ticks of the daemon's CPU time do not matter.
func (c *child) measureAnswers(b *testing.B, want string, ask func() (text string, size int)) {
	const duration = 3 * time.Second
	text, size := ask()
	require.Contains(b, text, want)
	before, _ := c.usage(b)
	began, requests := time.Now(), 0.0
	for ; time.Since(began) < duration; requests++ {
		ask()
	}
	cpu, _ := c.usage(b)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(time.Since(began).Seconds()*1000/requests, "ms")
	b.ReportMetric((cpu-before)*1000/requests, "daemon-cpu-ms")
	b.ReportMetric(float64(size)/1000, "kB")
}

// body asks for gzip, as browsers and Prometheus do. size is that on the network.
func (c *child) body(b *testing.B, path string) (text string, size int) {
	req, err := http.NewRequestWithContext(b.Context(), http.MethodGet, "http://"+c.address+path, nil)
	require.NoError(b, err)
	req.Header.Set("Accept-Encoding", "gzip")
	resp, err := http.DefaultClient.Do(req)
	require.NoError(b, err)
	defer func() { _ = resp.Body.Close() }()
	require.Equal(b, http.StatusOK, resp.StatusCode)
	body, err := io.ReadAll(resp.Body)
	require.NoError(b, err)
	size = len(body)
	if resp.Header.Get("Content-Encoding") == "gzip" {
		unzipped, err := gzip.NewReader(bytes.NewReader(body))
		require.NoError(b, err)
		body, err = io.ReadAll(unzipped)
		require.NoError(b, err)
	}
	return string(body), size
}

// ctl ignores the exit code, which reports the warnings about fake servers. size is that of the output.
func (c *child) ctl(b *testing.B, command string) (text string, size int) {
	text = binaries.Run(b, binaries.Current(b).Ctl(), append(strings.Fields(command), "--timeout", "1m", "--server", c.address)...).Stdout
	return text, len(text)
}
