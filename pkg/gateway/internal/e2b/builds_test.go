package e2b

import (
	"context"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

const (
	buildURL = "/templates/app/builds/" + claimUID
	hash     = sandboxID + sandboxID
)

// builds is the part of the fixture that records the calls about builds.
type builds struct {
	// A test sets this.
	progress v1alpha1.BuildInfo

	starts []v1alpha1.BuildStartSpec
}

func (b *builds) StartBuild(_ context.Context, id string, spec v1alpha1.BuildStartSpec,
	_ metav1.CreateOptions) (v1alpha1.BuildInfo, error) {
	b.starts = append(b.starts, spec)
	return v1alpha1.BuildInfo{ID: id}, nil
}

func (b *builds) AwaitBuild(ctx context.Context, spec v1alpha1.BuildStartSpec) (v1alpha1.BuildInfo, error) {
	return b.StartBuild(ctx, claimUID, spec, metav1.CreateOptions{})
}

func (b *builds) BuildProgress(context.Context, string, int32) (v1alpha1.BuildInfo, error) {
	return b.progress, nil
}

func (*builds) FindUpload(context.Context, string) (sandboxclient.Upload, error) {
	return sandboxclient.Upload{Token: "token"}, nil
}

func TestRequestBuild_GivesEachTagASnapshot(t *testing.T) {
	for body, want := range map[string][]string{
		`{"name": "app"}`:                               {"app"},
		`{"alias": "a__b"}`:                             {"a__b"},
		`{"name": "app", "tags": ["v1"]}`:               {"app:v1"},
		`{"name": "app:v1", "tags": ["default", "v1"]}`: {"app:v1", "app"},
	} {
		f := newFixture(t)
		require.Equal(t, http.StatusAccepted, f.send("POST /v3/templates", body).Code, body)
		assert.Equal(t, []v1alpha1.BuildStartSpec{{Names: want, Keep: true}}, f.starts)
	}
	for _, body := range []string{`{}`, `{"name": "team/app"}`, `{"name": "app", "tags": ["a:b"]}`} {
		assertRefused(t, newFixture(t).send("POST /v3/templates", body), http.StatusBadRequest, "is not valid")
	}
}

func TestStartBuild_TranslatesTheSteps_AndDropsTheDefaultImageAndReadyCommand(t *testing.T) {
	f := newFixture(t)

	response := f.send("POST /v2"+buildURL, `{"fromImage": "e2bdev/base", "startCmd": "serve", "readyCmd": "sleep 20", "steps": [
		{"type": "RUN", "args": ["id", "root"]}, {"type": "ENV", "args": ["A", "\"$B\""], "force": true},
		{"type": "COPY", "args": ["s$c/**/*.py", "/to", "", "0644"], "filesHash": "`+hash+`"}]}`)

	require.Equal(t, http.StatusAccepted, response.Code, response.Body)
	assert.Equal(t, &v1alpha1.BuildRecipe{
		E2B: true, SkipCache: true, Start: []string{"/bin/bash", "-c", "serve"},
		Steps: []v1alpha1.BuildStep{
			{Instruction: "RUN", Args: []string{"/bin/bash", "-c", "id"}, User: `"root"`, Title: "RUN id"},
			{Instruction: "ARG", Args: []string{`"A"`, `"\"$B\""`}, Title: `ENV A "$B"`},
			{Instruction: "COPY", Args: []string{`"./s\$c/"`, `"/to"`}, Mode: `"0644"`, Files: hash, Title: "COPY s$c/**/*.py /to"},
		},
	}, f.starts[0].Recipe)
}

func TestStartBuild_RefusesWhatItCannotHonour(t *testing.T) {
	for body, want := range map[string]string{
		`{"steps": [{"type": "RUN"}]}`:                      "step 1",
		`{"steps": [{"type": "COPY", "args": ["a", "b"]}]}`: "step 1",
		`{"steps": [{"type": "MOUNT", "args": ["a"]}]}`:     "step 1",
		`{"fromImageRegistry": {"password": "a"}}`:          "imagePullSecrets",
	} {
		f := newFixture(t)
		assertRefused(t, f.send("POST /v2"+buildURL, body), http.StatusBadRequest, want)
		assert.Empty(t, f.starts)
	}
}

func TestFindUpload_ReturnsAURLOfTheGatewayAsTheCallerReachesIt(t *testing.T) {
	response := newFixture(t).send("GET /templates/app/files/"+hash, "", "X-Forwarded-Proto", "https")
	assert.Equal(t, http.StatusCreated, response.Code)
	assert.JSONEq(t, `{"present": false, "url": "https://example.com/api/upload?token=token"}`, response.Body.String())
}

func TestBuildStatus_HasAnEntryForEachLineFromTheOffsetOn(t *testing.T) {
	f := newFixture(t)
	f.progress = v1alpha1.BuildInfo{
		ID: claimUID, Phase: v1alpha1.SnapshotFailed, Message: "why", FailedStep: 2,
		Log: v1alpha1.BuildLog{Offset: 8, Lines: []string{"kept"}},
	}

	assert.JSONEq(t, `{"templateID": "app", "buildID": "`+claimUID+`", "status": "error", "logs": [],
		"reason": {"message": "why", "step": "2"}, "logEntries": [
			{"timestamp": "2026-01-02T03:04:05Z", "level": "debug", "message": ""},
			{"timestamp": "2026-01-02T03:04:05Z", "level": "info", "message": "kept"}]}`,
		f.send("GET "+buildURL+"/status?logsOffset=7", "").Body.String())
}
