package browser

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/target"
	"github.com/chromedp/chromedp"
)

const (
	blank = "about:blank"
	// maxTabs and maxOrigins bound what a hostile page can make this program hold.
	maxTabs, maxOrigins = 6, 64
	// commandTimeout is for a command that waits for no network. A page that hangs, or shows a dialog, answers none.
	commandTimeout = 5 * time.Second
	pictureQuality = 80
)

// pickerInPage has the list of a select drawn as part of its page. Chromium's own is a window, and so is in no picture.
const pickerInPage = `{ const sheet = new CSSStyleSheet();
	sheet.replaceSync("select, ::picker(select) { appearance: base-select !important } :where(select) { position: relative; padding-right: 1.8em }" +
		"::picker-icon { position: absolute; right: .5em; top: 50%; translate: 0 -50% }");
	document.adoptedStyleSheets.push(sheet); }`

// screen is what a tab shows.
type screen struct {
	URL     string  `json:"url"`
	Loading bool    `json:"loading"`
	Failed  bool    `json:"failed"` // the page could not be loaded
	Popup   bool    `json:"popup"`
	Dialog  *dialog `json:"dialog"`
	Picture []byte  `json:"picture,omitempty"` // a JPEG
}

// dialog is a page's alert, confirm or prompt.
type dialog struct {
	Type    page.DialogType `json:"type"`
	Message string          `json:"message"`
}

type tab struct {
	ctx context.Context
	id  target.ID
	screen
}

// tabs are the browser's pages. The newest is the one that is seen and used, so a window that a site opens for a sign-in covers the site until it closes.
type tabs struct {
	root  context.Context
	films bool // pictures are taken

	mu            sync.Mutex
	open          []*tab
	home          string   // the page that a tab shows after the last one has closed
	origins       []string // of all frames so far
	width, height int64
	changed       chan struct{} // closed and replaced at each change
}

func newTabs(root context.Context, films bool, home string) (*tabs, error) {
	t := &tabs{root: root, films: films, home: home, width: 1280, height: 800, changed: make(chan struct{})}
	err := chromedp.ListenBrowser(root, func(event any) {
		switch event := event.(type) {
		case *target.EventTargetCreated:
			if info := event.TargetInfo; info.Type == "page" && info.OpenerID != "" {
				go func() { _ = t.adopt(info.TargetID, screen{Popup: true, URL: info.URL}) }() // it may close at once
			}
		case *target.EventTargetDestroyed:
			go t.closed(event.TargetID)
		}
	})
	if err != nil {
		return nil, err
	}
	return t, t.add(blank)
}

func (t *tabs) add(url string) error {
	created, err := chromedp.CallBrowser(t.root, target.CreateTarget, target.CreateTargetParams{URL: url})
	if err != nil {
		return err
	}
	return t.adopt(created.TargetID, screen{URL: url})
}

// adopt puts a tab in front. It closes one that is too many.
func (t *tabs) adopt(id target.ID, shown screen) error {
	ctx, closeTab := chromedp.NewContext(t.root, chromedp.WithTargetID(id))
	one := &tab{ctx: ctx, id: id, screen: shown}
	err := chromedp.Listen(ctx, func(event any) { t.observe(one, event) })
	t.update(func() {
		if err == nil && len(t.open) == maxTabs {
			err = errors.New("too many tabs")
		}
		if err == nil {
			t.open = append(t.open, one)
		}
	})
	if err != nil {
		closeTab()
		return err
	}
	if t.films {
		now := true
		_, err = call(ctx, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: pickerInPage, RunImmediately: &now})
	}
	if frames, unread := call(ctx, page.GetFrameTree, cdp.Empty{}); unread == nil && shown.Popup { // it may have loaded its page by now
		t.observe(one, &page.EventFrameNavigated{Frame: frames.FrameTree.Frame})
	}
	return errors.Join(err, t.show())
}

func (t *tabs) closed(id target.ID) {
	var before, after int
	t.update(func() {
		if before = len(t.open); before > 1 {
			t.open = slices.DeleteFunc(t.open, func(one *tab) bool { return one.id == id })
		}
		after = len(t.open)
	})
	switch {
	case after < before:
		_ = t.show() // if that tab has closed too, its own event follows
	case after == 1 && t.current().id == id && t.add(t.home) == nil:
		t.closed(id)
	}
}

