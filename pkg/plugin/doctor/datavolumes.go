package doctor

import (
	"context"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/rand"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/acquirerules"
)

// dataVolumes mounts the volumes of each class. A PersistentVolumeClaim belongs to its namespace, so the sandboxes run
// there. They get no network and run no command, and the tool server checks the mounts without writing to them.
func (d *doctor) dataVolumes(ctx context.Context) (Check, error) {
	classes, err := d.classesInUse(ctx, func(spec *v1alpha1.SandboxClassSpec) bool { return len(spec.Volumes) > 0 })
	if err != nil || len(classes) == 0 {
		return passed("no class has any"), err
	}
	count := 0
	for _, class := range classes {
		t := &trial{doctor: d, namespace: class.namespace}
		if check, err := t.mountAll(ctx, class); err != nil || check.Result == Failed {
			return check, err
		}
		count += len(class.spec.Volumes)
	}
	return passed("sandboxes have mounted all volumes (volumes: %d, classes: %d)", count, len(classes)), nil
}

// mountAll uses a runtime of its own, so that it takes no capacity or free sandbox from others.
func (t *trial) mountAll(ctx context.Context, class classInUse) (check Check, err error) {
	runtime := ownName + "-" + rand.String(8)
	objects := t.omniaObjects(runtime, map[string]v1alpha1.ClassReference{plain: class.ref})
	var project string
	if class.spec.Projects != nil { // its sandboxes need one, which may be empty
		project = ownName
		registry := objects[0].(*unstructured.Unstructured).Object["spec"].(fields)
		registry["sandboxes"].([]any)[0].(fields)["targetPath"] = "folders/" + ownName
	}
	defer func() { err = errors.Join(err, t.removeRuntime(ctx, runtime, objects)) }()
	for _, object := range objects {
		if err := t.Objects.Create(ctx, object, client.FieldValidation(metav1.FieldValidationIgnore)); err != nil {
			return Check{}, err
		}
	}
	for i, volumes := range volumeChoices(class.spec) {
		request := &v1alpha1.SandboxAcquire{Spec: v1alpha1.SandboxAcquireSpec{
			AgentRuntime: runtime, SessionID: fmt.Sprint("volume-", i), Handle: plain + "/default",
			WaitSeconds: new(int32(5)),
			Settings:    &v1alpha1.SandboxSettings{NoNetwork: true, Volumes: volumes, Project: project},
		}}
		if check, err = t.mount(ctx, class, request); err != nil || check.Result == Failed {
			break
		}
	}
	return check, err
}

// volumeChoices has a request for each optional volume, because two of them may have the same path.
func volumeChoices(class *v1alpha1.SandboxClassSpec) (choices [][]v1alpha1.VolumeMount) {
	for _, volume := range class.Volumes {
		if volume.Optional {
			choices = append(choices, []v1alpha1.VolumeMount{{Name: volume.Name}})
		}
	}
	if len(choices) == 0 {
		return [][]v1alpha1.VolumeMount{nil}
	}
	return choices
}

// mount starts a sandbox, and ends it again, because the next may need its volume to itself.
func (t *trial) mount(ctx context.Context, class classInUse, request *v1alpha1.SandboxAcquire) (Check, error) {
	const remedy = "Follow the advice in this message, or remove the volume from the class."
	var claim string
	check, err := t.await(ctx, func() (Check, bool, error) {
		answer, err := t.Actions.SandboxClaims(t.namespace).Acquire(ctx, v1alpha1.AnyClaim, request, metav1.CreateOptions{})
		switch {
		case err != nil && (ctx.Err() != nil || lacksRight(err)):
			return Check{}, false, err
		case err != nil:
			return failed(fmt.Sprintf("%s: %v", class, err), remedy), true, nil
		case answer.Status.Phase == v1alpha1.PhaseBound:
			claim = answer.Status.ClaimName
			return passed("it is mounted"), true, nil
		}
		status := answer.Status
		return failed(fmt.Sprintf("%s: %s", class, status.Message), remedy), acquirerules.NeedsFixing(status.Reason), nil
	})
	if err != nil || claim == "" {
		return check, err
	}
	return check, client.IgnoreNotFound(t.Objects.Delete(ctx, &v1alpha1.SandboxClaim{ObjectMeta: t.meta(claim)}))
}

// removeRuntime also works after ctx has ended, because the namespace is not doctor's own.
func (t *trial) removeRuntime(ctx context.Context, runtime string, objects []client.Object) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), minCleanupTime)
	defer cancel()
	err := t.Objects.DeleteAllOf(ctx, &v1alpha1.SandboxClaim{}, client.InNamespace(t.namespace),
		client.MatchingLabels{v1alpha1.LabelAgentRuntime: runtime})
	for _, object := range objects {
		err = errors.Join(err, client.IgnoreNotFound(t.Objects.Delete(ctx, object)))
	}
	return err
}
