package report

import (
	"fmt"
	"strings"
)

// Markdown is the report as a page. dir is the directory that sets it apart from other reports, or "".
func (r Report) Markdown(dir string) string {
	var b strings.Builder
	b.WriteString(strings.TrimSuffix("# Lab results: "+dir, ": ") + "\n\n")
	b.WriteString("docs/contributing/lab.md describes the scenarios and how to read the figures.\n\n")
	fmt.Fprintf(&b, "%s. %s %s, Lockstep %s, %s. Machine: %s.%s\n\n",
		r.Date, r.Product(), r.Server, r.Lockstep, r.Go, r.Machine, r.concurrency())
	b.WriteString("![Write outage by scenario](lab.svg)\n\n")
	b.WriteString(r.MarkdownTable(nil))
	if problems := r.problems("- "); problems != "" {
		b.WriteString("\n## Failed checks\n\n" + problems)
	}
	b.WriteString("\n## Runs\n\n| scenario | seed | outage per writer | rows per writer | load average |\n|---|---|---|---|---|\n")
	for _, s := range r.Results {
		for _, run := range s.Runs {
			var outages, rows []string
			for _, w := range run.Writers {
				outages = append(outages, fmt.Sprintf("%s %s s", w.Name, seconds(w.OutageMS)))
				rows = append(rows, fmt.Sprint(w.Acked))
			}
			fmt.Fprintf(&b, "| %s | %d | %s | %s | %.1f |\n", s.Name, run.Seed, strings.Join(outages, ", "), strings.Join(rows, ", "), run.Load)
		}
	}
	hands, notes := "", ""
	for _, s := range r.Results {
		for i, run := range s.Runs {
			for _, h := range run.ByHand {
				hands += fmt.Sprintf("- %s, run %d: %s\n", s.Name, i+1, h)
			}
			if run.Note != "" {
				notes += fmt.Sprintf("- %s, run %d: %s\n", s.Name, i+1, run.Note)
			}
		}
	}
	if hands != "" {
		b.WriteString("\n## Operator actions\n\n" + hands)
	}
	if notes != "" {
		b.WriteString("\n## Notes\n\n" + notes)
	}
	return b.String()
}

// MarkdownTable is the table of the named scenarios, or of all.
func (r Report) MarkdownTable(names []string) string {
	var b strings.Builder
	line := func(cells []string) { b.WriteString("| " + strings.Join(cells, " | ") + " |\n") }
	line(header)
	b.WriteString(strings.Repeat("|---", len(header)) + "|\n")
	byName := map[string]Scenario{}
	for _, s := range r.Results {
		byName[s.Name] = s
		if names == nil {
			line(s.row())
		}
	}
	for _, name := range names {
		line(byName[name].row())
	}
	return b.String()
}
