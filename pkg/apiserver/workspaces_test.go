package apiserver

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

func TestWorkspaceFlags_ThatAreWrong_StopTheServer(t *testing.T) {
	tests := map[string]string{
		"--delegation-issuer=omnia":                          "give both or neither",
		"--delegation-jwks=https://omnia/keys":               "give both or neither",
		"--delegation-issuer=omnia --delegation-jwks=/keys":  "give a URL that begins with https://",
		"--delegation-issuer=omnia --delegation-jwks=%":      "give a URL that begins with https://",
		"--sandbox-mount-roles=project":                      "--sandbox-mount-roles: it must be a JSON list",
		`--sandbox-mount-roles=[{"name":"a","path":"{id}"}]`: `role "a": path "{id}" reaches or contains the reserved directory`,
	}
	for _, flag := range []string{
		"--mount-check-interval", "--session-retention", "--max-workspace-directories", "--project-versions-kept", "--project-max-files",
		"--project-max-bytes", "--promotion-max-files", "--max-workspace-pods",
	} {
		tests[flag+"=0"] = flag + " must be positive"
	}
	for args, says := range tests {
		o := parsed(t, strings.Fields(args)...)
		require.NoError(t, o.Complete())
		assert.ErrorContains(t, o.Validate(), says, args)
	}
}

func TestWorkspaceFlags_ReachTheControllers(t *testing.T) {
	o := parsed(t, "--provision-workspace-volumes=false", "--workspace-storage-class=nfs", "--workspace-content-scoped",
		"--mount-check-interval=1s", "--session-retention=1h", "--project-versions-kept=2", "--max-workspace-pods=3", "--project-max-files=4",
		"--promotion-max-files=5", "--project-max-bytes=1Ki", "--delegation-issuer=omnia", "--delegation-jwks=https://omnia/keys")
	assert.Empty(t, o.Workspaces.Validate())
	assert.Equal(t, setup.Workspaces{
		StorageClass: "nfs", ContentScoped: true, CheckInterval: time.Second, SessionRetention: time.Hour, VersionsKept: 2, MaxPods: 3,
		Limits: task.Limits{Files: 4, Changes: 5, Bytes: 1024},
	}, o.Workspaces.ForControllers())
}

func TestProjectMaxBytes_InThousandthsOfAByte_IsRefused(t *testing.T) {
	errs := parsed(t, "--project-max-bytes=512m").Workspaces.Validate()
	require.Len(t, errs, 1)
	assert.Regexp(t, "^--project-max-bytes is 512m, .*did you mean 512Mi", errs[0].Error())
}
