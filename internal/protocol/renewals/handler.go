package renewals

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// atOnce is how many renewals of a batch are served concurrently. Some wait for a review or a write.
const atOnce = 16

var acquirePath = "/apis/" + v1alpha1.SchemeGroupVersion.String() + "/namespaces/*/sandboxclaims/-/acquire"

// Split has next serve each renewal of a batch as a request of its own. Only the gateway may send one, because
// kube-apiserver's limits count a batch as one request. Anybody else's goes to next, which does not know its media type.
func Split(next http.Handler, byGateway func(*http.Request) bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !IsBatch(r) || !byGateway(r) {
			next.ServeHTTP(w, r)
			return
		}
		var batch []request
		if err := json.NewDecoder(io.LimitReader(r.Body, maxBytes)).Decode(&batch); err != nil || len(batch) > maxBatch {
			http.Error(w, fmt.Sprintf("send a JSON array of at most %d renewals", maxBatch), http.StatusBadRequest)
			return
		}
		answers := make([]response, len(batch))
		var serving errgroup.Group
		serving.SetLimit(atOnce)
		for i, one := range batch {
			serving.Go(func() error {
				answers[i] = serve(next, one.within(r))
				return nil
			})
		}
		_ = serving.Wait()
		w.Header().Set("Content-Type", mediaType)
		_ = json.NewEncoder(w).Encode(answers) // the gateway repeats what it gets no answer to
	})
}

// IsBatch reports whether a request has the path and the media type of a batch.
func IsBatch(r *http.Request) bool {
	if r.Method != http.MethodPost || r.Header.Get("Content-Type") != mediaType {
		return false
	}
	matches, _ := path.Match(acquirePath, r.URL.Path) // the pattern is valid
	return matches
}

// within returns the request that the gateway would have sent in place of the batch.
func (one request) within(batch *http.Request) *http.Request {
	r := batch.Clone(batch.Context())
	r.Body = io.NopCloser(strings.NewReader(one.Body))
	r.ContentLength = int64(len(one.Body))
	r.Header.Set(v1alpha1.CallerTokenHeader, one.Token)
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Accept", "application/json")
	for _, name := range []string{"Accept-Encoding", "Audit-Id", "Content-Length"} {
		r.Header.Del(name)
	}
	return r
}

func serve(next http.Handler, r *http.Request) (answer response) {
	defer func() {
		if recover() != nil { // The generic server has logged it, and counts on net/http to recover.
			answer = response{Code: http.StatusInternalServerError}
		}
	}()
	w := &recorder{header: http.Header{}, code: http.StatusOK}
	next.ServeHTTP(w, r)
	return response{Code: w.code, Body: w.String()}
}

type recorder struct {
	strings.Builder
	header http.Header
	code   int
}

func (r *recorder) Header() http.Header  { return r.header }
func (r *recorder) WriteHeader(code int) { r.code = code }
