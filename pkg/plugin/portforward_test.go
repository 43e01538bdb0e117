package plugin

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

// test/clients forwards a port through the real proxy and tool server.

func TestPortForward_WithARuntimeClass_WhatTheTunnelCannotServe(t *testing.T) {
	for line, tt := range map[string]struct {
		noToolServer bool
		proxyStatus  int
		code         int
		calls, says  string
	}{
		"a 9000:mcp":  {calls: "touch a; kubectl port-forward box-0 9000:mcp", says: "never opens the tool"},
		"a 80 1:7083": {calls: "touch a; kubectl port-forward box-0 80 1:7083", says: "own port 7083: leave it out"},
		"a web":       {noToolServer: true, calls: "touch a; kubectl port-forward box-0 web", says: "has no toolServer"},
		"a :web":      {proxyStatus: 403, calls: "touch a; kubectl port-forward box-0 :web", says: "out of reach: Forbidden"},
		"a 0":         {code: 1, says: `PORT is "0": give a number`},
		"a 1:dns":     {code: 1, says: `PORT is "dns"`},
		"a 70000:80":  {code: 1, says: `LOCAL_PORT is "70000"`},

		"a :80 --address example.com": {proxyStatus: 200, code: 1, calls: "touch a", says: "neither localhost nor an IP"},
	} {
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(tt.proxyStatus)
		}))
		waittest.CloseAtEnd(t, proxy)
		w := newWorld(t)
		w.host = proxy.URL
		class := &w.others[0].(*v1alpha1.Sandbox).Spec.Class
		class.RuntimeClassName = new("gvisor")
		class.Ports = []v1alpha1.ClassPort{{Name: "mcp", Port: 7083}, {Name: "web", Port: 3000}}
		if !tt.noToolServer {
			class.ToolServer = &v1alpha1.ToolServer{}
		}
		code, printed := w.run("port-forward " + line)
		assert.Equal(t, tt.code, code, line)
		assert.Equal(t, tt.calls, w.calls(), line)
		assert.Contains(t, printed, tt.says, line)
	}
}
