package apiserver

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestValidate_Sessions(t *testing.T) {
	const broker = "--broker-url=http://broker "
	for flags, says := range map[string]string{
		broker + "--attest-url=http://attest.trust.svc": "<nil>",
		broker + "--attest-url=http://10.0.0.1":         "give --attest-pod-url",
		"--attest-url=http://attest.trust.svc":          "need --broker-url",
		"--attest-pod-url=http://attest.trust.svc":      "needs --attest-url",
		"--default-session-ttl=1s":                      "between 1m and 720h",
		"--session-token-ttl=9m":                        "between 10m and 24h",
		"--session-token-audience=omnia-sandboxes":      "name the gateway",
		"--trust-domain=A/b":                            "--trust-domain",
		"--usage-report-url=ledger":                     "begins with https://",
	} {
		assert.Contains(t, fmt.Sprint(errors.Join(parsed(t, strings.Fields(flags)...).Sessions.Validate()...)), says, flags)
	}
}
