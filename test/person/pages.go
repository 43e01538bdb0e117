package person

import (
	"fmt"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"
)

// Reads returns the text that an expression of JavaScript yields.
func (p *Person) Reads(expression string) string {
	p.t.Helper()
	text, err := chromedp.Run(p.tab, chromedp.Evaluate[string](expression))
	require.NoError(p.t, err)
	return text
}

// Focuses waits for a visible control whose text or label begins so, and moves the keyboard's focus to it.
func (p *Person) Focuses(label string) {
	p.t.Helper()
	p.Awaits(fmt.Sprintf(`(control => (control?.focus(), document.readyState === "complete" && document.activeElement === control))(
		[...document.querySelectorAll("a, button, summary, input, textarea")].filter(e => e.checkVisibility() && !e.matches("details[open] > summary")).find(
			e => (e.ariaLabel || e.labels?.[0]?.innerText || e.innerText).trim().startsWith(%q)))`, label))
}

// Toggles ticks a box, or opens a confirmation, by keyboard.
func (p *Person) Toggles(label string) {
	p.t.Helper()
	p.Focuses(label)
	p.Types(" ")
}

// Chooses activates a link or a button by keyboard, and waits for the page to which it leads.
func (p *Person) Chooses(label string) {
	p.t.Helper()
	p.Focuses(label)
	before := p.Reads("String(performance.timeOrigin)")
	p.Types(kb.Enter)
	p.awaitsAnotherPage(before)
}

// awaitsAnotherPage polls from outside, because a navigation ends whatever polls within the page.
func (p *Person) awaitsAnotherPage(before string) {
	p.t.Helper()
	require.Eventually(p.t, func() bool {
		now, err := chromedp.Run(p.tab, chromedp.Evaluate[string](`document.readyState === "complete" ? String(performance.timeOrigin) : ""`))
		return err == nil && now != "" && now != before
	}, navigationPatience, 5*pollInterval)
}

// Resizes changes the window's size, and the preference for a light or dark scheme.
func (p *Person) Resizes(width, height int64, scheme string) {
	p.t.Helper()
	p.do(chromedp.EmulateViewport(width, height))
	features := []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}
	_, err := chromedp.Call(p.tab, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: features})
	require.NoError(p.t, err)
}
