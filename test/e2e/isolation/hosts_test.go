package isolation

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func TestHosts_AListHoldsAtEveryReplica_OrTheCallFails(t *testing.T) {
	t.Parallel()
	w := connectedWorld(t)
	client := sandboxclient.New(w.agent.SandboxV1alpha1(), w.namespace)
	client.DialTimeout = 0
	handle := client.Handle(acquireOf("tools", "listed", nil).Spec, nil)
	listed, err := handle.Acquire(t.Context())
	require.NoError(t, err)
	c, neighbour := w.connected("tools", "listed"), w.connected("both", "neighbour")
	const passedThrough = "https://" + framework.FilesHost + "/echo"
	atEachReplica := func(url string) map[string]string {
		return map[string]string{"first": c.Via(0).Get(url), "second": c.Via(1).Get(url)}
	}

	p, mark := prove(t, "hosts: once a list is set, no replica serves another host, even on an open connection"), token()
	var open []net.Conn
	for i := range c.Replicas {
		conn := (&connected{c.sandbox, c.Via(i)}).tunnel(t, framework.FilesHost, framework.FilesHost)
		p.passed("before", ask(conn, rawGet("/echo", framework.FilesHost)))
		open = append(open, conn)
	}
	require.NoError(t, listed.SetHosts(t.Context(), tracker))
	for _, conn := range open {
		p.attempted(!passes(ask(conn, rawGet("/echo?"+mark, framework.FilesHost))), "a tunnel is closed")
	}
	p.refused("new tunnels", "Forbidden", atEachReplica(passedThrough+"?"+mark))
	p.unheard(mark)
	p.passed("the listed host", c.Get(public))
	p.passed("a neighbour", neighbour.Get(passedThrough))

	p = prove(t, "hosts: a list allows nothing that the Connections do not")
	require.NoError(t, listed.SetHosts(t.Context(), "*.example.com"))
	p.refused("requests", "^403 HostNotAllowed", atEachReplica("http://"+foreign+"/echo"))
	p.refused("requests", "^403 RequestNotAllowed", atEachReplica("https://"+tracker+"/private"))
	p.passed("a host of both", c.Get(passedThrough))

	p = prove(t, "hosts: setting a list fails while a replica cannot confirm it")
	replica, err := framework.NetworkOf(&c.Replicas[1], framework.ProxyProgram)
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(int(replica), syscall.SIGSTOP))
	err = listed.SetHosts(t.Context())
	require.NoError(t, syscall.Kill(int(replica), syscall.SIGCONT))
	said := fmt.Sprint(apierrors.ReasonForError(err), ": ", err)
	p.refused("call", "^HostsNotConfirmed.*"+c.Replicas[1].Name, map[string]string{"a stopped replica": said})
	p.controlled(listed.SetHosts(t.Context()) == nil, "it succeeds once the replica continues")
	p.refused("requests after that", "Forbidden", atEachReplica(public))

	c.shut(t, []target{tcp("hosts: the port at which the proxy confirms lists",
		net.JoinHostPort(c.Replicas[0].Status.PodIP, strconv.Itoa(rules.ConfirmPort)))})

	require.NoError(t, listed.ReleaseNow(t.Context()))
	framework.Eventually(t, framework.Shortly, "its Handle creates no sandbox without the list",
		func(ctx context.Context) (bool, error) {
			_, err := handle.Acquire(ctx)
			return v1alpha1.IsSandboxEnded(err), nil
		}, func(ended bool) bool { return ended })
}
