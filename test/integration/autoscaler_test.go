package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	apiregistrationv1 "k8s.io/kube-aggregator/pkg/apis/apiregistration/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	metricsGroup, metricsVersion = "external.metrics.k8s.io", "v1beta1"
	conversations                = "conversations"
)

// serveMetric registers an API of external metrics with the aggregator, as KEDA does. Its only metric has the value that the caller sets.
func (s *small) serveMetric() *atomic.Int64 {
	s.t.Helper()
	value := &atomic.Int64{}
	listener, err := net.Listen("tcp", net.JoinHostPort(s.Info.NodeIP, "0"))
	require.NoError(s.t, err)
	api := &httptest.Server{Listener: listener, Config: &http.Server{ReadHeaderTimeout: time.Minute, Handler: metricsAPI(value)}}
	api.StartTLS()
	s.t.Cleanup(api.Close)
	port := int32(listener.Addr().(*net.TCPAddr).Port)

	meta := metav1.ObjectMeta{Name: "metrics", Namespace: s.namespace, Labels: map[string]string{discoveryv1.LabelServiceName: "metrics"}}
	s.Create(s.t, &corev1.Service{ObjectMeta: meta, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Name: "https", Port: 443}}}}, &discoveryv1.EndpointSlice{
		ObjectMeta: meta, AddressType: discoveryv1.AddressTypeIPv4, Ports: []discoveryv1.EndpointPort{{Name: ptr.To("https"), Port: &port}},
		Endpoints: []discoveryv1.Endpoint{{Addresses: []string{s.Info.NodeIP}}},
	})
	services, name := s.Aggregator.ApiregistrationV1().APIServices(), metricsVersion+"."+metricsGroup
	_, err = services.Create(s.t.Context(), &apiregistrationv1.APIService{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: apiregistrationv1.APIServiceSpec{
		Group: metricsGroup, Version: metricsVersion, GroupPriorityMinimum: 100, VersionPriority: 100, InsecureSkipTLSVerify: true,
		Service: &apiregistrationv1.ServiceReference{Namespace: s.namespace, Name: meta.Name},
	}}, metav1.CreateOptions{})
	require.NoError(s.t, err)
	s.t.Cleanup(func() { assert.NoError(s.t, services.Delete(context.Background(), name, metav1.DeleteOptions{})) })
	return value
}

func metricsAPI(value *atomic.Int64) http.HandlerFunc {
	version := metricsGroup + "/" + metricsVersion
	return func(w http.ResponseWriter, r *http.Request) {
		answer := map[string]any{"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": version, "resources": []any{}}
		if strings.HasSuffix(r.URL.Path, "/"+conversations) {
			item := map[string]any{"metricName": conversations, "timestamp": time.Now().UTC().Format(time.RFC3339), "value": fmt.Sprint(value.Load())}
			answer = map[string]any{"kind": "ExternalMetricValueList", "apiVersion": version, "metadata": map[string]any{}, "items": []any{item}}
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(answer) // a client that has gone needs no answer
	}
}

func TestPool_IsScaledByAHorizontalPodAutoscaler(t *testing.T) {
	s := newSmall(t, onFakeNodes, func(r *framework.RuntimeWrapper) { r.MaxConcurrent(20) })
	s.makePool(1)
	s.serveMetric().Store(4)
	s.Create(t, &autoscalingv2.HorizontalPodAutoscaler{
		ObjectMeta: metav1.ObjectMeta{Name: "shell", Namespace: s.namespace},
		Spec: autoscalingv2.HorizontalPodAutoscalerSpec{
			ScaleTargetRef: autoscalingv2.CrossVersionObjectReference{APIVersion: v1alpha1.SchemeGroupVersion.String(), Kind: v1alpha1.SandboxPoolKind, Name: "shell"},
			MaxReplicas:    9,
			Metrics: []autoscalingv2.MetricSpec{{Type: autoscalingv2.ExternalMetricSourceType, External: &autoscalingv2.ExternalMetricSource{
				Metric: autoscalingv2.MetricIdentifier{Name: conversations},
				Target: autoscalingv2.MetricTarget{Type: autoscalingv2.AverageValueMetricType, AverageValue: ptr.To(resource.MustParse("1"))},
			}}},
		},
	})
	s.full(4)
}
