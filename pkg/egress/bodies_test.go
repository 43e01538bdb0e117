package egress

import (
	"bufio"
	"compress/gzip"
	"compress/zlib"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

func stars(text string) string { return strings.Repeat("*", len(text)) }

type encoder interface {
	io.WriteCloser
	Flush() error
}

type unencoded struct{ io.Writer }

func (unencoded) Close() error { return nil }
func (unencoded) Flush() error { return nil }

// sends is a host that sends one part each second.
func sends(mediaType, coding string, parts ...string) http.HandlerFunc {
	return func(out http.ResponseWriter, _ *http.Request) {
		out.Header().Set("Content-Type", mediaType)
		out.Header().Set("Content-Encoding", coding)
		var to encoder = unencoded{out}
		switch coding {
		case "gzip":
			to = gzip.NewWriter(out)
		case "deflate":
			to = zlib.NewWriter(out)
		}
		for _, part := range parts {
			fmt.Fprint(to, part)
			_ = to.Flush()
			_ = http.NewResponseController(out).Flush()
			time.Sleep(time.Second)
		}
		_ = to.Close()
	}
}

// open returns the decoded body of a response.
func (w *world) open() io.Reader {
	response, err := w.client().Get("https://" + api) //nolint:bodyclose // the test reads it to its end
	require.NoError(w, err)
	if response.Header.Get("Content-Encoding") != "deflate" { // net/http decodes gzip
		return response.Body
	}
	decoded, err := zlib.NewReader(response.Body)
	require.NoError(w, err)
	return decoded
}

func TestBody_ThatEchoesTheCredential_IsMasked_AndItsLinesAreNotDelayed(t *testing.T) {
	for _, coding := range []string{"identity", "gzip", "deflate"} {
		t.Run(coding, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.host = sends("text/event-stream", coding, "first\n", "Bearer "+secret[:5], secret[5:]+"\n", secret)
				began := time.Now()
				lines := bufio.NewReader(w.open())
				var got []string
				for err := error(nil); err == nil; {
					var line string
					line, err = lines.ReadString('\n')
					got = append(got, fmt.Sprint(time.Since(began), " ", line))
				}
				assert.Equal(w, []string{"0s first\n", "2s Bearer " + stars(secret) + "\n", "4s " + stars(secret)}, got)
			})
		})
	}
}

func TestBody_WithAnEscapedOrEncodedCredential_IsMasked(t *testing.T) {
	for _, form := range []string{url.QueryEscape(secret), `s3cret\/+token`, "bWU6czNjcmV0Lyt0b2tlbg"} {
		inWorld(t, func(w *world) {
			w.allow(func(s *rules.Set) { s.Connections[0].Credentials[0].Username = "me" })
			w.host = func(out http.ResponseWriter, _ *http.Request) {
				http.Error(out, "bad key "+form, http.StatusUnauthorized)
			}
			assert.Equal(w, "401 bad key "+stars(form)+"\n", w.get("https://"+api))
		})
	}
}

func TestBody_ThatIsNoText_StaysAsItIs(t *testing.T) {
	inWorld(t, func(w *world) {
		w.host = sends("application/octet-stream", "br", secret)
		assert.Equal(w, "200 "+secret, w.get("https://"+api))
	})
}

func TestBody_InACodingThatWasNotAskedFor_IsRefused(t *testing.T) {
	inWorld(t, func(w *world) {
		var accepted string
		w.host = func(out http.ResponseWriter, r *http.Request) {
			accepted = r.Header.Get("Accept-Encoding")
			sends("application/json", "br", secret)(out, r)
		}
		response := rest(w.send(api, rawGet(api, "Accept-Encoding: br, gzip\r\n")))
		assert.Equal(w, "gzip", accepted)
		assert.Regexp(w, `(?s)^HTTP/1.1 502.*cannot be checked for credentials: it is compressed with "br"`, response)
		assert.NotContains(w, response, secret)
	})
}
