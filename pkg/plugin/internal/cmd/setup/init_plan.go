package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/edit"
)

// plan is what init prints or applies.
type plan struct {
	// objects are as they are to be.
	objects []client.Object
	// labels are the changes to the namespace and to existing volumes, which are never printed.
	labels, changes []edit.Change
}

// plan begins with the defaults, and applies the stored objects, the flags and the API's validation in that order.
func (o *initOptions) plan(ctx context.Context) (*plan, error) {
	before, err := o.load(ctx)
	if err != nil {
		return nil, err
	}
	o.classExists = o.reader.Exists(before.class)
	after, err := o.edit(ctx, before)
	if err != nil {
		return nil, err
	}
	if err := o.replaceImmutableClass(ctx, before, after); err != nil {
		return nil, err
	}
	if err := o.validate(ctx, before, after); err != nil {
		return nil, err
	}
	if err := o.checkSnapshots(ctx, before, after); err != nil {
		return nil, err
	}
	p := &plan{}
	for _, c := range after.connections {
		p.objects = append(p.objects, c)
	}
	if err := o.planNamespace(ctx, p, before, after); err != nil {
		return nil, err
	}
	if err := o.planVolumes(ctx, p); err != nil {
		return nil, err
	}
	if err := o.planProject(ctx, p, after); err != nil {
		return nil, err
	}
	p.objects = append(p.objects, after.class)
	if o.hasOmnia {
		err = o.explainOmnia(after)
	} else {
		account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Name: o.name + "-facade"}}
		_, err = o.reader.Find(ctx, account.Name, account)
		p.objects = append(p.objects, after.registry, after.runtime, account)
	}
	if err != nil {
		return nil, err
	}
	if after.pool != nil {
		p.objects = append(p.objects, after.pool)
	}
	p.changes, err = o.reader.ChangesTo(p.objects...)
	if after.pool == nil && before.pool != nil && o.reader.Exists(before.pool) {
		done := edit.Describe(before.pool) + " deleted"
		p.changes = append(p.changes, edit.Change{Object: before.pool, Deletes: true, Done: done})
	}
	return p, err
}

// newObjects returns what init creates without any flag.
func newObjects(name string) (*objects, error) {
	const sandbox = "shell"
	class := &v1alpha1.SandboxClass{ObjectMeta: metav1.ObjectMeta{Name: name + "-" + sandbox}}
	class.Spec.ToolServer = &v1alpha1.ToolServer{}
	class.Spec.Ports = []v1alpha1.ClassPort{{Name: "mcp", Port: 7083}} // one that development servers do not use
	o := &objects{
		runtime:  &omniav1alpha1.AgentRuntime{ObjectMeta: metav1.ObjectMeta{Name: name}},
		registry: &omniav1alpha1.ToolRegistry{ObjectMeta: metav1.ObjectMeta{Name: name}},
		sandbox:  sandbox, class: class,
	}
	o.registry.Spec.Sandboxes = []omniav1alpha1.RegistrySandbox{{
		Name: sandbox, ClassRef: omniav1alpha1.ClassReference{Kind: string(v1alpha1.SandboxClassKind), Name: class.Name},
	}}
	o.runtime.Spec.ToolRegistryRef = &omniav1alpha1.ToolRegistryReference{Name: name}
	o.runtime.Spec.Sandbox = &omniav1alpha1.AgentRuntimeSandbox{
		Enabled: true, ReleaseGrace: &metav1.Duration{Duration: 10 * time.Second},
	}
	o = o.clone()
	o.spec().Resources.Requests[corev1.ResourceMemory] = usualMemoryRequest(o.spec())
	return o, o.set(defaults)
}

// load returns the stored objects, and the defaults in place of those that are missing.
func (o *initOptions) load(ctx context.Context) (*objects, error) {
	all, err := newObjects(o.name)
	if err != nil {
		return nil, err
	}
	runtime := &omniav1alpha1.AgentRuntime{}
	hasRuntime, err := o.reader.Find(ctx, o.name, runtime)
	if err != nil {
		return nil, err
	}
	if hasRuntime {
		runtime.Spec.ToolRegistryRef = cmp.Or(runtime.Spec.ToolRegistryRef, all.runtime.Spec.ToolRegistryRef)
		runtime.Spec.Sandbox = cmp.Or(runtime.Spec.Sandbox, all.runtime.Spec.Sandbox)
		all.runtime = runtime
	}
	all.registry.Name = all.runtime.Spec.ToolRegistryRef.Name
	registry := &omniav1alpha1.ToolRegistry{}
	hasRegistry, err := o.reader.Find(ctx, all.registry.Name, registry)
	if invalid := cmp.Or(runtime.Invalid, registry.Invalid); err != nil || invalid != "" {
		return nil, cmp.Or(err, errors.New(invalid))
	}
	if hasRegistry {
		if _, found := registry.Sandbox(all.sandbox); !found {
			registry.Spec.Sandboxes = append(registry.Spec.Sandboxes, *all.declared())
		}
		all.registry = registry
	}
	if o.hasOmnia && !hasRuntime { // no request could use it
		all.pool = nil
	}
	if err := o.loadClass(ctx, all); err != nil {
		return nil, err
	}
	return all, all.readConnections(ctx, o.reader)
}

