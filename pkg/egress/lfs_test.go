package egress

import (
	"compress/gzip"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

const batchPath = "/team/repo.git/info/lfs/objects/batch"

// lfsServer answers a batch request with one download, whose Authorization is the request's own unless it is given.
func lfsServer(href, authorization string) http.HandlerFunc {
	return func(out http.ResponseWriter, r *http.Request) {
		if authorization == "" {
			authorization = r.Header.Get("Authorization")
		}
		out.Header().Set("Content-Type", "application/vnd.git-lfs+json")
		fmt.Fprintf(out, `{"objects":[{"oid":"1","size":9007199254740993,"actions":{"download":{"href":%q,"header":{"Authorization":%q,"Accept":"a"}}}}]}`,
			href, authorization)
	}
}

func (w *world) batch(path string) string {
	return said(w.client().Post("https://"+api+path, "application/vnd.git-lfs+json", strings.NewReader("{}")))
}

func TestLFSBatch_HasNoCredential_AndItsTransfersStay(t *testing.T) {
	const href = "https://" + api + "/objects/1?a=1&b=2"
	for server, authorization := range map[string]string{"Gitea": "", "GitLab": "Basic its-own-token"} {
		for _, path := range []string{batchPath, "/team/repo.git/info/lfs/objects/%62atch/", "/spelled/in/another/way"} {
			inWorld(t, func(w *world) {
				w.host = lfsServer(href, authorization)
				assert.JSONEq(w, `{"objects":[{"oid":"1","size":9007199254740993,"actions":{"download":{"href":"`+href+`","header":{"Accept":"a"}}}}]}`,
					strings.TrimPrefix(w.batch(path), "200 "), "%s %s", server, path)
				assert.Contains(w, w.batch(path), "9007199254740993")
			})
		}
	}
}

func TestLFSBatch_ATransferNeedsACredentialAtAnotherHost_TheObjectSaysSo(t *testing.T) {
	inWorld(t, func(w *world) {
		w.host = lfsServer("https://storage.example.org/1", "")
		answer := w.batch(batchPath)
		assert.Regexp(w, `"error":{"code":403,"message":".*the Connection has none for \\"storage.example.org`, answer)
		assert.NotContains(w, answer, "s3cret")
	})
}

func TestLFSBatch_ATransferIsSignedForS3_KeepsItsSignature(t *testing.T) {
	inWorld(t, func(w *world) {
		w.host = lfsServer("https://bucket.example.org/1", "AWS4-HMAC-SHA256 Signature=1")
		assert.Contains(w, w.batch(batchPath), `"Authorization":"AWS4-HMAC-SHA256 Signature=1"`)
	})
}

func TestLFSBatch_TheCredentialIsElsewhereOrHidden_ItDoesNotArrive(t *testing.T) {
	sends := func(body string) http.HandlerFunc {
		return func(out http.ResponseWriter, _ *http.Request) { fmt.Fprint(out, body) }
	}
	for want, host := range map[string]http.HandlerFunc{
		`200 {"message":"[credential]"}`: sends(`{"message":"` + strings.ReplaceAll(secret, "/", `\/`) + `"}`),
		"is not valid JSON":              sends(secret),
		"has more than 1 MiB":            sends(`{"a":"` + secret + strings.Repeat(" ", maxBatchResponse) + `"}`),
		"is compressed": func(out http.ResponseWriter, r *http.Request) {
			assert.Empty(t, r.Header.Get("Accept-Encoding"))
			out.Header().Set("Content-Encoding", "gzip")
			compressed := gzip.NewWriter(out)
			fmt.Fprint(compressed, secret)
			assert.NoError(t, compressed.Close())
		},
	} {
		inWorld(t, func(w *world) {
			w.host = host
			answer := w.batch(batchPath)
			assert.Contains(w, answer, want)
			assert.NotContains(w, answer, "s3cret")
		})
	}
}
