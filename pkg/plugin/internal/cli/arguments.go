package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// Arguments checks how many arguments stand before --, and shows the command's usage if they are too few or too many.
// Only a command whose usage says so takes any after --.
func Arguments(least, most int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if strings.Contains(cmd.Use, "[-- ") {
			args, _ = SplitAtDash(cmd, args)
		}
		if len(args) < least || len(args) > most {
			return fmt.Errorf("write it as: kubectl sandbox %s", cmd.Use)
		}
		return nil
	}
}

// SplitAtDash returns the arguments before and after --.
func SplitAtDash(cmd *cobra.Command, args []string) (before, after []string) {
	if dash := cmd.ArgsLenAtDash(); dash >= 0 {
		return args[:dash], args[dash:]
	}
	return args, nil
}
