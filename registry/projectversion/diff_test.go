package projectversion

import (
	"context"
	"io"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/request"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/recordstore"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/recordstore/recordtest"
)

var previewWithDiff = asked{PromotionOptions: sandbox.PromotionOptions{Preview: true}, Diff: true}

type failure struct{ err error }

func (*failure) Object(int, runtime.Object) {}

func (f *failure) Error(err error) { f.err = err }

func mayCreate(subresource string) authorizer.Authorizer {
	return authorizer.AuthorizerFunc(func(_ context.Context,
		a authorizer.Attributes) (authorizer.Decision, string, error) {
		if a.GetVerb() == "create" && a.GetSubresource() == subresource {
			return authorizer.DecisionAllow, "", nil
		}
		return authorizer.DecisionNoOpinion, "", nil
	})
}

type fakePod struct {
	podConn
	io.Reader
}

func (p *fakePod) Read(into []byte) (int, error) { return p.Reader.Read(into) }

func (*fakePod) Close() error { return nil }

// diff calls the subresource for somebody who may create only that subresource. Time passes only if the pod offers no
// diff.
func (r *replica) diff(ctx context.Context, version, may string, offered bool) (string, error) {
	r.versions.Authorizer = mayCreate(may)
	served, _ := r.versions.Relays(nil, nil)
	served.dial = func(context.Context, *sandbox.ProjectVersion) (podConn, error) {
		if !offered {
			return nil, errNoOfferYet
		}
		return &fakePod{Reader: strings.NewReader("the diff")}, nil
	}
	refused, answer := &failure{}, httptest.NewRecorder()
	handler, err := served.Connect(ctx, version, nil, refused)
	if err != nil {
		return "", err
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		handler.ServeHTTP(answer, nil)
	}()
	require.Eventually(r.t, func() bool {
		select {
		case <-done:
			return true
		default:
			if !offered {
				r.clock.Step(5 * time.Second)
			}
			return false
		}
	}, patience, time.Millisecond)
	return answer.Body.String(), refused.err
}

func (r *replica) runs(version *sandbox.ProjectVersion) string {
	require.NoError(r.t, recordtest.Change(recordstore.ByServer(r.admin(), r.versions.REST), r.versions.REST,
		version.Name, func(v *sandbox.ProjectVersion) {
			v.Status.Phase = sandbox.PromotionRunning
		}))
	return version.Name
}

func TestDiff_OnlyForWhoRequestedIt_WhileTheyStillMay(t *testing.T) {
	r := alone(t)
	ofSync := r.runs(r.starts(r.sync(), "x", previewWithDiff))
	promoted := r.ends(r.starts(r.sync(), "x", asked{}).Name, sandbox.PromotionCompleted, 1)
	ofUndo := r.runs(r.starts(r.versions.Undo(), promoted, previewWithDiff))

	for version, right := range map[string]string{ofSync: "sync", ofUndo: "undo"} {
		text, err := r.diff(r.admin(), version, right, true)
		require.NoError(t, err)
		assert.Equal(t, "the diff", text)

		_, err = r.diff(r.admin(), version, "retry", true)
		assert.True(t, apierrors.IsForbidden(err), err)
		require.ErrorContains(t, err, "/"+right)

		_, err = r.diff(request.WithUser(r.admin(), &user.DefaultInfo{Name: "another"}), version, right, true)
		assert.True(t, apierrors.IsForbidden(err), err)
	}
}

func TestDiff_IsNotThere_SaysWhetherToAskAgain(t *testing.T) {
	r := alone(t)
	version := r.starts(r.sync(), "x", previewWithDiff)
	_, err := r.diff(r.admin(), version.Name, "sync", false)
	assert.True(t, apierrors.IsTooManyRequests(err), "it waits in line: %v", err)

	_, err = r.diff(r.admin(), r.runs(version), "sync", false)
	assert.True(t, apierrors.IsTooManyRequests(err), "its pod offers nothing: %v", err)

	_, err = r.diff(r.admin(), r.ends(version.Name, sandbox.PromotionCompleted, 1), "sync", false)
	assert.True(t, apierrors.IsResourceExpired(err), err)

	_, err = r.diff(r.admin(), r.starts(r.sync(), "x", preview).Name, "sync", false)
	require.ErrorContains(t, err, "has no diff")

	_, err = call(r.admin(), r.sync(), "x", asked{Diff: true}, 0)
	require.ErrorContains(t, err, "spec.diff: Forbidden")
}
