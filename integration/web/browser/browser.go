// Package browser lets tests use a page in headless Chromium.
package browser

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// patience is how long a page may take to do what is waited for.
const patience = time.Minute

// Window is a page in a browser.
type Window struct {
	t   testing.TB
	ctx context.Context //nolint:containedctx // chromedp keeps the tab in it

	mu      sync.Mutex
	console []string
}

// Open starts Chromium with an empty page, until the test ends. Where Chromium is not
// installed the test is skipped, or fails in CI.
func Open(t testing.TB) *Window {
	t.Helper()
	suite.Extended(t)
	var path string
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if p, err := exec.LookPath(name); err == nil && path == "" {
			path = p
		}
	}
	if path == "" {
		if os.Getenv("CI") != "" {
			t.Fatal("Chromium is not installed: apt-get install chromium")
		}
		t.Skip("SKIPPED: the web page is not tested, since Chromium is not installed (apt-get install chromium)")
	}
	alloc, stop := chromedp.NewExecAllocator(t.Context(), append(slices.Clone(chromedp.DefaultExecAllocatorOptions[:]),
		chromedp.ExecPath(path), chromedp.NoSandbox, chromedp.UserDataDir(t.TempDir()))...)
	t.Cleanup(stop)
	tab, cancel := chromedp.NewContext(alloc)
	t.Cleanup(cancel)
	w := &Window{t: t, ctx: tab}
	messages := chromedp.Console(tab)
	w.Do(chromedp.Navigate("about:blank"))
	read := make(chan struct{})
	go func() {
		defer close(read)
		for m, err := range messages {
			if err != nil {
				return
			}
			w.mu.Lock()
			w.console = append(w.console, m.String()+" "+m.URL)
			w.mu.Unlock()
		}
	}()
	t.Cleanup(func() { cancel(); <-read })
	return w
}

// Console returns what the browser has said of the page.
func (w *Window) Console() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.console)
}

// Do carries actions out.
func (w *Window) Do(actions ...chromedp.Action[chromedp.Void]) {
	w.t.Helper()
	for _, a := range actions {
		ended := make(chan error, 1)
		go func() { ended <- chromedp.Do(w.ctx, a) }()
		select {
		case err := <-ended:
			if err != nil {
				w.t.Fatal(err)
			}
		case <-time.After(patience):
			w.t.Fatal("the browser does not do what it should")
		}
	}
}

// Click clicks on an element, by its id.
func (w *Window) Click(id string) {
	w.t.Helper()
	w.Do(chromedp.Click("#" + id))
}

// Press focuses the element that a CSS selector matches, once it is visible, and presses Enter.
func (w *Window) Press(selector string) {
	w.t.Helper()
	w.Is("(e => (e.focus(), e === document.activeElement))(document.querySelector(" + strconv.Quote(selector) + "))")
	w.Do(chromedp.KeyEvent("\r"))
}

// Lists waits until the elements that a CSS selector matches have exactly these texts, in this order.
func (w *Window) Lists(selector string, want ...string) {
	w.t.Helper()
	w.Is(fmt.Sprintf("[...document.querySelectorAll(%q)].map(e => e.textContent).join('|') === %q", selector, strings.Join(want, "|")))
}

// Is waits until an expression is true.
func (w *Window) Is(expression string) {
	w.t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(20 * time.Millisecond) {
		ok, err := chromedp.Run(w.ctx, chromedp.Evaluate[bool](expression))
		if err == nil && ok {
			return
		}
		if time.Now().After(deadline) {
			text, _ := chromedp.Run(w.ctx, chromedp.Evaluate[string]("document.body.innerText"))
			w.t.Fatalf("never true: %s (%v)\nconsole: %q\npage: %q", expression, err, w.Console(), text)
		}
	}
}

// Says waits until an element has a text.
func (w *Window) Says(id, want string) {
	w.t.Helper()
	w.Is("document.getElementById('" + id + "').textContent.includes(" + strconv.Quote(want) + ")")
}

// Hidden waits until an element is hidden, or is not.
func (w *Window) Hidden(id string, want bool) {
	w.t.Helper()
	w.Is(fmt.Sprintf("document.getElementById('%s').hidden === %v", id, want))
}

// Shoot writes a picture of the whole page, in the dark or not, to a PNG file in the
// directory that the environment variable LOCKSTEP_SHOTS names; without it, nothing.
func (w *Window) Shoot(name string, dark bool) {
	w.t.Helper()
	dir := os.Getenv("LOCKSTEP_SHOTS")
	if dir == "" {
		return
	}
	scheme := map[bool]string{true: "dark", false: "light"}[dark]
	_, err := chromedp.Call(w.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
	if err != nil {
		w.t.Fatal(err)
	}
	png, err := chromedp.Run(w.ctx, chromedp.FullScreenshot(100))
	if err != nil {
		w.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, name+".png"), png, 0o600); err != nil {
		w.t.Fatal(err)
	}
}
