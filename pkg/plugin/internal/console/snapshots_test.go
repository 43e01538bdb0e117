package console

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestSnapshots_AreListed_AndLinkToOriginsThatExist(t *testing.T) {
	ready := &v1alpha1.SandboxSnapshot{ObjectMeta: metav1.ObjectMeta{Namespace: "agents", Name: "snap-1"}}
	ready.Spec.Name = "base"
	ready.Spec.Origin = v1alpha1.SnapshotOrigin{ClaimName: "a", ClaimUID: "uid", SessionID: "chat-1"}
	ready.Status = v1alpha1.SandboxSnapshotStatus{
		Phase: v1alpha1.SnapshotReady, Bytes: 3 << 19,
		ExpiresAt: &metav1.Time{Time: time.Now().Add(30*24*time.Hour + time.Hour)},
	}
	failed := &v1alpha1.SandboxSnapshot{ObjectMeta: metav1.ObjectMeta{Namespace: "agents", Name: "snap-2"}}
	failed.Spec.Origin = v1alpha1.SnapshotOrigin{ClaimName: "a", ClaimUID: "earlier", SessionID: "chat-2"}
	failed.Status = v1alpha1.SandboxSnapshotStatus{Phase: v1alpha1.SnapshotFailed, Message: "cannot read <b>\x1b"}
	c := newConsole(t, nil, claimIn("Bound", "a", ""), ready, failed)

	page := c.text("snapshots")

	assert.Regexp(t, `(?s)base.*snap-1.*Ready.*1\.5 MiB.*/sandboxes/agents/a">chat-1</a>.*in 30d`, page)
	assert.Regexp(t, `(?s)snap-2.*Failed</span> cannot read &lt;b&gt;\\x1b.*">chat-2</td>`, page)
	assert.Contains(t, c.text("snapshots?q=base"), "1–1 of 1")
}

func TestSnapshots_CannotBeListed_ThePageSaysWhy_AndTheRestWorks(t *testing.T) {
	c := newConsole(t, func(list client.ObjectList) error {
		if _, ok := list.(*v1alpha1.SandboxSnapshotList); ok {
			return apierrors.NewForbidden(v1alpha1.Resource("sandboxsnapshots"), "", errors.New("no"))
		}
		return nil
	}, claimIn("Bound", "the-claim", ""))
	assert.Contains(t, c.text("snapshots"), "You lack the right to list sandboxsnapshots")
	assert.Contains(t, c.text("sandboxes"), "the-claim")
	assert.NotContains(t, c.text(""), `class="problem"`)
	assert.Equal(t, "live", c.connection())
}
