package main

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	namespace   = "agents-demo"
	runtimeName = "demo-agent"
	facade      = runtimeName + "-facade"

	demoLabel = "sandbox.omnia/demo"
)

// pod runs the agent's image once. It has the labels of the runtime's pods if it runs as the runtime.
func pod(name, serviceAccount string, args ...string) *corev1.Pod {
	labels := map[string]string{}
	if serviceAccount == facade {
		labels = framework.AgentLabels(runtimeName)
	}
	labels[demoLabel] = "true"
	return framework.AgentPod(namespace, name, serviceAccount, labels, args...)
}

// clearPods removes the demo's pods without waiting for containers that may not listen.
func clearPods(ctx context.Context, c *framework.Cluster) error {
	err := c.Kube.CoreV1().Pods(namespace).DeleteCollection(ctx, metav1.DeleteOptions{GracePeriodSeconds: ptr.To[int64](0)},
		metav1.ListOptions{LabelSelector: demoLabel})
	if err != nil {
		return fmt.Errorf("removing the demo's pods: %w", err)
	}
	return nil
}

// acquirePod acquires a sandbox, and gives its claim's name and its pod.
func acquirePod(ctx context.Context, c *framework.Cluster, asked v1alpha1.SandboxAcquireSpec) (string, *corev1.Pod, error) {
	sandbox, err := c.Caller(namespace).Acquire(ctx, asked)
	if err != nil {
		return "", nil, err
	}
	pods, err := c.PodsOf(ctx, namespace, sandbox.UID)
	if err != nil {
		return "", nil, err
	}
	if len(pods) != 1 {
		return "", nil, fmt.Errorf("claim %s has %d pods: expected one", sandbox.Name, len(pods))
	}
	return sandbox.Name, &pods[0], nil
}
