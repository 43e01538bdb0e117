package framework

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/doubles"
)

// BrowserImage is the image of the sample classes browser and browser-enrol, and BrowserProgram its first process.
const BrowserImage, BrowserProgram = "sandbox.omnia/sandbox-browser:dev", "sandbox-browser"

// LoadBrowserImage builds BrowserImage and loads it on the real node. It returns how many bytes its files have.
func (c *Cluster) LoadBrowserImage(ctx context.Context) (int64, error) {
	tarball := filepath.Join(c.Info.Dir, "images", "browser.tar")
	size, err := image.WriteBrowser(ctx, c.Root, tarball, BrowserImage)
	if err != nil {
		return 0, fmt.Errorf("building image %s: %w", BrowserImage, err)
	}
	return size, c.launcher(ctx, "load", tarball)
}

// BrowserClasses gives the sample classes browser and browser-enrol as classes of a namespace, for the nodes of another class.
func (c *Cluster) BrowserClasses(namespace string, on *ClassWrapper) ([]Object, error) {
	text, err := os.ReadFile(filepath.Join(c.Root, "manifests/samples/classes/browser.yaml"))
	var out []Object
	for document := range bytes.SplitSeq(text, []byte("\n---\n")) {
		class := &v1alpha1.SandboxClass{}
		err = errors.Join(err, yaml.UnmarshalStrict(document, class))
		class.TypeMeta, class.Namespace, class.Spec.NodeSelector, class.Spec.Tolerations = metav1.TypeMeta{}, namespace, on.spec.NodeSelector, on.spec.Tolerations
		out = append(out, class)
	}
	return out, err
}

// ForumConnection is the Connection site, which begins at this path of the Forum. Its name is that of the sample classes' role.
func (t *Tracker) ForumConnection(namespace, path string) *v1alpha1.Connection {
	return &v1alpha1.Connection{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "site"}, Spec: v1alpha1.ConnectionSpec{
		ConnectionAccess: v1alpha1.ConnectionAccess{Hosts: []string{doubles.ForumHost}}, CABundle: t.CABundle,
		BrowserSession: &v1alpha1.BrowserSession{SignInURL: "https://" + doubles.ForumHost + path, SignedOutURLs: []string{doubles.ForumSignIn}},
	}}
}

// MaySignIn gives people the role sign-in in a namespace, and the verb enrol on its Connections.
func MaySignIn(namespace string, people ...string) []Object {
	named := func(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: namespace, Name: name} }
	var subjects []rbacv1.Subject
	for _, name := range people {
		subjects = append(subjects, rbacv1.Subject{Kind: rbacv1.UserKind, Name: name})
	}
	return []Object{
		&rbacv1.Role{ObjectMeta: named("enrol"), Rules: []rbacv1.PolicyRule{{APIGroups: []string{v1alpha1.GroupName}, Resources: []string{"connections"}, Verbs: []string{"enrol"}}}},
		&rbacv1.RoleBinding{ObjectMeta: named("enrol"), Subjects: subjects, RoleRef: rbacv1.RoleRef{Kind: "Role", Name: "enrol"}},
		&rbacv1.RoleBinding{ObjectMeta: named("sign-in"), Subjects: slices.Clone(subjects), RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: "omnia-sandboxes:sign-in"}},
	}
}

// AsPerson gives a config that is a person.
func (c *Cluster) AsPerson(name string) *rest.Config {
	config := rest.CopyConfig(c.Config)
	config.Impersonate.UserName = name
	return config
}

// Enrol starts a caller's enrolment for the Connection site, with the namespace's class browser-enrol, and waits while it is Pending.
func Enrol(ctx context.Context, caller *rest.Config, namespace string) (status v1alpha1.SandboxEnrolStatus, err error) {
	set, err := versioned.NewForConfig(caller)
	if err != nil {
		return status, err
	}
	body := &v1alpha1.SandboxEnrol{Spec: v1alpha1.SandboxEnrolSpec{Connection: "site", ClassRef: &v1alpha1.ClassReference{Name: "browser-enrol"}}}
	err = wait.PollUntilContextTimeout(ctx, pollInterval, PodTimeout, true, func(ctx context.Context) (bool, error) {
		answer, err := set.SandboxV1alpha1().SandboxClaims(namespace).Enrol(ctx, v1alpha1.AnyClaim, body, metav1.CreateOptions{})
		if apierrors.IsServiceUnavailable(err) {
			return false, nil
		}
		status = answer.Status
		return status.Phase != v1alpha1.PhasePending, err
	})
	return status, err
}
