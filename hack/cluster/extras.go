package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/altairalabs/omnia-sandboxes/hack/cluster/info"
)

// extras are the parts of a cluster that most tests do without.
type extras struct {
	secondNode bool
	dns        bool
}

func extrasOf(have *info.Cluster) extras {
	return extras{secondNode: have.SecondNodeName != "", dns: have.NameServer != ""}
}

func (e *extras) addFlags(commands ...*cobra.Command) {
	for _, cmd := range commands {
		cmd.Flags().BoolVar(&e.secondNode, "second-node", false, "run a second real node, in a network namespace")
		cmd.Flags().BoolVar(&e.dns, "dns", false, "run CoreDNS as the cluster's DNS; it forwards nothing")
	}
}

// args returns the flags that ask for the same extras.
func (e *extras) args() []string {
	return []string{fmt.Sprintf("--second-node=%t", e.secondNode), fmt.Sprintf("--dns=%t", e.dns)}
}

// toolModules returns the modules whose programs such a cluster needs.
func (e *extras) toolModules() []toolModule {
	if e.dns {
		return append(slices.Clone(toolModules), dnsModule)
	}
	return toolModules
}
