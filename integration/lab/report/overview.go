package report

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Page is a report and the directory of its page, relative to the overview.
type Page struct {
	Dir    string
	Report Report
}

// Overview is a page with all reports side by side; names are those of the scenarios,
// in order.
func Overview(pages []Page, names []string) string {
	pages = slices.SortedFunc(slices.Values(pages), func(a, b Page) int {
		return cmp.Or(cmp.Compare(a.Report.Product(), b.Report.Product()), compareReleases(a.Report.Release(), b.Report.Release()))
	})
	var b strings.Builder
	b.WriteString("# Lab results by server\n\n")
	b.WriteString("docs/contributing/lab.md describes the scenarios, how to read " +
		"the figures, and why some differ by server.\n\n")
	line := func(cells ...string) { b.WriteString("| " + strings.Join(cells, " | ") + " |\n") }
	line("server", "version", "date", "Lockstep", "scenarios passed", "rows acknowledged", "lost", "two writers", "load average")
	b.WriteString(strings.Repeat("|---", 9) + "|\n")
	for _, p := range pages {
		held, acked, lost, two := 0, 0, 0, int64(0)
		var loads []float64
		for _, s := range p.Report.Results {
			if s.OK() {
				held++
			}
			for _, r := range s.Runs {
				acked, lost, two, loads = acked+r.Acked, lost+r.Lost, max(two, r.TwoWritersMS), append(loads, r.Load)
			}
		}
		load := ""
		if len(loads) > 0 {
			load = fmt.Sprintf("%.0f to %.0f", slices.Min(loads), slices.Max(loads))
		}
		line(p.link(), p.Report.Server, p.Report.Date, p.Report.Lockstep, fmt.Sprintf("%d of %d", held, len(names)), strconv.Itoa(acked), strconv.Itoa(lost),
			fmt.Sprintf("%d ms", two), load)
	}
	b.WriteString("\nEach cell shows the write outage in seconds for the least / most affected writer (medians), and whether a failover occurred. " +
		"† operator action required; **NO** a check failed; – not run.\n\n")
	head := []string{"scenario"}
	for _, p := range pages {
		head = append(head, p.link())
	}
	line(head...)
	b.WriteString(strings.Repeat("|---", len(head)) + "|\n")
	for _, name := range names {
		cells := []string{name}
		for _, p := range pages {
			cells = append(cells, p.Report.cell(name))
		}
		line(cells...)
	}
	b.WriteString("\n## Operator actions\n\n")
	for _, p := range pages {
		for _, act := range p.Report.acts() {
			fmt.Fprintf(&b, "- %s: %s\n", p.Report.title(), act)
		}
	}
	return b.String()
}

func (r Report) title() string { return r.Product() + " " + r.Release() }

func (p Page) link() string {
	path := "lab.md"
	if p.Dir != "" {
		path = p.Dir + "/lab.md"
	}
	return fmt.Sprintf("[%s](%s)", p.Report.title(), path)
}

// cell is a scenario in a few words.
func (r Report) cell(name string) string {
	i := slices.IndexFunc(r.Results, func(s Scenario) bool { return s.Name == name })
	if i < 0 {
		return "–"
	}
	s := r.Results[i]
	var best, worst []int64
	moved, hand := 0, false
	for _, run := range s.Runs {
		best, worst = append(best, run.Best()), append(worst, run.Worst())
		moved, hand = max(moved, len(run.Path)-1), hand || len(run.ByHand) > 0
	}
	text := seconds(median(best)) + " / " + seconds(median(worst))
	if moved > 0 {
		text += ", failover"
	}
	if hand {
		text += " †"
	}
	if !s.OK() {
		text += " **NO**"
	}
	return text
}

// acts are what a person did, each with the scenarios.
func (r Report) acts() []string {
	var order []string
	in := map[string][]string{}
	for _, s := range r.Results {
		for _, run := range s.Runs {
			for _, act := range run.ByHand {
				if in[act] == nil {
					order = append(order, act)
				}
				if !slices.Contains(in[act], s.Name) {
					in[act] = append(in[act], s.Name)
				}
			}
		}
	}
	for i, act := range order {
		order[i] = act + " (" + strings.Join(in[act], ", ") + ")"
	}
	return order
}

func compareReleases(a, b string) int {
	numbers := func(release string) []int {
		var out []int
		for part := range strings.SplitSeq(release, ".") {
			n, err := strconv.Atoi(part)
			if err != nil {
				return nil
			}
			out = append(out, n)
		}
		return out
	}
	return slices.Compare(numbers(a), numbers(b))
}
