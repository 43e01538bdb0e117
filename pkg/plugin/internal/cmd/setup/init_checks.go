package setup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
)

// validate applies the server's rules to the class, so that init prints nothing that would be refused.
func (o *initOptions) validate(ctx context.Context, before, after *objects) error {
	errorsOf := func(object client.Object) field.ErrorList {
		class := object.(*v1alpha1.SandboxClass).DeepCopy()
		class.Namespace = o.cluster.Namespace
		v1alpha1.SetObjectDefaults_SandboxClass(class)
		internal := &sandbox.SandboxClass{}
		if err := v1alpha1.Convert_v1alpha1_SandboxClass_To_sandbox_SandboxClass(class, internal, nil); err != nil {
			return field.ErrorList{field.InternalError(nil, err)}
		}
		errs := o.cluster.Objects.Scheme().Validate(ctx, nil, class)
		return append(errs, validation.ValidateSandboxClass(&internal.ObjectMeta, &internal.Spec, true)...)
	}
	if errs := validation.NewErrors(errorsOf(before.class), errorsOf(after.class)); len(errs) > 0 {
		return fmt.Errorf("the SandboxClass would be invalid: %w", errs[0])
	}
	return nil
}

// checkSnapshots refuses a change after which snapshots or templates could no longer be used. A suspended sandbox is
// not affected, because it keeps its copy of the class.
func (o *initOptions) checkSnapshots(ctx context.Context, before, after *objects) error {
	if !o.classExists || equality.Semantic.DeepEqual(before.spec(), after.spec()) {
		return nil
	}
	var snapshots v1alpha1.SandboxSnapshotList
	if err := o.reader.List(ctx, &snapshots); err != nil {
		return err
	}
	var names []string
	var cause string
	lost := lostVolume(before, after)
	for i := range snapshots.Items {
		snapshot := &snapshots.Items[i]
		isUsable := snapshot.Spec.AgentRuntimeRef.Name == o.name && !snapshot.Spec.Suspension &&
			snapshot.DeletionTimestamp == nil && snapshot.Status.Phase != v1alpha1.SnapshotFailed &&
			notRestorable(snapshot, before) == ""
		if !isUsable {
			continue
		}
		if why := cmp.Or(notRestorable(snapshot, after), lost); why != "" {
			names = append(names, cmp.Or(snapshot.Spec.Name, snapshot.Name))
			cause = why
		}
	}
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf("nothing was changed, because these snapshots and templates could no longer be used: %s\n"+
		"Delete them (see kubectl sandbox snapshots --help), or give init another name for a second runtime.\n"+
		"A request for the last one would get this error: %s", lifecycle.Clip(strings.Join(names, ", "), 1000), cause)
}

// notRestorable returns why no sandbox of these objects can start from a snapshot; empty if one can.
func notRestorable(snapshot *v1alpha1.SandboxSnapshot, of *objects) string {
	settings, _ := lifecycle.WithSnapshot(v1alpha1.SandboxSettings{NoNetwork: true}, snapshot)
	request := sandboxspec.Request{
		Namespace: snapshot.Namespace, ClassRef: sandboxspec.ClassOf(*of.declared()), Settings: settings,
	}
	spec, verdict := sandboxspec.Resolve(of.spec(), request, sandboxspec.Environment{})
	if spec == nil {
		return verdict.Message
	}
	return lifecycle.NotRestorable(snapshot, spec)
}

// lostVolume names a volume whose files a user without full root could no longer restore; empty if there is none.
func lostVolume(before, after *objects) string {
	for _, volume := range hostobjects.ScratchOf(before.spec()) {
		isSame := func(other v1alpha1.ScratchVolume) bool { return other.MountPath == volume.MountPath }
		if !after.spec().FullRoot && !slices.ContainsFunc(hostobjects.ScratchOf(after.spec()), isSame) {
			return "the class has no volume at " + volume.MountPath
		}
	}
	return ""
}
