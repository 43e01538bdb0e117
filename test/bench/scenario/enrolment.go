package scenario

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/gorilla/websocket"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/server/keystore"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	keyTurns, keyWarmUp = 100, 10
	// keyPause is between two keys. Each picture of the last key must have come by then.
	keyPause                = 150 * time.Millisecond
	theViewed, theViewedPod = "a key through the API", "straight to the pod"
)

// playEnrolment measures how an enrolment's view answers, and how large its browser is.
func playEnrolment(ctx context.Context, b *Bench) (_ []report.Section, err error) {
	tracker, closeTracker, err := b.OpenTracker(ctx)
	if err != nil {
		return nil, err
	}
	defer closeTracker()
	f, err := b.openField(ctx, unlimited)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.close(ctx)) }()
	size, unloaded := f.LoadBrowserImage(ctx)
	classes, err := f.BrowserClasses(f.namespace, framework.MakeClass("").OnRealNodes())
	if err := errors.Join(unloaded, err, f.create(ctx, append(classes, tracker.ForumConnection(f.namespace, "/keys")))); err != nil {
		return nil, err
	}
	began := time.Now()
	status, err := framework.Enrol(ctx, f.Config, f.namespace)
	if err != nil || status.Phase != v1alpha1.PhaseBound {
		return nil, errors.Join(err, fmt.Errorf("the enrolment is %s: %s", status.Phase, status.Message))
	}
	section, started := report.Section{ID: "enrolment", Title: "An enrolment, on the real node",
		About: "From sending a key until the picture that shows it has arrived. The floor is the same call to the pod itself. Drawing the picture is left out."}, time.Since(began)
	rows, err := f.keyPresses(ctx, status)
	section.Rows = append(rows,
		report.Row{What: "an enrolment with a new proxy", Measure: "Bound after", Unit: report.Milliseconds, Value: measure.Milliseconds(started)},
		report.Row{What: "the browser's image", Measure: "unpacked", Unit: report.MiB, Value: float64(size) / (1 << 20), Target: report.AtMost(320e6 / (1 << 20))})
	return []report.Section{section}, err
}

func (f *field) keyPresses(ctx context.Context, status v1alpha1.SandboxEnrolStatus) ([]report.Row, error) {
	ctx, end := context.WithCancel(ctx)
	defer end()
	s, ofSandbox := f.SandboxOf(ctx, f.namespace, status.ClaimUID)
	store, ofKeys := keystore.Open(ctx, f.Kube.CoreV1().Secrets(framework.SystemNamespace))
	person, ofClient := rest.TLSConfigFor(f.Config)
	pods, ofPods := f.PodsOf(ctx, f.namespace, status.ClaimUID)
	if err := errors.Join(ofSandbox, ofKeys, ofClient, ofPods); err != nil {
		return nil, err
	}
	direct := keys.OnlyItself(store.Ring().Oldest().ViewCertificate(string(s.UID)))
	viewed, ofViewed := typist(ctx, theViewed, person, f.Config.Host+status.ViewPath)
	floor, ofFloor := typist(ctx, theViewedPod, direct, "https://"+s.Status.Addresses["view"]+"/")
	if err := errors.Join(ofViewed, ofFloor); err != nil {
		return nil, err
	}
	times, err := measure.InTurns(ctx, keyWarmUp, f.turns(keyTurns), viewed, floor)
	if err != nil {
		return nil, err
	}
	memory, err := peakMemoryMiB(pods[0].UID)
	return append(beside(theViewed, times[0], theViewedPod, times[1], targets{}),
		report.Row{What: theViewed, Measure: "shows at p99 after", Unit: report.Milliseconds, Value: measure.Milliseconds(times[0].At(0.99)), Target: report.AtMost(150)},
		report.Row{What: "the browser's pod", Measure: "at most", Unit: report.MiB, Value: memory, Target: report.AtMost(1024)}), err
}

// typist watches a view as its page does, and gives the path that presses a key and waits for the next picture.
func typist(ctx context.Context, name string, secure *tls.Config, view string) (measure.Path, error) {
	key := regexp.MustCompile(`data-key="(\w+)"`).FindStringSubmatch(framework.Fetch(&http.Client{Transport: &http.Transport{TLSClientConfig: secure.Clone()}}, view))
	if key == nil {
		return measure.Path{}, fmt.Errorf("%s has no page", view)
	}
	socket, _, err := (&websocket.Dialer{TLSClientConfig: secure}).DialContext(ctx, "ws"+strings.TrimPrefix(view, "http")+"socket", nil) //nolint:bodyclose // the socket is its body
	if err != nil {
		return measure.Path{}, err
	}
	context.AfterFunc(ctx, func() { _ = socket.Close() })
	pictures := make(chan time.Time, 100)
	go func() {
		for {
			if _, message, err := socket.ReadMessage(); err != nil {
				return
			} else if bytes.Contains(message, []byte(`"picture"`)) {
				pictures <- time.Now()
			}
		}
	}()
	return measure.Path{Name: name, Take: func(ctx context.Context, _ int) (time.Duration, error) {
		if err := pause(ctx, keyPause); err != nil {
			return 0, err
		}
		for len(pictures) > 0 {
			<-pictures
		}
		began := time.Now()
		if err := socket.WriteMessage(websocket.TextMessage, []byte(`{"id":1,"call":"input","events":[{"key":{"type":"keyDown","key":"i"}}]}`)); err != nil {
			return 0, err
		}
		select {
		case at := <-pictures:
			return at.Sub(began), nil
		case <-time.After(framework.Shortly):
			return 0, errors.New("no picture shows the key")
		}
	}}, socket.WriteJSON(map[string]string{"key": key[1]})
}

// peakMemoryMiB is the most that a pod's cgroup has had.
func peakMemoryMiB(pod types.UID) (float64, error) {
	for _, pattern := range []string{"/sys/fs/cgroup/memory/kubepods/*/pod%s/memory.max_usage_in_bytes", "/sys/fs/cgroup/kubepods/*/pod%s/memory.peak"} {
		if files, _ := filepath.Glob(fmt.Sprintf(pattern, pod)); len(files) == 1 {
			text, unread := os.ReadFile(files[0])
			peak, err := strconv.ParseFloat(strings.TrimSpace(string(text)), 64)
			return peak / (1 << 20), errors.Join(unread, err)
		}
	}
	return 0, fmt.Errorf("finding the cgroup of pod %s", pod)
}
