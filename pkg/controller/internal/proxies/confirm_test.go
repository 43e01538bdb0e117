package proxies

import (
	"errors"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

// replicas has the status with which each URL is answered.
type replicas map[string]int

func (r replicas) RoundTrip(request *http.Request) (*http.Response, error) {
	if status := r[request.URL.String()]; status != 0 {
		return &http.Response{StatusCode: status, Body: http.NoBody}, nil
	}
	return nil, errors.New("connection refused")
}

func TestConfirmHosts_NeedsTheAnswerOfEachReplicaThatMayRun(t *testing.T) {
	answers, network := replicas{}, toReplicas.Transport
	toReplicas.Transport = answers
	t.Cleanup(func() { toReplicas.Transport = network })
	w := newWorld(t)
	w.box.Spec.ClaimRef.UID = "uid"
	w.box.Status.PodIPs = []string{"10.1.0.1"}
	w.box.Status.Hosts = &v1alpha1.HostsStatus{Generation: 2}
	w.Create(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: setuptest.Namespace, Name: "replica", Labels: map[string]string{v1alpha1.LabelSandboxUID: w.name},
	}})
	confirm := func() error { return w.r.ConfirmHosts(t.Context(), w.box) }
	change := func(change func(*corev1.Pod)) { setuptest.Update(w.World, "replica", &corev1.Pod{}, change) }

	require.NoError(t, confirm(), "it is not scheduled, and will read the store")
	change(func(pod *corev1.Pod) { pod.Spec.NodeName = "node" })
	require.ErrorContains(t, confirm(), "still starting")
	change(func(pod *corev1.Pod) { pod.Status.PodIP = "10.1.0.9" })
	assert.Regexp(t, "^pod replica .* does not answer", confirm(), "it is not ready, or of an earlier release")

	const url = "http://10.1.0.9:3130?address=10.1.0.1&list=uid%2F2"
	answers[url] = http.StatusOK
	require.ErrorContains(t, confirm(), "status 200")
	answers[url] = http.StatusNoContent
	require.NoError(t, confirm())
	clear(answers)
	change(func(pod *corev1.Pod) { pod.Status.Phase = corev1.PodSucceeded })
	require.NoError(t, confirm())
}
