package plugin

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/client-go/rest"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/poll"
)

// Enrol answers with the next of the world's enrolments. Each is a phase, or what happens.
func (w *world) Enrol(_ context.Context, name string, body *v1alpha1.SandboxEnrol, _ metav1.CreateOptions) (*v1alpha1.SandboxEnrol, error) {
	if body.Spec.Cancel {
		return body, w.call("cancel", body.Spec.Connection)
	}
	next := w.enrolments[0]
	w.enrolments = w.enrolments[1:]
	w.clock.Step(poll.Interval)
	body.Status = v1alpha1.SandboxEnrolStatus{
		ClaimName: "enrol-a", Phase: v1alpha1.Phase(next), Reason: "Reason", Message: "message", ExpiresAt: &metav1.MicroTime{Time: w.clock.Now()},
		ViewPath: "/proxy/view/",
	}
	switch next {
	case "away":
		return nil, apierrors.NewServiceUnavailable("away")
	case "gone":
		return nil, apierrors.NewNotFound(v1alpha1.Resource("sandboxclaims"), name)
	case "Ctrl-C":
		w.interrupt()
		return nil, context.Canceled
	}
	return body, nil
}

func TestEnrol(t *testing.T) {
	for answers, want := range map[string]string{
		"Pending Bound away Bound Completed": `(?s)^0 Starting the browser \(Reason\): message\nSign in on this page by .*http://127.0.0.1:\d+/\w{26}/\n\nThe session is stored.*signed in.\n$`,
		"Completed Pending Failed":           `(?s)^1 Starting.*error: the enrolment has failed \(Reason\): message\ncancel forum$`,
		"Pending gone":                       `(?s)^1 .*was cancelled or deleted: enrol again\n$`,
		"Bound Ctrl-C":                       `(?s)^130 .*cancel forum$`,
	} {
		w := newWorld(t)
		w.enrolments = strings.Fields(answers)
		code, out := w.run("enrol forum --open=false")
		assert.Regexp(t, want, fmt.Sprint(code, " ", out, w.calls()))
		assert.Empty(t, w.enrolments)
	}
}

func TestEnrol_ThePageReachesOnlyItsView(t *testing.T) {
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.URL, " ", r.Header.Get("Authorization"), r.Header.Get("Impersonate-User"))
	}))
	defer api.Close()
	var out strings.Builder
	opened := make(chan string, 1)
	f := &cli.Factory{
		Streams: genericiooptions.IOStreams{Out: &out, ErrOut: &out},
		Execute: func(cmd *exec.Cmd) error { opened <- cmd.Args[len(cmd.Args)-1]; return nil },
	}
	w := newWorld(t)
	w.enrolments = []string{"Bound", "Bound"}
	c := &cluster.Client{
		Config:  &rest.Config{Host: api.URL + "/cluster", BearerToken: "own"},
		Actions: w,
		Clock:   clocktesting.NewFakeClock(time.Now()), // never advances, so the page is served until the test ends
	}
	exited := make(chan int, 1)
	go func() { exited <- runLine(t.Context(), f, c, "enrol forum") }()
	t.Cleanup(func() { waittest.Receive(t, exited) })
	link := waittest.Receive(t, opened)
	page := regexp.MustCompile(`http://\S+`).FindString(out.String())
	origin := regexp.MustCompile(`http://[^/]+`).FindString(page)
	assert.NotContains(t, link, page, "other users can read a command's arguments")
	assert.Equal(t, "/cluster/proxy/view/ Bearer own", getAsAdmin(t, link))
	assert.Contains(t, getAsAdmin(t, link), "this link was already opened")
	const refused = "open the address that kubectl sandbox enrol has printed\n"
	for url, want := range map[string]string{
		page: "/cluster/proxy/view/ Bearer own", page + "input?a=b": "/cluster/proxy/view/input Bearer own",
		page + "../../api": refused, page + "%2e%2e/api": refused, page + "..%2fapi": refused, origin + "/api": refused,
	} {
		assert.Equal(t, want, getAsAdmin(t, url), url)
	}
}

// getAsAdmin gets a page, and tries to pass for somebody else.
func getAsAdmin(t *testing.T, url string) string {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	require.NoError(t, err)
	request.Header.Set("Impersonate-User", "admin")
	answer, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	text, _ := io.ReadAll(answer.Body)
	require.NoError(t, answer.Body.Close())
	return string(text)
}
