package scenario

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	externalversions "github.com/altairalabs/omnia-sandboxes/generated/informers/externalversions"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	// inClaimMode is an Agent on fake nodes. Those in direct mode are named by where they run.
	inClaimMode = "claim"

	directTurns, verdictTurns = 15, 300
	mostSessions              = 1000
)

// withAgents is a field with Agents, whose sessions its runtime's ServiceAccount may create.
type withAgents struct{ *field }

// playSession measures agent sessions.
func playSession(ctx context.Context, b *Bench) (out []report.Section, err error) {
	err = b.withAgents(ctx, func(f withAgents) error {
		for _, play := range []func(context.Context) (report.Section, error){f.verdict, f.directMode, f.claimMode} {
			section, err := play(ctx)
			if err != nil {
				return fmt.Errorf("%s: %w", section.ID, err)
			}
			out = append(out, section)
		}
		return nil
	})
	if err != nil {
		return out, err
	}
	memory, err := b.sessionMemory(ctx)
	if err != nil {
		return out, err
	}
	return append(out, memory), nil
}

func (b *Bench) withAgents(ctx context.Context, play func(withAgents) error) (err error) {
	f, err := b.openField(ctx, unlimited)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer func() { err = errors.Join(err, f.close(ctx)) }()
	objects := []framework.Object{
		framework.Binding(f.namespace, runtimeName+"-facade", rbacv1.RoleRef{Kind: "ClusterRole", Name: "omnia-sandboxes:session-user"}),
		framework.Binding(f.namespace, runtimeName+"-facade", rbacv1.RoleRef{Kind: "ClusterRole", Name: "omnia-sandboxes:class-editor"}),
		framework.Binding(f.bareNamespace, builderName, framework.AllowSessions("").RoleRef),
	}
	for agent, changes := range map[string][]func(*v1alpha1.TrustTierSpec){
		onReal: nil, onFake: {framework.FakeTier}, inClaimMode: {framework.FakeTier, framework.ClaimMode},
	} {
		tier := framework.MakeTier(f.namespace+"-"+agent, changes...) // it goes with the store of the benchmark's server
		objects = append(objects, tier, framework.MakeAgent(agent, f.namespace, tier.Name, framework.Bootstraps))
	}
	if err := errors.Join(f.create(ctx, objects), f.followSessions(ctx)); err != nil {
		return err
	}
	return play(withAgents{f})
}

// followSessions adds the field's sessions to its timelines, until ctx ends.
func (f *field) followSessions(ctx context.Context) error {
	sessions := externalversions.NewSharedInformerFactoryWithOptions(f.Sandbox, 0, externalversions.WithNamespace(f.namespace))
	err := f.timelines.follow(sessions.Sandbox().V1alpha1().AgentSessions().Informer())
	sessions.Start(ctx.Done())
	sessions.WaitForCacheSync(ctx.Done())
	return err
}

// start creates a session, and says how long it took until a watch showed it as wanted.
func (f withAgents) start(ctx context.Context, s *v1alpha1.AgentSession, wanted func(*v1alpha1.AgentSession) bool) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, framework.PodTimeout)
	defer cancel()
	began := time.Now()
	if _, err := f.agent.SandboxV1alpha1().AgentSessions(f.namespace).Create(ctx, s, metav1.CreateOptions{}); err != nil {
		return 0, err
	}
	if err := f.timelines.await(ctx, s.Name, func(t *timeline) bool { return t.session != nil && wanted(t.session) }); err != nil {
		return 0, fmt.Errorf("%w; last seen:\n%s", err, framework.Show(f.timelines.now(s.Name).session))
	}
	return time.Since(began), nil
}

// life says how long a new session took to be Running, and waits until it has gone again.
func (f withAgents) life(ctx context.Context, agent string, turn int) (time.Duration, error) {
	s := framework.MakeSession(numbered(agent, turn), f.namespace, agent)
	took, err := f.start(ctx, s, framework.Running)
	if err != nil {
		return 0, err
	}
	return took, f.remove(ctx, s.Name, s)
}

// remove deletes objects, and waits until nothing of their timeline is left.
func (f *field) remove(ctx context.Context, key string, objects ...framework.Object) error {
	for _, object := range objects {
		if err := f.Client.Delete(ctx, object); err != nil {
			return err
		}
	}
	return f.timelines.await(ctx, key, allGone)
}

