package claims

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/kubectl"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
)

const claimsResource, sessionsResource = "sandboxclaims.sandbox.omnia", "agentsessions.sandbox.omnia"

type lsOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client
	kubectl kubectl.Runner

	sessions, everywhere bool
	metadata             []string
}

// NewLsCommand returns the ls command.
func NewLsCommand(f *cli.Factory) *cobra.Command {
	o := &lsOptions{IOStreams: f.Streams, kubectl: f.Kubectl()}
	cmd := &cobra.Command{
		Use:               "ls [CLAIM...]",
		Aliases:           []string{"list", "get"},
		Short:             "List claims and agent sessions, and what they wait for",
		Args:              cli.Arguments(0, math.MaxInt),
		ValidArgsFunction: f.Complete(lookup.ClaimNames),
		RunE:              f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().BoolVar(&o.sessions, "sessions", false, "List only agent sessions. "+
		"Without this flag, giving a name or any flag other than -A and -o wide lists only claims")
	cmd.Flags().BoolVarP(&o.everywhere, "all-namespaces", "A", false, "List across all namespaces")
	cmd.Flags().BoolP("watch", "w", false, "After listing, watch for changes")
	cmd.Flags().StringP("output", "o", "", "The format, as for kubectl get: wide, name, yaml, json and so on")
	cmd.Flags().StringP("selector", "l", "", "Filter by this label selector")
	cmd.Flags().String("field-selector", "", "Filter by this field selector, such as status.phase=Failed")
	metadataFlag(cmd, &o.metadata, "List only the claims")
	cmd.Flags().String("sort-by", "", "Sort by this field, such as .status.queuedAt")
	cmd.Flags().Bool("no-headers", false, "Do not print column headers")
	return cmd
}

func (o *lsOptions) run(cmd *cobra.Command, args []string) error {
	if len(o.metadata) > 0 {
		return o.lsByMetadata(cmd, args)
	}
	flags := givenExcept(cmd, "sessions")
	get := func(resource string) error {
		return o.kubectl.Run(cmd, nil, "get", slices.Concat(flags, []string{resource}, args)...)
	}
	switch {
	case o.sessions:
		return get(sessionsResource)
	case len(args) > 0 || slices.ContainsFunc(flags, needsOneKind) ||
		!o.seesAny(cmd.Context(), &v1alpha1.AgentSessionList{}):
		return get(claimsResource)
	case o.seesAny(cmd.Context(), &v1alpha1.SandboxClaimList{}):
		// One call for both kinds would put the kind before each name, and the other commands take only the name.
		if err := get(claimsResource); err != nil {
			return err
		}
		fmt.Fprintln(o.Out)
	}
	return get(sessionsResource)
}

// givenExcept returns the command's own flags that were given, apart from those with these names.
func givenExcept(cmd *cobra.Command, names ...string) []string {
	return slices.DeleteFunc(kubectl.GivenFlags(cmd.LocalFlags()), func(flag string) bool {
		name, _, _ := strings.Cut(strings.TrimPrefix(flag, "--"), "=")
		return slices.Contains(names, name)
	})
}

// needsOneKind says whether a flag watches, selects, or asks for output that a script reads.
func needsOneKind(flag string) bool {
	return flag != "--all-namespaces=true" && flag != "--output=wide"
}

// seesAny says whether a kind is served, may be listed, and has an object.
func (o *lsOptions) seesAny(ctx context.Context, list client.ObjectList) bool {
	options := &client.ListOptions{Limit: 1}
	if !o.everywhere {
		options.Namespace = o.cluster.Namespace
	}
	return o.cluster.Objects.List(ctx, list, options) == nil && apimeta.LenList(list) > 0
}
