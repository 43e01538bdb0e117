package gateway

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/mcpserver"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
)

const evicted = "It was evicted. All processes and files from before are gone."

// disrupt is called with the world's lock.
func (w *world) disrupt(reason string) {
	w.clock.Step(time.Millisecond)
	w.disruption = &v1alpha1.Disruption{Reason: reason, Message: "It was evicted.", At: metav1.MicroTime{Time: w.clock.Now()}}
}

// withOurTools adds a tool whose schema declares the notice, and one that fails. They are on the last page of the list.
func withOurTools(*mcp.Server) http.Handler {
	server := mcpserver.Wrap(mcp.NewServer(&mcp.Implementation{Name: "sandbox"}, &mcp.ServerOptions{PageSize: 1}))
	type out struct{ Calls int }
	mcp.AddTool(server.Server, &mcp.Tool{Name: "foreign"}, func(context.Context, *mcp.CallToolRequest, any) (*mcp.CallToolResult, out, error) {
		return nil, out{1}, nil
	})
	mcpserver.AddTool(server, &mcp.Tool{Name: "ours"}, func(context.Context, *mcp.CallToolRequest, struct{}) (*mcp.CallToolResult, out, error) {
		return nil, out{1}, nil
	})
	mcpserver.AddTool(server, &mcp.Tool{Name: "fails"}, func(context.Context, *mcp.CallToolRequest, struct{}) (*mcp.CallToolResult, out, error) {
		return nil, out{}, errors.New("no such file")
	})
	return stateful(server.Server)
}

func TestDisruption_IsToldInTheFirstResult_WhereTheSchemaAllows(t *testing.T) {
	w := newWorld(t, withOurTools)
	w.post("", toolsList)
	for tool, want := range map[string]string{
		"ours":    `{"type":"text","text":"` + evicted + `"}],"structuredContent":{"Calls":1,"sandbox_notice":"` + evicted + `"}`,
		"foreign": `{"type":"text","text":"` + evicted + `"}],"structuredContent":{"Calls":1}`,
		"fails":   `"content":[{"type":"text","text":"` + evicted + `"},{"type":"text","text":"no such file"}]`,
	} {
		w.with(func() { w.disrupt(v1alpha1.ReasonEvicted) })
		assert.Contains(t, w.post("", toolsList), `"sandbox.omnia/disruption":{"reason":"Evicted"`, "a list shows it, and does not use it up")
		first := w.post("", toolCall(tool))
		assert.Contains(t, first, want)
		assert.Contains(t, first, `"sandbox.omnia/notice":"`+evicted)
		assert.NotContains(t, w.post("", toolCall(tool)), "gone")
	}
}

func TestNewSandbox_IsToldInTheStructuredContent_AlsoIfAListCreatedIt(t *testing.T) {
	w := newWorld(t, withOurTools)
	assert.Contains(t, w.post("", toolCall("ours")), `"sandbox_notice":"`+core.NewSandbox)
	assert.NotContains(t, w.heard(), "reportedDisruption", "a first sandbox costs no write")
	w.with(func() { w.exists = false; w.disrupt(v1alpha1.ReasonClaimEnded) })
	w.post("", toolsList)
	assert.Contains(t, w.post("", toolCall("ours")), `"sandbox_notice":"It was evicted. `+core.NewSandbox)
}

func TestDisruption_BetweenAcquireAndConnection_IsNotMissed(t *testing.T) {
	w := newWorld(t, withOurTools)
	w.with(func() {
		w.exists = true
		w.afterAcquire = func() { w.afterAcquire = nil; w.disrupt(v1alpha1.ReasonEvicted) }
	})
	assert.Contains(t, w.post("", toolCall("ours")), `"sandbox_notice":"`+evicted)
}

func TestDisruption_ThatInterruptsACall_IsItsCause(t *testing.T) {
	w := newWorld(t, stateful)
	hangs := w.begin("", toolCall("hang"))
	waittest.Receive(t, w.running)
	w.with(func() { w.disrupt(v1alpha1.ReasonOutOfMemory) })
	w.sandbox.CloseClientConnections()
	assert.Regexp(t, evicted+".*Interrupted: the sandbox ended", waittest.Receive(t, hangs))
	assert.Contains(t, w.post("", toolCall("count")), evicted, "a client may have retried without showing the refusal")
}

func TestSilentTool_TheCallerGetsProgress(t *testing.T) {
	w := newWorld(t, stateful)
	hangs := w.begin("", toolCall("hang"))
	waittest.Receive(t, w.running)
	require.Eventually(t, func() bool { w.clock.Step(10 * time.Second); return strings.Count(w.heard(), "touch ") > 5 }, patience, time.Millisecond)
	w.sandbox.CloseClientConnections()
	assert.Contains(t, waittest.Receive(t, hangs),
		`"method":"notifications/progress","params":{"progressToken":"p","progress":1}`)
}

func TestPodThatIsLost_BeforeItsClaimSaysSo_TheCallWaitsForTheNext(t *testing.T) {
	w := newWorld(t, stateful)
	w.with(func() {
		w.exists = true
		w.refusals["touch"] = &apierrors.StatusError{ErrStatus: metav1.Status{Status: "Failure", Code: 409, Reason: v1alpha1.StatusReasonNotBound}}
		w.afterAcquire = func() { w.afterAcquire = func() { clear(w.refusals) } }
	})
	assert.Contains(t, w.post("", toolCall("count")), `"Calls":1`)
}
