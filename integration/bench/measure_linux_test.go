package bench

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// cost is what a piece of work took.
type cost struct{ wall, cpu time.Duration }

// measure counts the CPU time of all processes that the benchmark has started: servers, daemons and commands, also those that have ended.
func measure(b *testing.B, work func()) cost {
	cpu, began := treeCPU(b, os.Getpid()), time.Now()
	work()
	return cost{wall: time.Since(began), cpu: treeCPU(b, os.Getpid()) - cpu}
}

// report adds the cost to the result of a benchmark, under the name of the tool.
func (c cost) report(b *testing.B, tool string) {
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(c.wall.Seconds(), tool+"-s")
	b.ReportMetric(c.cpu.Seconds(), tool+"-cpu-s")
}

// The fields of /proc/PID/stat, as proc_pid_stat(5) numbers them.
const (
	statParent      = 4
	statUser        = 14
	statSystem      = 15
	statChildUser   = 16
	statChildSystem = 17
)

// clockTick is the unit of the times in /proc/PID/stat.
const clockTick = 10 * time.Millisecond

// stat returns the sum of some fields of a process, and 0 once the process has ended.
func stat(b *testing.B, pid int, fields ...int) (sum int) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0
	}
	const firstAfterName = 3
	_, afterName, _ := strings.CutLast(string(text), ") ")
	values := strings.Fields(afterName)
	for _, field := range fields {
		n, err := strconv.Atoi(values[field-firstAfterName])
		require.NoError(b, err)
		sum += n
	}
	return sum
}

// processCPU is the CPU time of one process so far.
func processCPU(b *testing.B, pid int) time.Duration {
	return time.Duration(stat(b, pid, statUser, statSystem)) * clockTick
}

// treeCPU is the CPU time of the descendants of a process so far.
func treeCPU(b *testing.B, root int) time.Duration {
	entries, err := os.ReadDir("/proc")
	require.NoError(b, err)
	children := map[int][]int{}
	for _, entry := range entries {
		if pid, err := strconv.Atoi(entry.Name()); err == nil {
			parent := stat(b, pid, statParent)
			children[parent] = append(children[parent], pid)
		}
	}
	var below func(pid int) time.Duration
	below = func(pid int) time.Duration {
		sum := time.Duration(stat(b, pid, statChildUser, statChildSystem)) * clockTick
		for _, child := range children[pid] {
			sum += processCPU(b, child) + below(child)
		}
		return sum
	}
	return below(root)
}

// peakMB is the most resident memory that a process has had.
func peakMB(b *testing.B, pid int) float64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	require.NoError(b, err)
	return number(b, string(status), `VmHWM:\s+(\d+)`) * 1024 / 1e6
}

func sysbench(b *testing.B, workload string, port int, args ...string) string {
	return output(b, testdb.Program(b, "sysbench", "sysbench"), append([]string{workload, "--mysql-host=127.0.0.1",
		fmt.Sprint("--mysql-port=", port), "--mysql-user=" + user, "--mysql-password=" + password, "--mysql-db=app"}, args...)...)
}

func output(b *testing.B, program string, args ...string) string {
	out, err := exec.Command(program, args...).CombinedOutput()
	require.NoError(b, err, string(out))
	return string(out)
}

func number(b *testing.B, text, pattern string) float64 {
	match := regexp.MustCompile(pattern).FindStringSubmatch(text)
	require.NotNil(b, match, text)
	n, err := strconv.ParseFloat(match[1], 64)
	require.NoError(b, err)
	return n
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
