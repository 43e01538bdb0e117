package handlerchain

import (
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/endpoints/request"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// claimsPath is the path of the claims of a namespace.
var claimsPath = "/apis/" + v1alpha1.SchemeGroupVersion.String() + "/namespaces/agents/sandboxclaims"

// infoOf is what the server reads from a request's method and path.
func infoOf(t *testing.T, r *http.Request) *request.RequestInfo {
	t.Helper()
	resolver := request.RequestInfoFactory{APIPrefixes: sets.NewString("apis"), GrouplessAPIPrefixes: sets.NewString()}
	info, err := resolver.NewRequestInfo(r)
	require.NoError(t, err)
	return info
}

func TestIsLongRunning_OnlyRequestsThatWait(t *testing.T) {
	versionsPath := path.Join(claimsPath, "../projectversions")
	for target, want := range map[string]bool{
		"POST " + claimsPath + "/-/acquire":            true,
		"POST " + claimsPath + "/a/sync":               true,
		"POST " + versionsPath + "/a/undo":             true,
		"POST " + versionsPath + "/a/retry":            true,
		"GET " + versionsPath + "/a/diff":              true,
		"GET " + versionsPath + "/a/undo":              false,
		"POST " + versionsPath:                         false,
		"GET " + claimsPath + "?watch=true":            true,
		"GET " + claimsPath + "/a/acquire":             false,
		"PUT " + claimsPath + "/a/acquire":             false,
		"DELETE " + claimsPath + "/a/acquire":          false,
		"POST " + claimsPath + "/a/touch":              false,
		"POST /apis/other/v1/namespaces/a/b/c/acquire": false,
		"POST " + claimsPath:                           false,
	} {
		method, path, _ := strings.Cut(target, " ")
		r := httptest.NewRequest(method, path, nil)
		assert.Equal(t, want, IsLongRunning(r, infoOf(t, r)), target)
	}
}

// asked sends a request through limitCallers, and returns the answer and the body that the next handler read.
func asked(t *testing.T, handler func(http.Handler) http.Handler, r *http.Request) (*httptest.ResponseRecorder, string) {
	t.Helper()
	var got string
	answer := httptest.NewRecorder()
	ctx := request.WithRequestInfo(request.WithUser(r.Context(), &user.DefaultInfo{Name: "somebody"}), infoOf(t, r))
	handler(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		read, err := io.ReadAll(r.Body)
		assert.NoError(t, err)
		got = string(read)
	})).ServeHTTP(answer, r.WithContext(ctx))
	return answer, got
}

func TestLimitCallers_Bodies(t *testing.T) {
	small, large := strings.Repeat("a", maxTenantBody), strings.Repeat("a", maxTenantBody+1)
	for name, tt := range map[string]struct {
		path, body string
		code       int
	}{
		"an action's body of 64 KiB: served": {"/-/acquire", small, http.StatusOK},
		"an acquire's larger body: refused":  {"/-/acquire", large, http.StatusRequestEntityTooLarge},
		"a touch's larger body: refused":     {"/a/touch", large, http.StatusRequestEntityTooLarge},
		"an undo's larger body: refused":     {"/../projectversions/a/undo", large, http.StatusRequestEntityTooLarge},
		"a larger claim: refused":            {"", large, http.StatusRequestEntityTooLarge},
		"a larger pool: refused":             {"/../sandboxpools", large, http.StatusRequestEntityTooLarge},
		"a body for a sandbox may be larger": {"/a/proxy/mcp", large, http.StatusOK},
		"a class may be larger: served":      {"/../sandboxclasses", large, http.StatusOK},
	} {
		t.Run(name, func(t *testing.T) {
			// A reader of unknown length is sent in chunks.
			r := httptest.NewRequest(http.MethodPost, path.Clean(claimsPath+tt.path), io.MultiReader(strings.NewReader(tt.body)))
			answer, got := asked(t, limitCallers, r)
			assert.Equal(t, tt.code, answer.Code)
			if tt.code == http.StatusOK {
				assert.Equal(t, tt.body, got)
			} else {
				assert.Empty(t, got)
				assert.Contains(t, answer.Body.String(), "remove unneeded metadata")
			}
		})
	}
}

func TestLimitCallers_Watches(t *testing.T) {
	watch := func() *http.Request { return httptest.NewRequest(http.MethodGet, claimsPath+"?watch=true", nil) }
	open, refused := 0, (*httptest.ResponseRecorder)(nil)
	// Each watch is open while the next one begins.
	var next func(http.Handler) http.Handler
	limited := http.Handler(nil)
	next = func(end http.Handler) http.Handler {
		if limited == nil {
			limited = limitCallers(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				open++
				if answer, _ := asked(t, next, watch()); answer.Code != http.StatusOK {
					refused = answer
				}
				end.ServeHTTP(w, r)
			}))
		}
		return limited
	}
	asked(t, next, watch())
	assert.Equal(t, maxWatches/2, open)
	require.NotNil(t, refused)
	assert.Equal(t, http.StatusTooManyRequests, refused.Code)
	assert.Contains(t, refused.Body.String(), "too many open watches")
}

func TestLimitURLs(t *testing.T) {
	for target, code := range map[string]int{
		claimsPath + "?labelSelector=" + strings.Repeat("a", 1000): http.StatusOK,
		claimsPath + "?labelSelector=" + strings.Repeat("a", 5000): http.StatusRequestURITooLong,
		claimsPath + "/" + strings.Repeat("a", 2000):               http.StatusRequestURITooLong,
	} {
		answer, _ := asked(t, limitURLs, httptest.NewRequest(http.MethodGet, target, nil))
		assert.Equal(t, code, answer.Code, target[:100])
	}
}