// observe runs in the loop that reads the browser's messages, so it must not wait for an answer.
func (t *tabs) observe(one *tab, event any) {
	switch event := event.(type) {
	case *page.EventScreencastFrame:
		t.update(func() { one.Picture = event.Data })
		go func() {
			_, _ = call(one.ctx, page.ScreencastFrameAck, page.ScreencastFrameAckParams{SessionID: event.SessionID})
		}()
	case *page.EventFrameNavigated:
		t.update(func() { t.navigated(one, event.Frame) })
	case *page.EventNavigatedWithinDocument:
		t.inMainFrame(one, event.FrameID, func() { one.URL = event.URL })
	case *page.EventFrameStartedLoading:
		t.inMainFrame(one, event.FrameID, func() { one.Loading = true })
	case *page.EventFrameStoppedLoading:
		t.inMainFrame(one, event.FrameID, func() { one.Loading = false })
	case *page.EventJavascriptDialogOpening:
		t.update(func() { one.Dialog = &dialog{event.Type, event.Message} })
	case *page.EventJavascriptDialogClosed:
		t.update(func() { one.Dialog = nil })
	}
}

func (t *tabs) navigated(one *tab, frame *cdp.Frame) {
	if len(t.origins) < maxOrigins && !slices.Contains(t.origins, frame.SecurityOrigin) {
		t.origins = append(t.origins, frame.SecurityOrigin)
	}
	if frame.ParentID != "" {
		return
	}
	if one.URL, one.Failed = frame.URL+frame.URLFragment, frame.UnreachableURL != ""; one.Failed {
		one.URL = frame.UnreachableURL
	}
}

func (t *tabs) inMainFrame(one *tab, frame cdp.FrameID, change func()) {
	if string(frame) == string(one.id) {
		t.update(change)
	}
}

func (t *tabs) update(change func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change()
	close(t.changed)
	t.changed = make(chan struct{})
}

// watch gives a copy of the tab in front, and a channel that is closed at the next change.
func (t *tabs) watch() (tab, <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return *t.open[len(t.open)-1], t.changed
}

func (t *tabs) current() tab {
	one, _ := t.watch()
	return one
}

// show gives the tab in front the viewer's size and the keyboard, and has it send a picture whenever it paints.
func (t *tabs) show() error {
	t.mu.Lock()
	one, size := t.open[len(t.open)-1], emulation.SetDeviceMetricsOverrideParams{Width: t.width, Height: t.height, DeviceScaleFactor: 1}
	t.mu.Unlock()
	_, ofSize := call(one.ctx, emulation.SetDeviceMetricsOverride, size)
	_, ofFocus := call(one.ctx, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true})
	_, ofFront := call(one.ctx, page.BringToFront, cdp.Empty{})
	if err := errors.Join(ofSize, ofFocus, ofFront); err != nil || !t.films {
		return err
	}
	quality := int64(pictureQuality)
	_, _ = call(one.ctx, page.StopScreencast, cdp.Empty{}) // a new one begins with a picture, even if the page does not paint
	_, err := call(one.ctx, page.StartScreencast, page.StartScreencastParams{
		Format: page.StartScreencastFormatJpeg, Quality: &quality,
		// Chromium drops pictures while three are unacknowledged. Without the last one, the view would stay out of date
		// until the page paints again.
		SendLastFrame: new(true),
	})
	return err
}

// back goes to the last page, or closes a window that has none.
func (t *tabs) back() error {
	one := t.current()
	history, err := call(one.ctx, page.GetNavigationHistory, cdp.Empty{})
	switch at := history.CurrentIndex; {
	case err != nil:
	case at > 0 && history.Entries[at-1].URL != blank:
		_, err = call(one.ctx, page.NavigateToHistoryEntry, page.NavigateToHistoryEntryParams{EntryID: history.Entries[at-1].ID})
	case one.Popup:
		_, err = chromedp.CallBrowser(t.root, target.CloseTarget, target.CloseTargetParams{TargetID: one.id})
	}
	return err
}

func (t *tabs) answer(accept bool, text string) error {
	_, err := call(t.current().ctx, page.HandleJavaScriptDialog, page.HandleJavaScriptDialogParams{Accept: accept, PromptText: text})
	return err
}

// call sends a command to a tab.
func call[P, R any](tab context.Context, command cdp.Command[P, R], params P) (R, error) {
	ctx, cancel := context.WithTimeout(tab, commandTimeout)
	defer cancel()
	return chromedp.Call(ctx, command, params)
}

// evaluate calls a function of JavaScript with one argument in a tab.
func evaluate[T any](tab context.Context, function string, argument any) (T, error) {
	ctx, cancel := context.WithTimeout(tab, commandTimeout)
	defer cancel()
	text, _ := json.Marshal(argument) // it has only texts and numbers
	return chromedp.Run(ctx, chromedp.Evaluate[T]("("+function+")("+string(text)+")"))
}
