// Package ui opens kubectl sandbox ui in a browser.
package ui

import (
	"bufio"
	"io"
	"strings"

	"github.com/stretchr/testify/assert"

	visitor "github.com/altairalabs/omnia-sandboxes/test/person"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

const Markup = "<img src=x onerror=alert(1)>"

// Page is a person with kubectl sandbox ui open in a browser.
type Page struct {
	actor.Coder
	*visitor.Person
	Address string
}

// Opens starts kubectl sandbox ui with the person's kubeconfig.
func Opens(c actor.Coder) Page {
	_, _, rest := c.Begins("exec kubectl sandbox ui -n $NS --open=false")
	lines := bufio.NewScanner(rest)
	for lines.Scan() && lines.Text() == "" {
	}
	address := strings.TrimSpace(lines.Text())
	go func() { _, _ = io.Copy(io.Discard, rest) }()
	p := Page{c, visitor.Opens(c.T, address), address}
	p.Resizes(1000, 740, "light")
	return p
}

// Shows waits for texts, and checks that the page is complete, has no injected element, and fits a narrow window.
func (p Page) Shows(view string, texts ...string) {
	p.T.Helper()
	for _, text := range texts {
		p.Sees(text)
	}
	assert.Equal(p.T, "0", p.Reads(`String(document.querySelectorAll("img, [onerror]").length)`), view)
	p.Looks("ui-" + view)
	p.Resizes(400, 800, "dark")
	assert.Equal(p.T, "true", p.Reads("String(document.documentElement.scrollWidth <= 400)"), "%s fits a narrow window", view)
	p.Looks("narrow-" + view)
	p.Resizes(1000, 740, "light")
}