func (f withAgents) verdict(ctx context.Context) (report.Section, error) {
	const ours, floor = "dry-run create of an AgentSession", "dry-run create of a SandboxClass"
	section := report.Section{ID: "session-verdict", Title: "What the verdict adds to a create",
		About: "Dry runs, so that no write and no controller is measured. A SandboxClass is only validated. The difference includes the session's larger answer. " +
			"It leaves out the three comparisons that the verdict adds to the write's transaction."}
	api, dry := f.agent.SandboxV1alpha1(), metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}
	session, class := framework.MakeSession("dry", f.namespace, onFake), framework.MakeClass("dry").OnFakeNodes().In(f.namespace)
	times, err := measure.InTurns(ctx, warmWarmUp, f.turns(verdictTurns),
		measure.Timed(ours, func(ctx context.Context, _ int) error {
			judged, err := api.AgentSessions(f.namespace).Create(ctx, session, dry)
			if err == nil && judged.Status.Run == nil {
				return fmt.Errorf("the session was not accepted:\n%s", framework.Show(judged.Status))
			}
			return err
		}),
		measure.Timed(floor, func(ctx context.Context, _ int) error {
			_, err := api.SandboxClasses(f.namespace).Create(ctx, class, dry)
			return err
		}))
	if err == nil {
		section.Rows = append(beside(ours, times[0], floor, times[1], targets{}),
			report.Row{What: "the verdict", Measure: "p50 - p50", Unit: report.Milliseconds, Value: ms(times[0].At(0.5) - times[1].At(0.5)), Target: report.AtMost(2)})
	}
	return section, err
}

func (f withAgents) directMode(ctx context.Context) (report.Section, error) {
	const ours, floor = "create to Running, direct mode", "bare Secrets+NetworkPolicy+Pod"
	section := report.Section{ID: "session", Title: "A session in direct mode, on the real node",
		About: "The floor creates copies of a session's two Secrets, NetworkPolicy and pod, and waits until the pod is ready."}
	if !f.Info.RealNode {
		section.NotMeasured = "it needs the real node"
		return section, nil
	}
	byHand, err := f.byHand(ctx)
	if err != nil {
		return section, err
	}
	times, err := measure.InTurns(ctx, freshWarmUp, f.turns(directTurns), measure.Path{Name: ours, Take: func(ctx context.Context, turn int) (time.Duration, error) {
		if err := desynchronize(ctx); err != nil {
			return 0, err
		}
		return f.life(ctx, onReal, turn)
	}}, measure.Path{Name: floor, Take: byHand})
	if err == nil {
		section.Rows = beside(ours, times[0], floor, times[1], targets{p50: report.AtMost(1.3)})
		section.Plots = []report.Plot{distribution("Direct mode", line{ours, times[0]}, line{floor, times[1]})}
	}
	return section, err
}

// byHand runs one session, and gives a measurement that creates copies of its objects.
func (f withAgents) byHand(ctx context.Context) (func(context.Context, int) (time.Duration, error), error) {
	original := framework.MakeSession("original", f.namespace, onReal)
	if _, err := f.start(ctx, original, framework.Running); err != nil {
		return nil, err
	}
	pods, policies, secrets, here := &corev1.PodList{}, &networkingv1.NetworkPolicyList{}, &corev1.SecretList{}, client.InNamespace(f.namespace)
	if err := errors.Join(f.Client.List(ctx, pods, here), f.Client.List(ctx, policies, here), f.Client.List(ctx, secrets, here)); err != nil {
		return nil, err
	}
	return func(ctx context.Context, turn int) (time.Duration, error) {
		name := numbered("bare", turn)
		meta := metav1.ObjectMeta{Namespace: f.bareNamespace, Name: name, Labels: map[string]string{bareLabel: name}}
		pod, policy := &corev1.Pod{ObjectMeta: meta, Spec: pods.Items[0].Spec}, &networkingv1.NetworkPolicy{ObjectMeta: meta, Spec: policies.Items[0].Spec}
		pod.Annotations, pod.Spec.NodeName, policy.Spec.PodSelector.MatchLabels = pods.Items[0].Annotations, "", meta.Labels
		made, errs := []framework.Object{pod, policy}, []error{desynchronize(ctx)}
		began := time.Now()
		for _, secret := range secrets.Items {
			secret.ObjectMeta = metav1.ObjectMeta{Namespace: f.bareNamespace, Name: secret.Name}
			_, err := f.builder.CoreV1().Secrets(f.bareNamespace).Create(ctx, &secret, metav1.CreateOptions{})
			made, errs = append(made, &secret), append(errs, err)
		}
		_, ofPolicy := f.builder.NetworkingV1().NetworkPolicies(f.bareNamespace).Create(ctx, policy, metav1.CreateOptions{})
		_, ofPod := f.builder.CoreV1().Pods(f.bareNamespace).Create(ctx, pod, metav1.CreateOptions{})
		if err := errors.Join(append(errs, ofPolicy, ofPod)...); err != nil {
			return 0, err
		}
		err := f.timelines.await(ctx, name, func(t *timeline) bool { return t.podReady })
		took := time.Since(began)
		return took, errors.Join(err, f.remove(ctx, name, made...))
	}, f.remove(ctx, original.Name, original)
}

