package sim

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

// SetReport sets the report that the following probes write or look for.
func (m *instance) SetReport(x report.Exchange) { m.exchange = x }

// ReportSignals returns what the last probes have found of another monitor's report.
func (m *instance) ReportSignals() map[string]report.Signal {
	out := make(map[string]report.Signal, len(m.conns))
	for _, c := range m.conns {
		out[c.s.name] = c.signal
	}
	return out
}

// exchangeReports models the locks of package report in one probe.
func (c *conn) exchangeReports(ses *session) report.Signal {
	ses.posted = c.m.exchange
	holder := c.s.locks[serverLock]
	if holder == nil || holder == ses || holder.id != c.row.ServerLock.Holder.ConnectionID {
		return report.Signal{}
	}
	signal := report.Signal{Holder: holder.id, Known: c.m.exchange.Known, State: report.Changed}
	switch x := holder.posted; {
	case !x.Leads:
		signal.State = report.Absent
	case x.Own == "":
		signal.State = report.Nothing
	case x.Own.Header() == signal.Known:
		signal.State = report.Unchanged
	}
	return signal
}

// reportWords answers a query of report.Channel.Fetch.
func (s *server) reportWords(sql string) []sqlrows.Table {
	var words int
	_, _ = fmt.Sscanf(sql[strings.LastIndexByte(sql, '<'):], "<%d", &words) // no words make a damaged report
	var rows [][]string
	for _, ses := range s.sorted() {
		if strings.Contains(sql, fmt.Sprintf("FIELD(%d,", ses.id)) {
			for rest := ses.posted.Own; rest != "" && len(rows) < words; rest = rest[8:] {
				rows = append(rows, []string{strconv.FormatUint(uint64(rest.Header()), 10)})
			}
		}
	}
	return []sqlrows.Table{newTable([]string{"report_word"}, rows...)}
}
