package main

import (
	"github.com/spf13/cobra"
	cliflag "k8s.io/component-base/cli/flag"
	"k8s.io/component-base/term"

	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore"
)

func newSnapshotStoreCommand() *cobra.Command {
	options := snapshotstore.NewOptions()
	cmd := &cobra.Command{
		Use:   "snapshot-store [flags]",
		Short: "Keep the archives of SandboxSnapshots",
		Long: "Keeps the archives of SandboxSnapshots in a directory or in S3, and moves them from and to sandboxes\n" +
			"on the server's orders. The credentials for S3 are in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or\n" +
			"in AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return options.Run(cmd.Context()) },
	}
	sets := cliflag.NamedFlagSets{}
	flags := sets.FlagSet(cmd.Name())
	options.AddFlags(flags)
	cmd.Flags().AddFlagSet(flags)
	width, _, _ := term.TerminalSize(cmd.OutOrStdout())
	cliflag.SetUsageAndHelpFunc(cmd, sets, width)
	return cmd
}
