package cli

import (
	"time"

	"github.com/spf13/cobra"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
)

// RuntimeFlag adds --runtime to a command.
func RuntimeFlag(cmd *cobra.Command, f *Factory, into *string) {
	cmd.Flags().StringVar(into, "runtime", "", "The AgentRuntime, if the namespace has more than one")
	utilruntime.Must(cmd.RegisterFlagCompletionFunc("runtime", f.Complete(lookup.RuntimeNames)))
}

// TimeoutFlag adds --timeout to a command.
func TimeoutFlag(cmd *cobra.Command, into *time.Duration) {
	cmd.Flags().DurationVar(into, "timeout", 5*time.Minute, "How long to wait")
}
