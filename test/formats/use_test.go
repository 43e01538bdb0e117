package formats

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// restored is a fixture that today's server has been given.
type restored struct {
	*world
	*fixture
	// since is later than everything that has happened to the fixture's objects.
	since time.Time
}

// uses has what is done with each fixture. The uses of a fixture run side by side, so they share no sandbox.
var uses = map[string]map[string]func(restored){
	"format-1": {
		"a handle finds its claim, and an Event names what was left": restored.migratesClaims,
	},
	"format-2": {
		"claims, files, versions and sessions are usable": restored.usesWorkspacesAndSessions,
	},
	"format-3": {
		"claims, files, versions and sessions are usable":        restored.usesWorkspacesAndSessions,
		"the key and its token work, and variables arrive":       restored.usesKeyAndVariables,
		"a suspended claim resumes with its files and variables": restored.resumesSuspendedClaim,
	},
	"format-4": {
		"claims, files, versions and sessions are usable":          restored.usesWorkspacesAndSessions,
		"the key and its token work, and variables arrive":         restored.usesKeyAndVariables,
		"a suspended claim resumes with its files and variables":   restored.resumesSuspendedClaim,
		"a snapshot, a template and a suspended disk are restored": restored.restoresArchives,
		"a pending proposal is approved by its recorded digest":    restored.approvesProposal,
	},
	"format-5": {
		"claims, files, versions and sessions are usable":        restored.usesWorkspacesAndSessions,
		"the key and its token work, and variables arrive":       restored.usesKeyAndVariables,
		"a suspended claim resumes with its files and variables": restored.resumesSuspendedClaim,
		"a snapshot, a staged template and a disk are restored":  restored.restoresArchives,
		"a pending proposal is approved by its recorded digest":  restored.approvesProposal,
		"the claim of a reused pod gets a new pod":               restored.usesReusedPod,
		"the members of a group find each other's new pods":      restored.usesGroup,
		"a replaced list of hosts is still in force":             restored.keepsListOfHosts,
	},
	"format-6": {
		"claims, files, versions and sessions are usable":        restored.usesWorkspacesAndSessions,
		"the key and its token work, and variables arrive":       restored.usesKeyAndVariables,
		"a suspended claim resumes with its files and variables": restored.resumesSuspendedClaim,
		"a snapshot, a staged template and a disk are restored":  restored.restoresArchives,
		"a pending proposal is approved by its recorded digest":  restored.approvesProposal,
		"the claim of a reused pod gets a new pod":               restored.usesReusedPod,
		"the members of a group find each other's new pods":      restored.usesGroup,
		"a replaced list of hosts is still in force":             restored.keepsListOfHosts,
		"a data volume keeps its chosen path and access":         restored.mountsDataVolume,
		"a new pod has the claim's GPU":                          restored.keepsGPU,
		"a host with plain TCP has its Service":                  restored.keepsPlainTCP,
		"a new claim finds its project's home":                   restored.findsHome,
	},
}

// All fixtures share one server, because its start takes longer than their use.
func TestRestored(t *testing.T) {
	all := fixtures(t)
	server, since := restore(t, all)
	var running sync.WaitGroup // t.Parallel would run only as many as there are processors, and these mostly wait
	defer running.Wait()
	for _, f := range all {
		require.NotEmpty(t, uses[f.name], "no test uses %s", f.name)
		for name, use := range uses[f.name] {
			running.Go(func() {
				t.Run(f.name+"/"+name, func(t *testing.T) { use(restored{server.in(t, f.name), f, since}) })
			})
		}
	}
}

