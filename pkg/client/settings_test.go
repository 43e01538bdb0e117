package client

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/fake"
)

func (r reply) confirming(settings *v1alpha1.SandboxSettings) reply {
	r.status.Settings = settings
	return r
}

// recordReleases answers each release with err.
func recordReleases(set *fake.Clientset, err error) *[]v1alpha1.SandboxReleaseSpec {
	var released []v1alpha1.SandboxReleaseSpec
	set.PrependReactor("create", "sandboxclaims", func(action clienttesting.Action) (bool, runtime.Object, error) {
		body, isRelease := action.(clienttesting.CreateAction).GetObject().(*v1alpha1.SandboxRelease)
		if isRelease {
			released = append(released, body.Spec)
		}
		return isRelease, body, err
	})
	return &released
}

func TestAcquire_FailsAtTheFirstAnswerThatLacksASetting(t *testing.T) {
	image := &v1alpha1.SandboxSettings{Image: "example.com/a"}
	another := bound
	another.status.ClaimUID = "another"
	for name, tt := range map[string]struct {
		replies  []reply
		releases bool
	}{
		"while it waits":                    {[]reply{waiting}, true},
		"only when it is Bound":             {[]reply{waiting.confirming(image), bound}, true},
		"with another value":                {[]reply{waiting.confirming(&v1alpha1.SandboxSettings{Image: "b"})}, true},
		"the claim existed":                 {[]reply{bound}, false},
		"somebody else replaced this claim": {[]reply{waiting.confirming(image), another}, false},
	} {
		t.Run(name, func(t *testing.T) {
			set := fake.NewSimpleClientset()
			released := recordReleases(set, nil)
			c, _, asked := servingWith(t, set, tt.replies...)
			withImage := spec
			withImage.Settings = image

			_, err := c.Acquire(t.Context(), withImage)

			assert.Equal(t, &UnconfirmedError{Claim: "a", Setting: "image"}, err)
			assert.Len(t, tt.replies, *asked)
			if tt.releases {
				assert.Equal(t, []v1alpha1.SandboxReleaseSpec{{UID: "u", Now: true}}, *released)
			} else {
				assert.Empty(t, *released)
			}
		})
	}
}

func TestAcquire_NoNetworkNeedsNoConfirmation_OnlyWithRequireNoEgress(t *testing.T) {
	set := fake.NewSimpleClientset()
	recordReleases(set, errors.New("connection refused"))
	c, _, _ := servingWith(t, set, waiting, bound)
	offline := spec
	offline.Settings = &v1alpha1.SandboxSettings{NoNetwork: true}
	_, err := c.Acquire(t.Context(), offline)
	assert.Regexp(t, "settings.noNetwork.*releasing the sandbox failed: connection refused", err)

	offline.Settings.RequireNoEgress = true
	_, err = c.Acquire(t.Context(), offline)
	assert.NoError(t, err)
}

func TestAcquire_WithKeepWaiting_WaitsAnHourWithoutLosingItsPosition(t *testing.T) {
	full := reply{err: apierrors.NewTooManyRequests("full", 1)}
	restarting := reply{err: apierrors.NewServiceUnavailable("restarting")}
	var replies []reply
	for range 15 {
		replies = slices.Concat(replies, slices.Repeat([]reply{full, restarting}, 5), slices.Repeat([]reply{waiting}, 10))
	}
	set := fake.NewSimpleClientset()
	c, clk, _ := servingWith(t, set, append(replies, bound)...)
	c.Deadline = 2 * time.Hour
	began := clk.Now()
	last := began
	set.PrependReactor("create", "sandboxclaims", func(action clienttesting.Action) (bool, runtime.Object, error) {
		assert.True(t, action.(clienttesting.CreateAction).GetObject().(*v1alpha1.SandboxAcquire).Spec.KeepWaiting)
		assert.Less(t, clk.Since(last), time.Minute)
		last = clk.Now()
		return false, nil, nil
	})
	patient := spec
	patient.KeepWaiting = true

	_, err := c.Acquire(t.Context(), patient)

	require.NoError(t, err)
	assert.Greater(t, clk.Since(began), time.Hour, "on the fake clock")
}
