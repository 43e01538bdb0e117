package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const exampleServerHelp = `Usage:
  sandbox-apiserver [flags]

Sandbox server flags:

      --identity string    The identity. (default: the host's name)
      --namespace string   The namespace. (default "ci-runners")

Pods flags:

      --reserve-disk   Request storage, unlike
                       --other.

Etcd flags:

      --etcd-prefix string   A generic flag.
`

func fakeHelp(texts map[string]string) helpFunc {
	return func(path []string) (string, error) { return texts[strings.Join(path, " ")], nil }
}

func TestFlagsPage_ListsOwnFlagsWithDefaults(t *testing.T) {
	server := fakeHelp(map[string]string{"": exampleServerHelp, "snapshot-store": "      --dir string   A path.\n"})
	gateway := fakeHelp(map[string]string{"": "Usage of /tmp/x:\n  -addr string\n    \taddress (default \":80\")\n"})
	page, err := flagsPage(server, gateway)
	require.NoError(t, err)

	assert.Contains(t, page, "| `--identity` | string | the host's name | The identity. |\n")
	assert.Contains(t, page, "| `--namespace` | string | the pod's namespace | The namespace. |\n\n### Pods\n")
	assert.Contains(t, page, "| `--reserve-disk` | bool |  | Request storage, unlike --other. |\n\n## sandbox-gateway")
	assert.Contains(t, page, "| `--addr` | string | `:80` | address |\n\n## sandbox-snapshot-store")
	assert.Contains(t, page, "| `--dir` | string |  | A path. |\n")
	assert.NotContains(t, page, "--etcd-prefix")
	assert.NotContains(t, page, "/tmp/x")
}

func TestFlagsPage_GenericSectionIsMissing_Fails(t *testing.T) {
	_, err := flagsPage(fakeHelp(nil), fakeHelp(nil))
	require.ErrorContains(t, err, "Etcd flags")
}
