// Package person simulates a user of an enrolment's page, a preview or kubectl sandbox ui, with a real browser, keyboard and mouse. It never
// calls the page's scripts or the browser in the cluster directly.
package person

import (
	"context"
	"flag"
	"fmt"
	"image"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/doubles"
)

const (
	// patience is how long a person waits for something to show, and navigationPatience for an action that starts a pod.
	patience, navigationPatience = 2 * time.Minute, 5 * time.Minute
	pollInterval                 = 20 * time.Millisecond
)

var screenshots = flag.String("screenshots", "", "folder in which to keep a picture of each step")

// Person has a page open.
type Person struct {
	t   testing.TB
	tab context.Context
}

// Opens opens a page, until the test ends.
func Opens(t testing.TB, url string, options ...chromedp.ExecAllocatorOption) *Person {
	t.Helper()
	options = append(slices.Concat(chromedp.DefaultExecAllocatorOptions[:], options),
		chromedp.ExecPath(Chromium(t)), chromedp.DisableGPU,
		chromedp.Flag("disable-component-update", true), chromedp.Flag("no-proxy-server", true))
	allocator, stop := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(stop)
	tab, closeTab := chromedp.NewContext(allocator)
	t.Cleanup(closeTab)
	p := &Person{t, tab}
	p.do(chromedp.EmulateViewport(1000, 640), chromedp.Navigate(url))
	return p
}

// Resolving makes the browser find the hosts that match a pattern at an address.
func Resolving(pattern, address string) chromedp.ExecAllocatorOption {
	return chromedp.Flag("host-resolver-rules", "MAP "+pattern+" "+address)
}

func (p *Person) do(steps ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	require.NoError(p.t, chromedp.Do(p.tab, steps...))
}

// Awaits waits until an expression of JavaScript is true in the page.
func (p *Person) Awaits(expression string) {
	p.t.Helper()
	poll := chromedp.Poll[bool](expression, chromedp.WithPollingInterval(pollInterval), chromedp.WithPollingTimeout(patience))
	if _, err := chromedp.Run(p.tab, poll); err != nil {
		p.Looks("failed")
		text, _ := chromedp.Run(p.tab, chromedp.Evaluate[string]("document.body.innerText"))
		p.t.Fatalf("waiting for %s: %v; the page says:\n%s", expression, err, text)
	}
}

// Sees waits until the page has a text, and the site has loaded.
func (p *Person) Sees(text string) {
	p.t.Helper()
	p.Awaits(fmt.Sprintf(`document.body.innerText.includes(%q) && !document.body.innerText.includes("Loading…")`, text))
}

// SeesSite waits until the picture is that of a page of the Forum, and fills the window.
func (p *Person) SeesSite(address string) {
	p.t.Helper()
	p.Sees(address)
	p.Awaits(`(c => c.width === c.parentNode.clientWidth && c.getContext("2d").getImageData(c.width - 30, 5, 1, 1).data[2] < 245 &&
		c.getContext("2d").getImageData(c.width - 30, 5, 1, 1).data[0] > 240)(document.querySelector("canvas"))`)
}

// Looks keeps a picture of the page, if -screenshots names a folder.
func (p *Person) Looks(name string) {
	p.t.Helper()
	if *screenshots == "" {
		return
	}
	picture, err := chromedp.Run(p.tab, chromedp.CaptureScreenshot())
	require.NoError(p.t, err)
	require.NoError(p.t, os.MkdirAll(*screenshots, 0o755))
	require.NoError(p.t, os.WriteFile(filepath.Join(*screenshots, name+".png"), picture, 0o644))
}

func (p *Person) clicksWithin(element string, at image.Point) {
	p.t.Helper()
	corner, err := chromedp.Run(p.tab, chromedp.Evaluate[[2]float64](`(box => [box.x, box.y])(`+element+`.getBoundingClientRect())`))
	require.NoError(p.t, err)
	p.do(chromedp.MouseClickXY(corner[0]+float64(at.X), corner[1]+float64(at.Y)))
}

// Clicks clicks a point of the site.
func (p *Person) Clicks(at image.Point) {
	p.t.Helper()
	p.clicksWithin(`document.querySelector("canvas")`, at)
}

// Presses clicks a button of the page.
func (p *Person) Presses(label string) {
	p.t.Helper()
	button := fmt.Sprintf(`[...document.querySelectorAll("button")].find(b => b.innerText === %q && !b.disabled && b.checkVisibility())`, label)
	p.Awaits("!!" + button)
	p.clicksWithin(button, image.Pt(10, 10))
}

// Types presses keys, which package kb names.
func (p *Person) Types(keys string, modifiers ...chromedp.Modifier) {
	p.t.Helper()
	var held int64
	for _, modifier := range modifiers {
		held |= int64(modifier)
	}
	for _, r := range keys { // chromedp.KeyEvent would send a key's character apart from the key, which no keyboard does
		key := kb.Keys[r]
		for _, kind := range []input.DispatchKeyEventType{input.DispatchKeyEventTypeKeyDown, input.DispatchKeyEventTypeKeyUp} {
			event := input.DispatchKeyEventParams{Type: kind, Key: key.Key, Code: key.Code, WindowsVirtualKeyCode: key.Windows, Modifiers: held}
			if key.Print && held == 0 && kind == input.DispatchKeyEventTypeKeyDown {
				event.Text = key.Text
			}
			_, err := chromedp.Call(p.tab, input.DispatchKeyEvent, event)
			require.NoError(p.t, err)
		}
	}
}

// Pastes inserts a text without keys, as pasting, a password manager and an input method do.
func (p *Person) Pastes(text string) {
	p.t.Helper()
	_, err := chromedp.Call(p.tab, input.InsertText, input.InsertTextParams{Text: text})
	require.NoError(p.t, err)
}

// Scrolls turns the mouse's wheel over the site.
func (p *Person) Scrolls(down float64) {
	p.t.Helper()
	_, err := chromedp.Call(p.tab, input.DispatchMouseEvent, input.DispatchMouseEventParams{Type: input.DispatchMouseEventTypeMouseWheel, X: 300, Y: 300, DeltaX: 0.001, DeltaY: down})
	require.NoError(p.t, err)
}

// SignsIn signs in to the Forum, and presses Done.
func (p *Person) SignsIn(name string) {
	p.t.Helper()
	p.SeesSite(doubles.ForumSignIn)
	p.Looks("1-sign-in")
	p.Clicks(doubles.ForumName)
	p.Types(name + kb.Tab + doubles.ForumPassword)
	p.Clicks(doubles.ForumSubmit)
	p.SeesSite("/welcome")
	p.Looks("2-signed-in")
	p.Presses("Done")
	p.Sees("Your session is stored")
	p.Looks("3-stored")
}
