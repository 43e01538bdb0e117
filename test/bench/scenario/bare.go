package scenario

import (
	"context"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/policies"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// bareLabel marks the objects of a sandbox that was created without a claim. They stand in a namespace without Sandboxes, since the server looks
// at every Sandbox of a namespace in which somebody else's NetworkPolicy comes or goes.
const bareLabel = "sandbox.omnia/bare"

// bare is what whoever has no sandbox server would create: a Deployment of the same pod, a Service and a NetworkPolicy. It is the floor of
// whatever creates a sandbox.
type bare struct {
	policy     *networkingv1.NetworkPolicy
	service    *corev1.Service
	deployment *appsv1.Deployment
}

// newBare builds the objects for a sandbox of a class.
func (f *field) newBare(name, where string) *bare {
	meta := metav1.ObjectMeta{Namespace: f.bareNamespace, Name: name, Labels: map[string]string{bareLabel: name}}
	s := &v1alpha1.Sandbox{ObjectMeta: meta}
	s.Spec.AgentRuntimeRef, s.Spec.Class = &v1alpha1.AgentRuntimeReference{Name: f.runtime}, *f.classes[where]
	b := &bare{policy: policies.NetworkPolicy(s, framework.SystemNamespace, nil), service: hostobjects.Service(s), deployment: &appsv1.Deployment{Spec: appsv1.DeploymentSpec{
		Replicas:             ptr.To[int32](1),
		Strategy:             appsv1.DeploymentStrategy{Type: appsv1.RecreateDeploymentStrategyType},
		RevisionHistoryLimit: ptr.To[int32](0),
		Selector:             &metav1.LabelSelector{MatchLabels: meta.Labels},
		Template:             corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: meta.Labels}, Spec: sandboxpod.Pod(s, name).Spec},
	}}}
	b.policy.ObjectMeta, b.service.ObjectMeta, b.deployment.ObjectMeta = meta, meta, meta
	b.policy.Spec.PodSelector.MatchLabels, b.service.Spec.Selector = meta.Labels, meta.Labels
	return b
}

// pod is the sandbox's pod, as its Deployment would create it.
func (b *bare) pod() *corev1.Pod {
	return &corev1.Pod{ObjectMeta: b.deployment.ObjectMeta, Spec: b.deployment.Spec.Template.Spec}
}

// makeBare creates the objects and waits until the sandbox could be dialled.
func (f *field) makeBare(ctx context.Context, name, where string) error {
	b := f.newBare(name, where)
	return f.makeAround(ctx, b, answers, func() error {
		_, err := f.builder.AppsV1().Deployments(f.bareNamespace).Create(ctx, b.deployment, metav1.CreateOptions{})
		return err
	})
}

// makeBarePod does so with a pod that no Deployment looks after.
func (f *field) makeBarePod(ctx context.Context, name, where string) error {
	b := f.newBare(name, where)
	return f.makeAround(ctx, b, podAnswers, func() error {
		_, err := f.builder.CoreV1().Pods(f.bareNamespace).Create(ctx, b.pod(), metav1.CreateOptions{})
		return err
	})
}

func (f *field) makeAround(ctx context.Context, b *bare, usable func(*timeline) bool, what func() error) error {
	if err := f.creating(func() error { return f.createAround(ctx, b, what) }); err != nil {
		return err
	}
	return f.timelines.await(ctx, b.service.Name, usable)
}

func (f *field) createAround(ctx context.Context, b *bare, what func() error) error {
	if _, err := f.builder.NetworkingV1().NetworkPolicies(f.bareNamespace).Create(ctx, b.policy, metav1.CreateOptions{}); err != nil {
		return err
	}
	if err := what(); err != nil {
		return err
	}
	_, err := f.builder.CoreV1().Services(f.bareNamespace).Create(ctx, b.service, metav1.CreateOptions{})
	return err
}

// creating does something as one of a few at a time.
func (f *field) creating(do func() error) error {
	f.builders <- struct{}{}
	defer func() { <-f.builders }()
	return do()
}

// removeBare deletes the objects and waits until nothing is left.
func (f *field) removeBare(ctx context.Context, name string) error {
	if err := f.builder.AppsV1().Deployments(f.bareNamespace).Delete(ctx, name, metav1.DeleteOptions{}); err != nil {
		return err
	}
	return f.removeRoutes(ctx, name)
}

func (f *field) removeBarePod(ctx context.Context, name string) error {
	if err := f.builder.CoreV1().Pods(f.bareNamespace).Delete(ctx, name, metav1.DeleteOptions{}); err != nil {
		return err
	}
	return f.removeRoutes(ctx, name)
}

func (f *field) removeRoutes(ctx context.Context, name string) error {
	if err := f.builder.CoreV1().Services(f.bareNamespace).Delete(ctx, name, metav1.DeleteOptions{}); err != nil {
		return err
	}
	if err := f.builder.NetworkingV1().NetworkPolicies(f.bareNamespace).Delete(ctx, name, metav1.DeleteOptions{}); err != nil {
		return err
	}
	return f.timelines.await(ctx, name, allGone)
}