func (f withAgents) claimMode(ctx context.Context) (report.Section, error) {
	const ours, floor = "create to Running, claim mode", "create to stored"
	section := report.Section{ID: "session-claim", Title: "A session in claim mode with a free sandbox, on fake nodes",
		About: "The benchmark plays the pod, which waits at the pod endpoint. The floor creates a suspended session, and waits until the same watch shows it."}
	if f.place() != onFake {
		section.NotMeasured = "it needs fake nodes"
		return section, nil
	}
	if err := f.Client.Create(ctx, framework.MakeAgentPool(f.namespace, inClaimMode, 1)); err != nil {
		return section, err
	}
	times, err := measure.InTurns(ctx, warmWarmUp, f.turns(warmTurns), measure.Path{Name: ours, Take: f.claimed},
		measure.Path{Name: floor, Take: func(ctx context.Context, turn int) (time.Duration, error) {
			s := framework.MakeSession(numbered("stored", turn), f.namespace, onFake, func(s *v1alpha1.AgentSessionSpec) { s.Suspend = true })
			if err := pause(ctx, settlePause); err != nil {
				return 0, err
			}
			return f.start(ctx, s, func(*v1alpha1.AgentSession) bool { return true })
		}})
	if err == nil {
		section.Rows = append(beside(ours, times[0], floor, times[1], targets{}),
			report.Row{What: ours, Measure: "50 % Running after", Unit: report.Milliseconds, Value: ms(times[0].At(0.5)), Target: report.AtMost(50)})
		section.Plots = []report.Plot{distribution("Claim mode", line{ours, times[0]}, line{floor, times[1]})}
	}
	return section, err
}

// claimed has the pool's one free pod wait for a session, and then creates that.
func (f withAgents) claimed(ctx context.Context, turn int) (time.Duration, error) {
	pod := &corev1.Pod{}
	err := wait.PollUntilContextTimeout(ctx, settlePause, framework.PodTimeout, true, func(ctx context.Context) (bool, error) {
		free, err := f.Sandbox.SandboxV1alpha1().Sandboxes(f.namespace).List(ctx, metav1.ListOptions{FieldSelector: "spec.claimRef.name=,status.phase=Ready"})
		if err != nil || len(free.Items) == 0 {
			return false, err
		}
		return true, f.Client.Get(ctx, client.ObjectKey{Namespace: f.namespace, Name: free.Items[0].Status.PodName}, pod)
	})
	if err != nil {
		return 0, fmt.Errorf("waiting for a free sandbox: %w", err)
	}
	caller, err := f.AsPod(ctx, pod)
	if err != nil {
		return 0, err
	}
	answer := make(chan string, 1)
	go func() { answer <- caller.Bootstrap(ctx, f.Servers.List[0]) }()
	if err := pause(ctx, settlePause); err != nil {
		return 0, err
	}
	took, err := f.life(ctx, inClaimMode, turn)
	if said := <-answer; !strings.HasPrefix(said, "200 ") {
		return 0, errors.Join(err, fmt.Errorf("the pod was answered %s", said))
	}
	return took, err
}

func (b *Bench) sessionMemory(ctx context.Context) (report.Section, error) {
	many := min(slices.Max(b.sizes()), mostSessions)
	section := report.Section{ID: "session-memory", Title: "What sessions cost by standing",
		About: "The growth of the server's live heap, from its start until so many sessions in direct mode are Running. The floor is the same with Bound claims."}
	if b.place() != onFake {
		section.NotMeasured = "it needs fake nodes"
		return section, nil
	}
	sessions, err := b.heapGrowth(ctx, func(f withAgents) error {
		return spread(ctx, many, fillers, func(ctx context.Context, i int) error {
			_, err := f.start(ctx, framework.MakeSession(numbered(onFake, i), f.namespace, onFake), framework.Running)
			return err
		})
	})
	if err != nil {
		return section, err
	}
	claims, err := b.heapGrowth(ctx, func(f withAgents) error {
		_, err := f.fill(ctx, 0, many)
		return err
	})
	section.Rows = []report.Row{{What: fmt.Sprintf("%d sessions Running", many), Measure: "heap", Unit: report.MiB, Value: sessions,
		FloorName: fmt.Sprintf("%d claims Bound", many), Floor: &claims, Target: report.AtMost(theSame)}}
	return section, err
}

// heapGrowth starts the server anew, and says by how many MiB its heap grows while a field is filled.
func (b *Bench) heapGrowth(ctx context.Context, fill func(withAgents) error) (grown float64, err error) {
	server := b.Servers.List[0]
	if err := errors.Join(b.cleared(ctx), server.Stop(), server.Start(ctx), b.WaitServed(ctx)); err != nil {
		return 0, err
	}
	err = b.withAgents(ctx, func(f withAgents) error {
		if _, err := f.life(ctx, onFake, mostSessions); err != nil { // so that the controllers have started
			return err
		}
		before, _, err := f.heap(ctx)
		if err := errors.Join(err, fill(f)); err != nil {
			return err
		}
		after, _, err := f.heap(ctx)
		grown = float64(after-before) / (1 << 20)
		return err
	})
	return grown, err
}
