package plugin

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const claimsResource, sessionsResource = "sandboxclaims.sandbox.omnia", "agentsessions.sandbox.omnia"

func (p *plugin) lsCommand() *cobra.Command {
	var sessions, everywhere bool
	var metadata []string
	cmd := &cobra.Command{
		Use: "ls [CLAIM...]", Aliases: []string{"list", "get"}, Short: "List claims and agent sessions, and what they wait for",
		Args: arguments(0, math.MaxInt), ValidArgsFunction: p.complete(p.claimNames),
		RunE: p.connected(func(cmd *cobra.Command, args []string) error {
			if len(metadata) > 0 {
				return p.lsByMetadata(cmd, args, metadata, everywhere)
			}
			flags := givenExcept(cmd, "sessions")
			get := func(resource string) error {
				return p.kubectl(cmd, nil, "get", slices.Concat(flags, []string{resource}, args)...)
			}
			switch {
			case sessions:
				return get(sessionsResource)
			case len(args) > 0 || slices.ContainsFunc(flags, needsOneKind) || !p.seesAny(cmd.Context(), &v1alpha1.AgentSessionList{}, everywhere):
				return get(claimsResource)
			case p.seesAny(cmd.Context(), &v1alpha1.SandboxClaimList{}, everywhere):
				// One call for both kinds would put the kind before each name, and the other commands take only the name.
				if err := get(claimsResource); err != nil {
					return err
				}
				fmt.Fprintln(p.Out)
			}
			return get(sessionsResource)
		}),
	}
	cmd.Flags().BoolVar(&sessions, "sessions", false, "List only agent sessions. "+
		"Without this flag, giving a name or any flag other than -A and -o wide lists only claims")
	cmd.Flags().BoolVarP(&everywhere, "all-namespaces", "A", false, "List across all namespaces")
	cmd.Flags().BoolP("watch", "w", false, "After listing, watch for changes")
	cmd.Flags().StringP("output", "o", "", "The format, as for kubectl get: wide, name, yaml, json and so on")
	cmd.Flags().StringP("selector", "l", "", "Filter by this label selector")
	cmd.Flags().String("field-selector", "", "Filter by this field selector, such as status.phase=Failed")
	metadataFlag(cmd, &metadata, "List only the claims")
	cmd.Flags().String("sort-by", "", "Sort by this field, such as .status.queuedAt")
	cmd.Flags().Bool("no-headers", false, "Do not print column headers")
	return cmd
}

// givenExcept returns the command's own flags that were given, apart from those with these names.
func givenExcept(cmd *cobra.Command, names ...string) []string {
	return slices.DeleteFunc(given(cmd.LocalFlags()), func(flag string) bool {
		name, _, _ := strings.Cut(strings.TrimPrefix(flag, "--"), "=")
		return slices.Contains(names, name)
	})
}

// needsOneKind says whether a flag watches, selects, or asks for output that a script reads.
func needsOneKind(flag string) bool {
	return flag != "--all-namespaces=true" && flag != "--output=wide"
}

// seesAny says whether a kind is served, may be listed, and has an object.
func (p *plugin) seesAny(ctx context.Context, list client.ObjectList, everywhere bool) bool {
	options := &client.ListOptions{Limit: 1}
	if !everywhere {
		options.Namespace = p.namespace
	}
	return p.objects.List(ctx, list, options) == nil && apimeta.LenList(list) > 0
}