// loadClass reads the class and the pool. A runtime that is set up gets no pool by default, because it may have had one.
func (o *initOptions) loadClass(ctx context.Context, all *objects) error {
	ref := sandboxspec.ClassOf(*all.declared())
	if ref.Kind != v1alpha1.SandboxClassKind {
		return fmt.Errorf("AgentRuntime %s uses the %s %s, which other namespaces may share: "+
			"change that with kubectl edit, or choose another name", o.name, ref.Kind, ref.Name)
	}
	class := &v1alpha1.SandboxClass{}
	found, err := o.reader.Find(ctx, ref.Name, class)
	if err != nil {
		return err
	}
	if found {
		all.class = class
	} else {
		all.class.SetName(ref.Name)
		all.arrangeFolders()
	}
	if found && o.reader.Exists(all.runtime) {
		all.pool = nil
	}
	var pools v1alpha1.SandboxPoolList
	err = o.reader.List(ctx, &pools)
	for i, pool := range pools.Items {
		if pool.RuntimeName() == o.name && pool.Spec.Sandbox == all.sandbox {
			all.pool = &pools.Items[i]
			o.reader.Remember(all.pool)
		}
	}
	return err
}

// edit returns the objects with the flags applied.
func (o *initOptions) edit(ctx context.Context, before *objects) (*objects, error) {
	chosen, err := withImplied(o.named, before)
	if err != nil {
		return nil, err
	}
	after := before.clone()
	if err := after.set(chosen); err != nil {
		return nil, err
	}
	_, keepWorkdir := o.named["workdir"]
	after.followLayout(before, o.classExists, keepWorkdir)
	if err := after.fitSizes(o.named, chosen); err != nil {
		return nil, err
	}
	if err := o.fitPool(after); err != nil {
		return nil, err
	}
	after.followDisk(before)
	if before.spec().Resources.Requests.Memory().Equal(usualMemoryRequest(before.spec())) {
		after.spec().Resources.Requests[corev1.ResourceMemory] = usualMemoryRequest(after.spec())
	}
	o.volumes.addTo(after.spec())
	if err := o.access.grant(ctx, o.reader, after, "", o.ErrOut); err != nil {
		return nil, err
	}
	gainsEvaluations := after.spec().Evaluations && !before.spec().Evaluations
	hasChosenNetwork := len(after.connections) > 0 || o.noNetwork
	if gainsEvaluations && !hasChosenNetwork {
		return nil, errors.New("--evaluations needs a choice of network, because most benchmarks download packages " +
			"and score 0 without them: give --internet for all public hosts as in Docker, --allow with your mirrors, " +
			"or --no-network")
	}
	return after, nil
}

// fitPool removes a pool that no request could use. Free sandboxes count against the runtime's limit, so a pool that
// the command line asks for is added to a new limit, or to one that it would fill.
func (o *initOptions) fitPool(all *objects) error {
	isNamed := o.named["pool"] != ""
	isUnusable := all.declared().TargetPath != "" || all.declared().Workspace != ""
	limit := all.runtime.MaxConcurrent()
	switch {
	case all.pool == nil:
	case isUnusable && isNamed:
		return errors.New("--pool cannot be combined with a project or a session's directory, because a sandbox " +
			"gets those when its pod starts: leave it out")
	case isUnusable && (o.named["project"]+o.named["work"] != "" || !o.reader.Exists(all.pool)):
		all.pool = nil
	case !isNamed || o.named["max-sandboxes"] != "":
	case !o.reader.Exists(all.runtime) || *all.pool.Spec.Replicas >= limit:
		all.runtime.Spec.Sandbox.MaxConcurrent = new(limit + *all.pool.Spec.Replicas)
	}
	return nil
}

// replaceImmutableClass gives the class a new name if it gains or loses its workspace. The stored class stays, because
// the claims that exist still refer to it.
func (o *initOptions) replaceImmutableClass(ctx context.Context, before, after *objects) error {
	if !o.classExists || lifecycle.HasWorkspace(before.spec()) == lifecycle.HasWorkspace(after.spec()) {
		return nil
	}
	for number := 2; ; number++ {
		name := fmt.Sprintf("%s-%s-%d", o.name, after.sandbox, number)
		taken, err := o.reader.Find(ctx, name, &v1alpha1.SandboxClass{})
		if err != nil || !taken {
			after.class = &v1alpha1.SandboxClass{ObjectMeta: ownMetadata(before.class), Spec: *after.spec()}
			after.class.SetName(name)
			after.declared().ClassRef.Name = name
			return err
		}
	}
}

// planProject adds the workspace volume and the project, if they are needed and missing. Omnia has a volume of its own.
func (o *initOptions) planProject(ctx context.Context, p *plan, all *objects) error {
	var needed []client.Object
	if all.declared().TargetPath != "" && !o.hasOmnia {
		needed = append(needed, newVolumeClaim(v1alpha1.WorkspaceClaimName(o.cluster.Namespace), nil))
	}
	if name := o.named["project"]; name != "" {
		needed = append(needed, &v1alpha1.SandboxProject{
			ObjectMeta: metav1.ObjectMeta{Name: name},
			Spec: v1alpha1.SandboxProjectSpec{
				Path: all.declared().TargetPath, RequireApproval: true, Gitignore: true, Merge: true,
			},
		})
	}
	for _, object := range needed {
		found, err := o.reader.Find(ctx, object.GetName(), object)
		if err != nil {
			return err
		}
		if project, ok := object.(*v1alpha1.SandboxProject); ok {
			all.declared().TargetPath = project.Spec.Path
		}
		if !found { // so that kubectl delete cannot take existing files along with the other objects
			p.objects = append(p.objects, object)
		}
	}
	return nil
}
