package client

import (
	"context"
	"errors"
	"net"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// dials answers dials in turn; the last answer stands.
type dials struct {
	answers []error
	count   int
}

func (d *dials) DialContext(context.Context, string, string) (net.Conn, error) {
	err := d.answers[min(d.count, len(d.answers)-1)]
	d.count++
	if err != nil {
		return nil, err
	}
	near, far := net.Pipe()
	_ = far.Close()
	return near, nil
}

func TestAcquireWaitsForThePort(t *testing.T) {
	refused := errors.New("connection refused")
	c, _, _ := serving(t, bound)
	d := &dials{answers: []error{refused, refused, nil}}
	c.Dialer = d
	_, err := c.Acquire(t.Context(), spec)
	require.NoError(t, err)
	assert.Equal(t, 3, d.count)

	c, _, _ = serving(t, bound)
	c.Dialer = &dials{answers: []error{refused}}
	got, err := c.Acquire(t.Context(), spec)
	var unreachable *UnreachableError
	require.ErrorAs(t, err, &unreachable)
	require.ErrorIs(t, err, refused)
	assert.Nil(t, got)
	assert.Equal(t, "a", unreachable.Sandbox.Name, "it can still be released")
}

// listening is a dialer to which only these addresses answer.
type listening []string

func (l listening) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	if !slices.Contains(l, address) {
		return nil, syscall.ECONNREFUSED
	}
	return (&dials{answers: []error{nil}}).DialContext(ctx, network, address)
}

func TestAcquireWithPorts(t *testing.T) {
	const mcp, web = "192.0.2.1:1", "192.0.2.1:2"
	two := bound
	two.status.Addresses = map[string]string{"mcp": mcp, "web": web}
	for name, tt := range map[string]struct {
		ports     []string
		listening listening
		undialled bool
		err       string
	}{
		"none named, one accepts: returned":         {nil, listening{web}, false, ""},
		"none named, none accepts: all are told":    {nil, nil, false, "sandbox a is bound, but it does not accept connections on mcp, web: connection refused"},
		"none accepts: the labels are told":         {nil, nil, false, "with the labels " + v1alpha1.AgentLabels(spec.AgentRuntime).String()},
		"the named one accepts: returned":           {[]string{"mcp"}, listening{mcp}, false, ""},
		"only another accepts: unreachable":         {[]string{"mcp"}, listening{web}, false, "not accept connections on mcp:"},
		"one of the named does not: unreachable":    {[]string{"mcp", "web"}, listening{mcp}, false, "not accept connections on web:"},
		"both named, both accept: returned":         {[]string{"mcp", "web"}, listening{mcp, web}, false, ""},
		"no such port: says which there are":        {[]string{"mcp", "dev"}, listening{mcp, web}, false, `sandbox a is bound, but it has no port "dev", only mcp, web`},
		"no port is dialled: returned":              {[]string{"mcp"}, nil, true, ""},
		"no port is dialled, no such port: says so": {[]string{"dev"}, nil, true, `no port "dev"`},
	} {
		t.Run(name, func(t *testing.T) {
			c, _, _ := serving(t, two)
			c.Dialer = tt.listening
			if tt.undialled {
				c.DialTimeout = 0
			}
			sandbox, err := c.Acquire(t.Context(), spec, WithPorts(tt.ports...))
			if tt.err == "" {
				require.NoError(t, err)
				assert.Equal(t, "a", sandbox.Name)
				return
			}
			require.ErrorContains(t, err, tt.err)
			var unreachable *UnreachableError
			require.ErrorAs(t, err, &unreachable)
			assert.Equal(t, "a", unreachable.Sandbox.Name, "it can still be released")
		})
	}
}

func TestAcquire_OfAGatewayOnlyClass_DialsNothing(t *testing.T) {
	answer := bound
	answer.status.Addresses = map[string]string{"mcp": v1alpha1.GatewayOnlyHost + ":8080"}
	c, _, _ := serving(t, answer)
	d := &dials{answers: []error{errors.New("no such host")}}
	c.Dialer = d
	_, err := c.Acquire(t.Context(), spec, WithPorts("mcp"))
	require.NoError(t, err)
	assert.Zero(t, d.count)
}
