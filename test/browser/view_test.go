package browser

import (
	"crypto/tls"
	"image"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/gorilla/websocket"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/person"
)

func (w *world) open(startURL string) (*enrolment, *person.Person) {
	e := w.enrol(startURL)
	w.ready(e.process)
	p := person.Opens(w, e.page)
	p.SeesSite(startURL)
	return e, p
}

func TestView_APersonSignsIn_AndAnotherBrowserIsSignedIn(t *testing.T) {
	w := newWorld(t)
	w.refusals.Store(2) // as by a proxy that does not know the pod yet
	e, p := w.open(doubles.ForumSignIn)
	assert.NoFileExists(t, filepath.Join(w.dir, "token"))
	assert.NoFileExists(t, filepath.Join(w.dir, "view.key"))

	p.Presses("Done")
	p.Sees("Have you signed in?")
	p.Looks("too-early")
	p.Presses("Go on signing in")
	p.Clicks(doubles.ForumName)
	p.Types("wrong")
	p.Types("a", chromedp.ModifierCtrl)
	p.Pastes("Zoë")
	p.Types("x" + kb.Backspace + kb.Tab + doubles.ForumPassword)
	p.Clicks(doubles.ForumLanguage)
	p.Types(kb.ArrowDown)
	p.Awaits(`document.querySelector("canvas").getContext("2d").getImageData(250, 305, 1, 1).data[2] > 250`) // the list is in the picture
	p.Looks("filled-in")
	p.Types(kb.Enter + kb.Tab + kb.Enter)
	p.SeesSite("/welcome")

	e.answers <- http.StatusForbidden
	p.Types(kb.F2 + kb.Enter)
	p.Sees("The server's own words.")
	p.Looks("refused")
	e.answers <- http.StatusServiceUnavailable
	e.answers <- http.StatusNoContent
	p.Presses("OK")
	p.Presses("Done")
	p.Sees("Your session is stored")
	require.Equal(t, "0", w.result(e.process))

	tools := w.tools("-state-file=" + w.write("state.json", waittest.Receive(t, e.stored)))
	assert.Contains(t, tools.call("navigate", `{"url":"https://forum.example.com/"}`), "Welcome, Zoë\nYour language is Deutsch.")
}

func TestView_WindowsDialogsAndOtherHosts_AreShownAndLeft(t *testing.T) {
	w := newWorld(t)
	w.forum.Page("/long", `<body style="height: 9000px; background: #fbf7ee" onscroll="location.hash = 'scrolled'">`)
	_, p := w.open(doubles.ForumSignIn)

	p.Clicks(doubles.ForumPartner)
	p.Sees("partner.example.com cannot be opened")
	p.Looks("other-host")
	p.Presses("Go back")
	p.SeesSite(doubles.ForumSignIn)

	p.Clicks(doubles.ForumHelp)
	p.Sees("A window that the site has opened")
	p.SeesSite("/help")
	p.Looks("window")
	p.Clicks(image.Pt(100, 100))
	p.SeesSite(doubles.ForumSignIn)

	p.Clicks(doubles.ForumReset)
	p.Sees("Your address?")
	p.Types("me")
	p.Looks("dialog")
	p.Awaits(`document.getElementById("done").disabled`)
	// A page that has not heard of the dialog yet would send this.
	p.Awaits(`(window.sent ??= call("done", {accept: true}).then((reply) => window.refused = reply.error), window.refused?.includes("dialog"))`)
	p.Types(kb.Enter)
	p.Awaits(`!document.getElementById("done").disabled`)
	p.Sees("/login#me")

	_, p = w.open("https://" + doubles.ForumHost + "/long")
	p.Scrolls(300)
	p.Sees("#scrolled")
}

// Chromium drops pictures while earlier ones are unacknowledged, and a page that has come to rest paints no more.
func TestView_ThePagePaintsWhileTheProgramIsStalled_ItsLastPictureIsShown(t *testing.T) {
	w := newWorld(t)
	stalled, painted := make(chan struct{}), make(chan struct{})
	w.forum.Page("/fades", `<body style="background: black"><script>onload = async () => {
		await fetch("/stalled");
		for (const color of ["red", "green", "blue", "red", "green", "blue", "#fbf7ee"]) {
			document.body.style.background = color;
			await new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve, 100)));
		}
		fetch("/painted");
	}</script>`)
	w.forum.HandleFunc("/stalled", func(http.ResponseWriter, *http.Request) {
		select {
		case <-stalled:
		case <-t.Context().Done():
		}
	})
	w.forum.HandleFunc("/painted", func(http.ResponseWriter, *http.Request) { close(painted) })
	e := w.enrol("https://" + doubles.ForumHost + "/fades")
	w.ready(e.process)
	p := person.Opens(w, e.page)
	p.Awaits(`(c => c.width === c.parentNode.clientWidth)(document.querySelector("canvas"))`)

	require.NoError(t, e.Process.Signal(syscall.SIGSTOP))
	t.Cleanup(func() { _ = e.Process.Signal(syscall.SIGCONT) })
	close(stalled)
	waittest.Receive(t, painted)
	require.NoError(t, e.Process.Signal(syscall.SIGCONT))
	p.SeesSite("/fades")
}

