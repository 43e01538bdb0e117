package plugin

import (
	"math"
	"slices"

	"github.com/spf13/cobra"
)

func (p *plugin) lsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "ls [CLAIM...]", Aliases: []string{"list", "get"}, Short: "List claims, and what they wait for",
		Args: arguments(0, math.MaxInt), ValidArgsFunction: p.complete(p.claimNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.kubectl(cmd, nil, "get", slices.Concat(given(cmd.LocalFlags()), []string{"sandboxclaims.sandbox.omnia"}, args)...)
		},
	}
	cmd.Flags().BoolP("all-namespaces", "A", false, "List those of all namespaces")
	cmd.Flags().BoolP("watch", "w", false, "Go on showing changes")
	cmd.Flags().StringP("output", "o", "", "The format, as for kubectl get: wide, name, yaml, json and so on")
	cmd.Flags().StringP("selector", "l", "", "List only those with these labels")
	cmd.Flags().String("field-selector", "", "List only those with these fields, such as status.phase=Failed")
	cmd.Flags().String("sort-by", "", "Sort by this field, such as .status.queuedAt")
	cmd.Flags().Bool("no-headers", false, "Leave out the names of the columns")
	return cmd
}
