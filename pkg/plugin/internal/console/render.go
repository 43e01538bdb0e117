package console

import (
	"bytes"
	"crypto/rand"
	"embed"
	"errors"
	"html/template"
	"net/http"
	"net/url"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
)

var (
	//go:embed static
	static embed.FS
	//go:embed templates
	templateFiles embed.FS
)

// view is a template with its data.
type view struct {
	Template string
	Data     any
	// Title is empty for a panel, which a page loads by itself and which has no layout.
	Title string
	// Section is the entry of the navigation to highlight.
	Section string
	// Follows is the key of the only object whose changes refresh the page.
	Follows string
	// Frozen pages are never refreshed.
	Frozen bool
}

// loader gathers what a GET shows.
type loader func(*http.Request) (view, error)

// notice reports the result of an action.
type notice struct {
	Text   string
	Link   string
	Failed bool
}

// outcome is where an action leads, and what is reported there.
type outcome struct {
	path   string
	notice notice
}

// action carries out a POST. With an error it returns the path on which to show that.
type action func(*http.Request) (outcome, error)

func (c *Console) parseTemplates() *template.Template {
	return template.Must(template.New("").Funcs(template.FuncMap{
		"url":   func(path string) string { return "/" + c.token + path },
		"line":  diff.Visible,
		"lines": visibleLines,
		"parts": diff.Segments,
		"age":   func(t time.Time) string { return duration.HumanDuration(max(0, c.Clock.Since(t))) },
		"clock": func(t time.Time) string { return t.Local().Format("Jan 2 15:04:05") },
		"scope": func() string { return c.Namespace },
	}).ParseFS(templateFiles, "templates/*.html"))
}

// visibleLines is diff.Visible for a text of several lines.
func visibleLines(text string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		lines[i] = diff.Visible(line)
	}
	return strings.Join(lines, "\n")
}

func (c *Console) show(load loader) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		v, err := load(r)
		if err != nil {
			v.Template, v.Data = "problem", describe(err)
		}
		text, err := c.render(v, r)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		_, _ = w.Write(text) // The browser has gone.
	}
}

func (c *Console) render(v view, r *http.Request) ([]byte, error) {
	var content, page bytes.Buffer
	if err := c.templates.ExecuteTemplate(&content, v.Template, v.Data); err != nil || v.Title == "" {
		return content.Bytes(), err
	}
	reported, _ := c.notices.Get(r.FormValue("notice"))
	err := c.templates.ExecuteTemplate(&page, "layout", map[string]any{
		"View": v, "Notice": reported, "Content": template.HTML(content.String()), // html/template has just escaped it
	})
	return page.Bytes(), err
}

// act runs an action and redirects, so that reloading the page does not repeat it.
func (c *Console) act(do action) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := r.ParseForm(); err != nil {
			http.Error(w, "The form cannot be read: "+err.Error(), http.StatusBadRequest)
			return
		}
		result, err := do(r)
		if err != nil {
			result.notice = notice{Text: describe(err), Failed: true}
		}
		target := "/" + c.token + result.path
		if result.notice.Text != "" {
			id := rand.Text()
			c.notices.Add(id, result.notice, time.Hour)
			target += "?notice=" + id
		}
		http.Redirect(w, r, target, http.StatusSeeOther)
	}
}

// describe turns an error into a sentence for the page.
func describe(err error) string {
	_, unreachable := errors.AsType[*url.Error](err)
	switch {
	case err == nil:
		return ""
	case apierrors.IsForbidden(err):
		return "You lack a right: " + err.Error()
	case apimeta.IsNoMatchError(err):
		return "Omnia Sandboxes is not installed in this cluster, or is not running. To check, run: kubectl sandbox doctor"
	case unreachable, apierrors.IsServiceUnavailable(err):
		return "The cluster does not answer: " + err.Error()
	}
	return err.Error()
}

// pathOf returns the path of an object's page in a section.
func pathOf(section string, object metav1.Object) string {
	return "/" + section + "/" + url.PathEscape(object.GetNamespace()) + "/" + url.PathEscape(object.GetName())
}
