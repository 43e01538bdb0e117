package main

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTwoNodes_ShareNoRuntimeOrCgroup(t *testing.T) {
	c := testCluster(t)
	c.secondNode = true
	for _, n := range c.nodes() {
		_, err := n.kubelet()
		require.NoError(t, err)
	}
	for _, field := range []string{"address", "containerRuntimeEndpoint", "cgroupRoot", "podLogsDir", "tlsCertFile"} {
		assert.NotEqual(t, readYAML(t, c.first().config("kubelet.yaml"), field), readYAML(t, c.second().config("kubelet.yaml"), field))
	}
	assert.NotEqual(t, secondCgroup(""), secondCgroup("mine"))
}

func TestSecondNode_NotRunning_NothingRunsOnTheMachineInstead(t *testing.T) {
	assert.ErrorContains(t, testCluster(t).second().exec("", "true"), "up --second-node")
}

func TestExtras_OnlyWhenAsked(t *testing.T) {
	for _, asked := range []bool{false, true} {
		c := testCluster(t)
		c.extras = extras{secondNode: asked, dns: asked}
		check := assert.NotContains
		if asked {
			check = assert.Contains
		}
		_, err := c.first().kubelet()
		require.NoError(t, err)
		kubelet, err := os.ReadFile(c.config("kubelet.yaml"))
		require.NoError(t, err)
		rules, err := c.first().firewallRules([]string{"eth0"})
		require.NoError(t, err)

		check(t, string(kubelet), "\nclusterDNS: [10.96.0.10]\n")
		check(t, string(rules), `iifname "omnia-node1" oifname @uplinks counter drop`)
		check(t, c.toolModules(), dnsModule)
		check(t, componentNames(c.info()), "kubelet-1")
		assert.Equal(t, c.extras, extrasOf(c.info()))
	}
}
