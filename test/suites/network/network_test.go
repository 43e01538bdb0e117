package network

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

const (
	fullRoot = "--full-root "
	internet = "--internet "
	wildcard = "--allow '*.hosts.example.com' "
)

// addresses are the names that exist. support_network.py has them too.
var addresses = map[string]string{
	"www.hosts.example.com.":     framework.PublicHost,
	"db.hosts.example.com.":      framework.PublicHost,
	"down.hosts.example.com.":    framework.DownHost,
	"private.hosts.example.com.": "10.9.8.7",
}

// TestNetwork runs other people's HTTP clients in real sandboxes. The isolation suite has the guarantees.
func TestNetwork(t *testing.T) {
	e := actor.NewEvaluator(t)
	e.Needs(e.LoadClientsImage(t.Context()))
	e.Tracker.Handle("www.hosts.example.com", http.HandlerFunc(serveSite))
	passes := func(flags string, tests ...string) func(actor.Evaluator) {
		return func(e actor.Evaluator) {
			inits(e, flags)
			for _, test := range tests {
				e.PassesUnittest(test)
			}
		}
	}
	const clients = "test_clients.ClientsTest"
	e.RunsInParallel(map[string]func(actor.Evaluator){
		"a wildcard, full root":   passes(wildcard+fullRoot, clients, "test_names.NamesTest"),
		"a wildcard, no root":     passes(wildcard, clients),
		"the internet, full root": passes(internet+fullRoot, clients, "test_names.InternetTest"),
		"the internet, no root":   passes(internet, clients),
		"proxy variables":         passes(wildcard+"--transparent-network=false", "test_clients.VariablesTest"),
		"snapshots and builds":    keepsOneAuthority,
		"pools and reused pods":   passes(wildcard+"--reuse --pool 1", "test_names.ReuseTest"),
		"a group":                 passes(internet+"--groups --snapshots", "test_members"),
		"a Service":               reachesAService,
		"other protocols":         reachesOtherProtocols,
		"MCP":                     tellsOverMCP,
	})
}

// serveSite has a page, and the parent of a Maven project.
func serveSite(w http.ResponseWriter, r *http.Request) {
	if !strings.HasSuffix(r.URL.Path, ".pom") {
		fmt.Fprintln(w, "the site over TLS")
		return
	}
	fmt.Fprint(w, `<project><modelVersion>4.0.0</modelVersion><groupId>com.example</groupId>
		<artifactId>parent</artifactId><version>1</version><packaging>pom</packaging></project>`)
}

// inits leaves the sandbox of the session first running, which keeps the proxy and so the test's name server.
func inits(e actor.Evaluator, flags string) {
	if strings.Contains(flags, wildcard) {
		flags += " --ca-file " + e.CAFile
	}
	e.Does("kubectl sandbox init -n $NS --apply --pool 0 --image $1 "+flags, framework.ClientsImage)
	if strings.Contains(flags, internet) {
		e.TrustsTrackerOnTheInternet()
	}
	e.ResolvesForProxy(func(name string) string { return addresses[name] })
}

func keepsOneAuthority(e actor.Evaluator) {
	inits(e, wildcard+fullRoot+"--snapshots --images 'sandbox.omnia/*'")
	require.NoError(e.T, e.LoadBusyboxImage(e.T.Context()))
	e.PassesUnittest("test_trust")
}

func reachesAService(e actor.Evaluator) {
	e.Does(`kubectl create service clusterip -n $NS db --tcp=5432
		kubectl sandbox init -n $NS --apply --pool 0 --image $1
		kubectl patch sbc -n $NS my-agent-shell --type=merge -p 'spec: {egress: {allowedServices: [{name: db}]}}'`,
		framework.ClientsImage)
	e.PassesUnittest("test_names.ServiceTest")
}

func tellsOverMCP(e actor.Evaluator) {
	inits(e, wildcard)
	said := e.WithToken().RunsInSession("first", "curl -sS https://other.example.com")
	e.T.Log(said)
	assert.Contains(e.T, said, "Could not resolve host")
	assert.Regexp(e.T, `sandbox_notice.*No Connection of this sandbox allows other.example.com.*kubectl sandbox allow`, said)
}
