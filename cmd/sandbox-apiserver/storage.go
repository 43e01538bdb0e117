package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	cliflag "k8s.io/component-base/cli/flag"
	"k8s.io/component-base/term"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver"
)

const (
	folderFlag = "embedded-etcd-dir"
	// standardStream as the FILE argument means standard input or output.
	standardStream = "-"
)

// folderFlags returns the command's own flags, which begin with the server's flag for the folder of its embedded etcd.
func folderFlags(cmd *cobra.Command, dir *string) *pflag.FlagSet {
	sets := cliflag.NamedFlagSets{}
	flags := sets.FlagSet(cmd.Name())
	flags.StringVar(dir, folderFlag, apiserver.DefaultEmbeddedEtcdDir, "Folder of the server's embedded etcd.")
	// Otherwise cobra would show the parent command's help, with the server's flags.
	width, _, _ := term.TerminalSize(cmd.OutOrStdout())
	cliflag.SetUsageAndHelpFunc(cmd, sets, width)
	return flags
}

// checkArguments requires the folder, and FILE as the only argument.
func checkArguments(dir *string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if *dir == "" {
			return fmt.Errorf("--%s is empty: name the folder of the server's embedded etcd", folderFlag)
		}
		if len(args) != 1 || args[0] == "" {
			return errors.New("name one FILE after the flags, or - for standard input or output")
		}
		return nil
	}
}

func newSnapshotCommand() *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:   "snapshot [flags] FILE",
		Short: "Write a snapshot of a running server's embedded etcd",
		Long: "Writes a snapshot of the embedded etcd of a server that runs on this machine to FILE, which must not exist, or to\n" +
			"standard output if FILE is -. The server keeps serving. The command restore reads the snapshot.",
		Args: checkArguments(&dir),
		RunE: func(cmd *cobra.Command, args []string) error {
			summary, err := writeSnapshot(cmd.Context(), dir, args[0], cmd.OutOrStdout())
			if err != nil {
				return fmt.Errorf("making a snapshot of the etcd in --%s: %w", folderFlag, err)
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "Wrote %d bytes, sha256 %s\n", summary.Bytes, summary.SHA256)
			return nil
		},
	}
	cmd.Flags().AddFlagSet(folderFlags(cmd, &dir))
	return cmd
}

func writeSnapshot(ctx context.Context, dir, file string, stdout io.Writer) (etcd.Summary, error) {
	if file == standardStream {
		return etcd.Snapshot(ctx, dir, stdout)
	}
	return etcd.SnapshotFile(ctx, dir, file)
}

func newRestoreCommand() *cobra.Command {
	cfg := etcd.RestoreConfig{Clock: clock.RealClock{}}
	cmd := &cobra.Command{
		Use:   "restore [flags] FILE",
		Short: "Restore the embedded etcd's folder from a snapshot",
		Long: "Restores the folder of an embedded etcd from the snapshot in FILE, or from standard input if FILE is -. No server\n" +
			"may use the folder during the restore. Start the server with --accept-new-store the first time: otherwise it refuses to\n" +
			"serve an earlier state of its store.",
		Args: checkArguments(&cfg.Dir),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == standardStream {
				fmt.Fprintln(cmd.ErrOrStderr(), "Waiting for a snapshot on standard input")
			}
			restored, err := readSnapshot(cmd.Context(), cfg, args[0], cmd.InOrStdin())
			if err != nil {
				return fmt.Errorf("restoring into --%s: %w", folderFlag, err)
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "Restored %d keys into %s\n", restored.Keys, cfg.Dir)
			if restored.MovedTo != "" {
				fmt.Fprintf(cmd.ErrOrStderr(), "Moved the earlier data to %s\n", restored.MovedTo)
			}
			return nil
		},
	}
	flags := folderFlags(cmd, &cfg.Dir)
	flags.BoolVar(&cfg.MoveExisting, "move-existing", false,
		"Move existing data to data.before-TIME in the folder, and keep it there. Without this flag, the restore fails if the folder already contains data.")
	cmd.Flags().AddFlagSet(flags)
	return cmd
}

func readSnapshot(ctx context.Context, cfg etcd.RestoreConfig, file string, stdin io.Reader) (*etcd.Restored, error) {
	if file == standardStream {
		return etcd.Restore(ctx, cfg, stdin)
	}
	snapshot, err := os.Open(file)
	if err != nil {
		return nil, fmt.Errorf("opening the snapshot: %w", err)
	}
	defer func() { _ = snapshot.Close() }()
	return etcd.Restore(ctx, cfg, snapshot)
}
