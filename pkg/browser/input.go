package browser

import (
	"errors"

	"github.com/chromedp/cdproto/input"
)

// The smallest and the largest side of a page, in pixels.
const minSide, maxSide = 240, 2560

// event is something that the person does. One of its fields is set, and has the parameters of the browser's own command.
type event struct {
	Key   *input.DispatchKeyEventParams   `json:"key"`
	Mouse *input.DispatchMouseEventParams `json:"mouse"`
	Text  string                          `json:"text"` // pasted, or composed by an input method
	Size  *struct{ Width, Height int64 }  `json:"size"`
}

// dispatch passes events to the tab in front, in their order.
func (t *tabs) dispatch(events []event) error {
	for _, e := range events {
		var err error
		switch tab := t.current(); {
		case e.Size != nil:
			t.update(func() {
				t.width, t.height = min(max(e.Size.Width, minSide), maxSide), min(max(e.Size.Height, minSide), maxSide)
			})
			err = t.show()
		case tab.Dialog != nil: // the page would take it only after the dialog
		case e.Key != nil:
			_, err = call(tab.ctx, input.DispatchKeyEvent, *e.Key)
		case e.Mouse != nil:
			_, err = call(tab.ctx, input.DispatchMouseEvent, *e.Mouse)
		default:
			_, err = call(tab.ctx, input.InsertText, input.InsertTextParams{Text: e.Text})
		}
		if err != nil { // it could quote a key
			return errors.New("the page did not accept the input")
		}
	}
	return nil
}
