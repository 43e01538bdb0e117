package clients

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

// withProxyOption are programs that give their argument to a Client, and then use a kubeconfig, which needs no proxy.
var withProxyOption = map[string]string{
	"Python": `python3 -c 'import sys; from omnia_sandboxes import Client, Sandbox
for client in Client(proxy=sys.argv[1]), Client.from_kubeconfig(namespace=sys.argv[2]):
    print(Sandbox.list("my-agent", client=client))' "$1" $NS`,
	"TypeScript": `node --input-type=module -e 'import { Client, Sandbox } from "./clients/typescript/index.js"
const [, proxy, namespace] = process.argv
for (const client of [new Client({ proxy }), await Client.fromKubeconfig({ namespace })])
  console.log(await Sandbox.list("my-agent", { client }))' "$1" $NS`,
}

func TestProxy_ReachesAGatewayThatAdmitsNobodyElse(t *testing.T) {
	t.Parallel()
	harness.StartProxy(t)
	nginx := harness.StartNginx(t, harness.ChartAnnotations(t),
		"listen 127.0.0.1:3180; allow "+harness.ProxySource+"; deny all;")
	wrong := strings.Replace(harness.ProxyURL, "ann", "bob", 1)
	for language, program := range transferPrograms {
		for scheme, gateway := range map[string]string{
			"https": nginx.Exports(), "http": "export OMNIA_SANDBOX_GATEWAY=http://127.0.0.1:3180; ",
		} {
			t.Run(language+" by "+scheme, func(t *testing.T) {
				ns := harness.NewNamespace(t)
				withVariable := gateway + "export OMNIA_SANDBOX_PROXY=$2; "
				assert.Equal(t, "[]\n[]", ns.Run(withVariable+withProxyOption[language], harness.ProxyURL, wrong))
				assert.Equal(t, allTransferred, ns.Run(withVariable+program, "", harness.ProxyURL))

				const others = "export HTTPS_PROXY=$1 https_proxy=$1 http_proxy=$1 ALL_PROXY=$1 NODE_USE_ENV_PROXY=1; "
				for proxy, says := range map[string]string{
					"": "HTTP 403", wrong: "HTTP 40[17].*(proxy|PROXY)", "socks5://ann:secret@a": "_PROXY is not valid",
				} {
					said := ns.Run(withVariable+others+"! "+program, harness.ProxyURL, proxy)
					assert.Regexp(t, says, said)
					assert.NotContains(t, said, "secret")
				}
			})
		}
	}
}