// acceptsUpdates shows that today's validation refuses no stored value that stays as it is.
func (r restored) acceptsUpdates() {
	t, ctx := r.t, r.t.Context()
	client := dynamic.NewForConfigOrDie(r.Config)
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{"example.com/opened-%s":"yes"}}}`, r.name)
	for _, resource := range r.resources() {
		objects := client.Resource(v1alpha1.SchemeGroupVersion.WithResource(resource))
		list, err := objects.List(ctx, metav1.ListOptions{})
		require.NoError(t, err, resource)
		updated := 0
		for _, object := range list.Items {
			namespace, name := object.GetNamespace(), object.GetName()
			if namespace != "" && namespace != r.namespace {
				continue
			}
			_, err := objects.Namespace(namespace).Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{})
			if apierrors.IsNotFound(err) { // a pool may have replaced it
				continue
			}
			assert.NoError(t, err, "%s/%s", resource, name)
			updated++
		}
		assert.Positive(t, updated, resource)
	}
}

func (r restored) migratesClaims() {
	t := r.t
	old := storedClaim(t, r.fixture, session, handle)
	claim := r.acquire(session, handle)
	assert.Equal(t, old.UID, claim.UID)
	assert.Equal(t, old.Spec, claim.Spec)
	assert.Equal(t, v1alpha1.ReasonSandboxReplaced, claim.Status.LastDisruption.Reason)
	byHand := r.claim("by-hand", func(c *v1alpha1.SandboxClaim) bool {
		return framework.Bound(c) && c.Status.SandboxUID != ""
	})
	claims, err := r.Sandbox.SandboxV1alpha1().SandboxClaims(r.namespace).List(t.Context(), metav1.ListOptions{})
	require.NoError(t, err)
	assert.Len(t, claims.Items, 2, "no claim has stayed under its old name")

	for now, left := range map[string]string{claim.Name: old.Status.SandboxName, byHand.Name: "by-hand-sandbox"} {
		framework.Eventually(t, timeout, "an Event names "+left, func(ctx context.Context) (string, error) {
			return r.Kubectl(ctx, "events", "--namespace", r.namespace, "--for", "sandboxclaims.sandbox.omnia/"+now)
		}, func(events string) bool { return strings.Contains(events, "deployment/"+left) })
	}
	r.acceptsUpdates()
}

// replaced returns a handle's claim once its pod is one of this cluster, and not the one of the record.
func (r restored) replaced(session, handle string) *v1alpha1.SandboxClaim {
	r.t.Helper()
	old := storedClaim(r.t, r.fixture, session, handle)
	r.claim(old.Name, disruptedAfter(r.since))
	claim := r.acquire(session, handle)
	assert.Equal(r.t, old.UID, claim.UID)
	assert.Equal(r.t, old.Status.VolumeSubPath, claim.Status.VolumeSubPath)
	return claim
}

func (r restored) usesWorkspacesAndSessions() {
	t, ctx := r.t, r.t.Context()
	r.acceptsUpdates()
	require.NoError(t, r.SetSuspend(ctx, r.namespace, "task", false))

	assert.Equal(t, "remembered", r.run(r.replaced(session, "notes/default"), "cat note"))
	r.previewsAndUndoes(r.replaced(session, handle))

	browser, err := r.SandboxOf(ctx, r.namespace, r.acquire(session, "browser/default").UID)
	require.NoError(t, err)
	signedIn := stored[v1alpha1.ConnectionSession](t, r.fixture, "connectionsessions")[0]
	assert.Equal(t, signedIn.Spec.ClaimUID, browser.Spec.Egress.Sessions[0].ClaimUID,
		"a new browser starts with the sealed session")

	r.Session(t, r.namespace, "task", framework.Running)
}

func (r restored) previewsAndUndoes(claim *v1alpha1.SandboxClaim) {
	t, ctx, volume := r.t, r.t.Context(), r.volume()
	inProject := func() map[string]string {
		files, err := volume.Read(project)
		require.NoError(t, err)
		return files
	}
	preview, err := r.caller().Sync(ctx, claim.Name, v1alpha1.PromotionOptions{Preview: true})
	require.NoError(t, err)
	assert.Equal(t, []v1alpha1.ProjectChange{{Path: "draft", Action: "Added"}}, preview.Changes,
		"the manifest knows what was promoted")

	require.Equal(t, map[string]string{"index": "promoted", "new": "added"}, inProject())
	versions := stored[v1alpha1.ProjectVersion](t, r.fixture, "projectversions")
	promoted := slices.IndexFunc(versions, func(v v1alpha1.ProjectVersion) bool { return v.Spec.Project == project })
	_, err = r.caller().Undo(ctx, versions[promoted].Name, v1alpha1.PromotionOptions{})
	require.NoError(t, err)
	assert.Equal(t, map[string]string{"index": "original", "gone": "removed by the promotion"}, inProject())
}

func (r restored) usesKeyAndVariables() {
	t, gateway := r.t, r.gateway()
	r.replaced(runningSession, toolsHandle)
	printed := gateway.run(r.Credentials.Key, runningSession, `printf "$`+variable+`"`)
	assert.Equal(t, variableOf(runningSession), printed)

	streams := framework.Streams{
		Client: gateway.server.Client(), Base: gateway.server.URL, Token: r.Credentials.SandboxToken,
	}
	assert.Equal(t, "200 written by "+runningSession, gateway.answer("200 ", func(ctx context.Context) string {
		return streams.Send(ctx, http.MethodGet, "/files?path="+framework.WorkspacePath+"/src/file", "")
	}))

	otherSecret := callertoken.Key{Namespace: r.namespace, Name: keyName, Runtime: runtimeName}.New()
	assert.Regexp(t, "^401 ", gateway.answer("200 ", func(ctx context.Context) string {
		said, _ := gateway.as(otherSecret).Run(ctx, gateway.urlOf(runningSession), "true")
		return said
	}), "only the key whose hash was stored is accepted")
}

func (r restored) resumesSuspendedClaim() {
	t, ctx := r.t, r.t.Context()
	old := storedClaim(t, r.fixture, suspendedSession, toolsHandle)
	// Once another claim has a new pod, the controllers are at work. They must have left this one alone.
	r.claim(storedClaim(t, r.fixture, runningSession, toolsHandle).Name, disruptedAfter(r.since))
	byMetadata := v1alpha1.SandboxSearchSpec{AgentRuntime: runtimeName, Metadata: old.Spec.Metadata}
	found, err := r.caller().List(ctx, byMetadata)
	require.NoError(t, err)
	require.Len(t, found, 1)
	require.Equal(t, v1alpha1.StateSuspended, found[0].State)
	pods, err := r.PodsOf(ctx, r.namespace, old.UID)
	require.NoError(t, err)
	require.Empty(t, pods)

	script := fmt.Sprintf(`cat %s/src/file; printf ", $%s"`, framework.WorkspacePath, variable)
	assert.Equal(t, "written by "+suspendedSession+", "+variableOf(suspendedSession),
		r.gateway().run(r.Credentials.Key, suspendedSession, script))
	claim := r.claim(old.Name, framework.Bound)
	assert.Equal(t, old.UID, claim.UID)
	assert.Equal(t, old.Status.SandboxName, claim.Status.SandboxName)
}