func TestView_IsNobodysButThePages(t *testing.T) {
	w := newWorld(t)
	e := w.enrol(doubles.ForumSignIn)
	w.ready(e.process)
	for _, config := range []*tls.Config{{InsecureSkipVerify: true}, {InsecureSkipVerify: true, Certificates: []tls.Certificate{keys.Seal{2}.ViewCertificate("other")}}} {
		_, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: config}}).Get("https://" + e.viewAddr)
		assert.Error(t, err)
	}
	page, err := http.Get(e.page)
	require.NoError(t, err)
	require.NoError(t, page.Body.Close())
	assert.Equal(t, "sandbox allow-scripts; frame-ancestors 'none'", page.Header.Get("Content-Security-Policy"))
	assert.Empty(t, page.Header.Get("Access-Control-Allow-Origin"), "another site could read the key")
	for _, first := range []string{`{"key":"guessed"}`, `{"id":1,"call":"done","accept":true}`, `{`} {
		socket, _, err := websocket.DefaultDialer.Dial("ws"+strings.TrimPrefix(e.page, "http")+"socket", http.Header{"Origin": {"null"}}) //nolint:bodyclose // the socket is its body
		require.NoError(t, err)
		require.NoError(t, socket.SetReadDeadline(time.Now().Add(waittest.Patience)))
		require.NoError(t, socket.WriteMessage(websocket.TextMessage, []byte(first)))
		_, said, err := socket.ReadMessage()
		require.NoError(t, err)
		assert.Contains(t, string(said), "this page belongs to another enrolment")
		_, _, err = socket.ReadMessage()
		require.ErrorAs(t, err, new(*websocket.CloseError), "it is closed")
		require.NoError(t, socket.Close())
	}
	assert.Empty(t, e.stored)
}

func TestEnrolment_Stopped_ASessionOnItsWayIsStored_AndOtherwiseThePageSaysSo(t *testing.T) {
	w := newWorld(t)
	e, p := w.open(doubles.ForumSignIn)
	require.NoError(t, e.Process.Signal(syscall.SIGTERM))
	p.Sees("Nothing was stored")
	p.Looks("stopped")
	assert.Equal(t, "1 browser-bridge failed: it was stopped before a session was stored: enrol again", w.result(e.process))

	e, p = w.open(doubles.ForumSignIn)
	p.Presses("Done")
	p.Presses("Store anyway")
	waittest.Receive(t, e.stored)
	require.NoError(t, e.Process.Signal(syscall.SIGTERM))
	e.answers <- http.StatusConflict // as after an answer that was lost
	p.Sees("Your session is stored")
	assert.Equal(t, "0", w.result(e.process))
}

func TestEnrolment_Fails_AndSaysWhy(t *testing.T) {
	w := newWorld(t)
	assert.Contains(t, w.result(w.enrol(doubles.ForumSignIn, "-max-duration=5s").process), "1 browser-bridge failed: the time to sign in ran out")
	assert.Regexp(t, `^1 browser-bridge failed: opening the start URL failed after \d+ attempt\(s\): net::ERR_TUNNEL`,
		w.result(w.enrol("https://other.example.com/", "-max-duration=1s").process))
	assert.Contains(t, w.result(w.start("-interactive")), "-interactive needs -start-url")
	assert.Contains(t, w.result(w.enrol(doubles.ForumSignIn, "-state-token-file=/nowhere").process), "reading the grant")
	assert.Contains(t, w.result(w.start("-chromium=/nowhere")), "starting the browser")
	assert.Contains(t, w.result(w.start("-state-file="+w.write("state.json", []byte(doubles.ForumCookie)))), "has no browser session")
	w.env[1] = "SSL_CERT_FILE="
	assert.Contains(t, w.result(w.enrol(doubles.ForumSignIn, "-max-duration=1s").process), "net::ERR_CERT_AUTHORITY_INVALID")
}
