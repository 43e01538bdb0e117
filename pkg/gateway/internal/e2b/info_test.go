package e2b

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestGet_DescribesASandboxInE2BsTerms(t *testing.T) {
	info := sandboxIn(v1alpha1.StateSuspended)
	info.EndAt = after(time.Hour)
	info.Metadata = map[string]string{"user": "a"}
	info.SuspendAtEnd = true
	info.AutoResume = true
	info.CPU = ptr.To(resource.MustParse("500m"))
	info.Memory = ptr.To(resource.MustParse("512Mi"))
	info.Disk = ptr.To(resource.MustParse("2Gi"))

	response := newFixture(t, info).send("GET "+sandboxURL, "")

	assert.JSONEq(t, `{
		"sandboxID": "`+sandboxID+`", "templateID": "shell", "clientID": "omnia", "envdVersion": "`+envdVersion+`",
		"domain": "previews.example.com", "startedAt": "2026-01-02T03:04:05.000000Z", "endAt": "2026-01-02T04:04:05Z",
		"cpuCount": 1, "memoryMB": 512, "diskSizeMB": 2048, "state": "paused", "metadata": {"user": "a"},
		"lifecycle": {"onTimeout": "pause", "autoResume": true}, "pausedRetentionSeconds": null, "expiresAt": null
	}`, response.Body.String())
}

func TestDescribe_FillsInWhatTheSDKsRequire(t *testing.T) {
	info := sandboxIn(v1alpha1.StateStarting)

	got := exchange{}.describe(&info)

	assert.Equal(t, "running", got.State)
	assert.Equal(t, 9999, got.EndAt.Year())
	assert.Equal(t, "kill", got.Lifecycle.OnTimeout)
	assert.Regexp(t, `\.invalid$`, got.Domain, "without a domain, getHost would name a host of E2B's")
}

func TestList_TranslatesFilters(t *testing.T) {
	running := []v1alpha1.SandboxState{v1alpha1.StateStarting, v1alpha1.StateRunning}
	all := []v1alpha1.SandboxState{v1alpha1.StateStarting, v1alpha1.StateRunning, v1alpha1.StateSuspended}
	for query, want := range map[string]v1alpha1.SandboxSearchSpec{
		"":                                  {},
		"state=running":                     {States: running},
		"state=running,paused":              {States: all},
		"state=running&state=paused":        {States: all},
		"startedAfter=2026-01-02T03:04:05Z": {CreatedAfter: after(0)},
		"order=asc":                         {OldestFirst: true},
		"order=desc":                        {},
		"limit=5&nextToken=next":            {Limit: 5, Continue: "next"},
		// The SDKs escape keys and values, then the pairs, and then the parameter.
		"metadata=a%3Db%26c%3Dd%252526e": {Metadata: map[string]string{"a": "b", "c": "d&e"}},
	} {
		f := newFixture(t)
		assert.Equal(t, http.StatusOK, f.send("GET /v2/sandboxes?"+query, "").Code, query)
		assert.Equal(t, []v1alpha1.SandboxSearchSpec{want}, f.searches, query)
	}
}

func TestList_DefaultTemplateMeansWhatItMeansInACreate(t *testing.T) {
	f := newFixture(t)
	f.send("GET /v2/sandboxes?template=base", "")
	assert.Equal(t, []v1alpha1.SandboxSearchSpec{{Sandbox: v1alpha1.OnlySandbox}}, f.searches)

	f = newFixture(t)
	f.searchErr = statusError(422, v1alpha1.StatusReasonUnknownSandbox)
	f.send("GET /v2/sandboxes?template=base", "")
	assert.Equal(t, []v1alpha1.SandboxSearchSpec{{Sandbox: v1alpha1.OnlySandbox}, {Sandbox: "base"}}, f.searches)
}

func TestList_InvalidFilterIsRefusedAndNotIgnored(t *testing.T) {
	for _, query := range []string{
		"owner=me", "state=stopped", "state=running,stopped", "startedAfter=yesterday", "order=up", "limit=many",
		"metadata=a%3D%25zz", "metadata=a%3D%2525zz", "metadata=a=100%", "metadata=a=1;b=2", "state=%",
		"metadata=a%3D1&metadata=b%3D2", "metadata=a%3D1%26a%3D2", "template=a&template=b",
	} {
		f := newFixture(t, sandboxIn(v1alpha1.StateRunning))
		assertRefused(t, f.send("GET /v2/sandboxes?"+query, ""), http.StatusBadRequest, "")
		assert.Empty(t, f.searches, query)
	}
}

func TestList_IsAnArrayWithTheNextTokenInAHeader(t *testing.T) {
	empty := newFixture(t).send("GET /v2/sandboxes", "")
	assert.JSONEq(t, "[]", empty.Body.String())
	assert.NotContains(t, empty.Header(), "X-Next-Token")

	f := newFixture(t, sandboxIn(v1alpha1.StateRunning))
	f.found.Continue = "next"
	page := f.send("GET /v2/sandboxes", "")
	assert.Contains(t, page.Body.String(), `[{"sandboxID":"`+sandboxID)
	assert.Equal(t, "next", page.Header().Get("X-Next-Token"))
}
