package images

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/hack/cluster/info"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// outlastsAHiddenOutage has a mirror that lacks the image, in front of a registry that drops every connection.
func outlastsAHiddenOutage(e actor.Evaluator) {
	e.Registry = e.RunsRegistry("")
	mirror := e.RunsRegistry("")
	tag := e.Registry.Push(e.BusyboxArchive(), "tasks/mirrored")
	hosts := filepath.Join(e.Info.Dir, info.RegistryHosts, e.Registry.Host)
	e.Does(`mkdir "$1"; echo "$2" >"$1/hosts.toml"`, hosts,
		fmt.Sprintf("[host.'https://%s']\nskip_verify = true", mirror.Host))
	defer e.Does(`rm -r "$1"`, hosts)
	mirror.Failure.Store(http.StatusNotFound)
	e.Registry.Failure.Store(actor.DropsConnections)
	e.Inits("")
	e.WaitsForPull(tag, tag+": not found")
}

func isToldOfAWrongHost(e actor.Evaluator) {
	// The resolver refuses so long a label by itself, so no query leaves the machine.
	isToldThat(e, strings.Repeat("x", 64)+".invalid/app:1", "no such host")
}

func isToldOfAnUntrustedCertificate(e actor.Evaluator) {
	isToldThat(e, e.RunsRegistryAt(e.Info.NodeIP, rand.Text()).Host+"/app:1", "x509: ")
}

func isToldThat(e actor.Evaluator, image, cause string) {
	e.Inits("--images " + image)
	refusal := e.Fails("kubectl sandbox run -n $NS --image $1 -- true", image)
	assert.Regexp(e.T, "(?m)^error: .*does not exist, or the node cannot get it.*"+cause, refusal)
}
