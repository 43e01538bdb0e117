package clients

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

// printsAccess prints the ID, the token and a link's token of two sandboxes.
const printsAccess = `
from omnia_sandboxes import Sandbox, SandboxError
for sandbox in Sandbox.create("my-agent"), Sandbox.create("my-agent"):
    sandbox.files.write("file", "secret")
    host, link = sandbox.get_url(3000).split("=", 1)
    print(host.split("-")[1][:32], sandbox._front._grants.current.token, link)
try:
    sandbox.get_url(49983)
except SandboxError as error:
    print(error)`

func TestE2B_ItsHosts_NeedTheSandboxsToken_AlsoWithPublicPreviews(t *testing.T) {
	t.Parallel()
	nginx := harness.StartNginx(t, nil, "")
	ns := harness.NewNamespace(t)
	ns.Run(`kubectl patch sbc -n $NS my-agent-shell --type=merge -p 'spec: {toolServer: {publicPreviews: true}}'`)
	printed := ns.Run(`python3 -c "$1"`, printsAccess)
	require.Contains(t, printed, "is reserved for E2B's SDKs")
	words := strings.Fields(printed)
	id, token, link, othersID, othersToken := words[0], words[1], words[2], words[3], words[4]

	for _, port := range []string{"49983", "49999"} {
		origin := "https://" + port + "-" + id + ".previews.localhost"
		file := origin + "/files?path=file"
		assert.Equal(t, "200 secret", get(t, nginx, file, http.Header{"X-Access-Token": {token}}))
		for _, header := range []http.Header{
			nil,
			{"X-Access-Token": {link}},
			{"X-Access-Token": {othersToken}, "E2b-Sandbox-Id": {othersID}},
			{"Omnia-Preview-Token": {token}},
			{"Cookie": {"__Host-sandbox-preview=" + token}},
		} {
			assert.Regexp(t, "^401 ", get(t, nginx, file+"&sandbox_preview="+link, header), header)
		}
		assert.Regexp(t, "^404 ", get(t, nginx, origin+"/v2/sandboxes", http.Header{"X-Api-Key": {ns.Key}}))
	}
}
