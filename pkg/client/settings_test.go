package client

import (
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
