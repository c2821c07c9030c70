package report

import (
	"fmt"
	"html"
	"math"
	"slices"
	"strings"
)

// Of the picture, in pixels.
const (
	barHeight = 14
	barStep   = 24
	labelSide = 340
	barSide   = 420
	valueSide = 80
	topSide   = 56
)

// SVG is a picture with a bar a scenario: for how long nobody could write, and
// thinner for how long the writer that was worst off could not. Its colours
// can be read on a light and on a dark page.
func (r Report) SVG() string {
	var longest int64 = 1000
	for _, s := range r.Results {
		for _, run := range s.Runs {
			longest = max(longest, run.Worst())
		}
	}
	step := math.Max(5, 5*math.Ceil(float64(longest)/1000/40)) // seconds between two lines
	scale := barSide / (step * math.Ceil(float64(longest)/1000/step))
	height := topSide + barStep*len(r.Results) + 10
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%d" font-family="system-ui, sans-serif" font-size="12" role="img" aria-label="Outage by scenario">`+"\n",
		labelSide+barSide+valueSide, height, labelSide+barSide+valueSide)
	b.WriteString("<style>text{fill:#1f2328}.grid{stroke:#d0d7de}.all{fill:#0969da}.one{fill:#bf8700}" +
		"@media (prefers-color-scheme:dark){text{fill:#e6edf3}.grid{stroke:#484f58}.all{fill:#58a6ff}.one{fill:#d29922}}</style>\n")
	fmt.Fprintf(&b, `<rect class="all" x="8" y="6" width="12" height="12"/><text x="26" y="16">write outage in seconds</text>`+"\n")
	fmt.Fprintf(&b, `<rect class="one" x="260" y="10" width="12" height="4"/><text x="278" y="16">outage of the most affected writer (medians of the runs)</text>`+"\n")
	for s := 0.0; s*scale <= barSide+0.1; s += step {
		x := labelSide + s*scale
		fmt.Fprintf(&b, `<line class="grid" x1="%.1f" y1="%d" x2="%.1f" y2="%d"/><text x="%.1f" y="%d" text-anchor="middle">%g</text>`+"\n", x, topSide-8, x, height-8, x, topSide-14, s)
	}
	for i, s := range r.Results {
		var best, worst []int64
		for _, run := range s.Runs {
			best, worst = append(best, run.Best()), append(worst, run.Worst())
		}
		y := topSide + barStep*i
		all, one := median(best), median(worst)
		fmt.Fprintf(&b, `<text x="%d" y="%d" text-anchor="end">%s</text>`, labelSide-8, y+11, html.EscapeString(s.Title))
		fmt.Fprintf(&b, `<rect class="one" x="%d" y="%d" width="%.1f" height="4"/>`, labelSide, y+5, float64(one)/1000*scale)
		fmt.Fprintf(&b, `<rect class="all" x="%d" y="%d" width="%.1f" height="%d"/>`, labelSide, y, math.Max(1, float64(all)/1000*scale), barHeight)
		value := seconds(all)
		if one > all+all/10+100 {
			value += " / " + seconds(one)
		}
		fmt.Fprintf(&b, `<text x="%.1f" y="%d">%s</text>`+"\n", labelSide+float64(max(all, one))/1000*scale+6, y+11, value)
	}
	b.WriteString("</svg>\n")
	return b.String()
}

func median(ms []int64) int64 {
	if len(ms) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(ms))[len(ms)/2]
}
