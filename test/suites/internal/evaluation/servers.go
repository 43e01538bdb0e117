package evaluation

import (
	"crypto/rand"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// As in the usual image, this starts as root, creates the database, and then drops its privileges.
const postgresEntrypoint = `#!/bin/sh -e
if [ "$(id -u)" = 0 ]; then
	chown postgres "$PGDATA"
	exec setpriv --reuid=postgres --regid=postgres --init-groups "$0" "$@"
fi
initdb --no-sync --auth=trust
echo 'host all all all trust' >>"$PGDATA/pg_hba.conf"
exec "$@"
`

// This fails unless the database has been filled before.
const nginxEntrypoint = `#!/bin/sh -e
psql "$DATABASE" --tuples-only --no-align --command 'select name from products' >/srv/index.html
exec "$@"
`

// PushesServers adds the images nginx and postgres to those of PushesTaskImages.
func PushesServers(e actor.Evaluator, prefix string) {
	archive, err := e.BuildServers(e.T.Context())
	require.NoError(e.T, err)
	base := e.WithNewID(archive)
	push := func(repository, entrypoint string, cmd ...string) {
		config := v1.Config{Env: []string{usualPath, "PGDATA=/data"}, Entrypoint: []string{"/entrypoint"}, Cmd: cmd}
		files := []imageFile{{name: "entrypoint", text: entrypoint, mode: 0o755}}
		e.ClustersRegistry().Write(prefix+"/"+repository, extend(e, base, config, files))
	}
	push("nginx", nginxEntrypoint, "nginx", "-g", "daemon off;")
	push("postgres", postgresEntrypoint, "postgres", "-h", "*", "-k", "/tmp")
}

// pushesMachine returns the name of an image from BuildMachine, which trusts the mock hosts as it would public ones.
func pushesMachine(e actor.Evaluator) string {
	archive, err := e.BuildMachine(e.T.Context())
	require.NoError(e.T, err)
	const path = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
	content := extend(e, e.WithNewID(archive), v1.Config{Env: []string{path}, Cmd: []string{"bash"}}, []imageFile{
		{name: "usr/local/share/ca-certificates/mock.crt", text: e.Tracker.CABundle, mode: 0o644},
		{name: "etc/apt/sources.list", text: "deb [trusted=yes] https://" + mirrorHost + "/debian ./\n", mode: 0o644},
		{name: "etc/ssl/certs/ca-certificates.crt", text: e.Tracker.CABundle, mode: 0o644},
	})
	registry := e.ClustersRegistry()
	name := registry.Host + "/tasks/machine:" + rand.Text()
	registry.Write(name, content)
	return name
}
