package claims

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
)

// metadataFlag adds --metadata to a command. It is repeated instead of split, because a value may contain commas.
func metadataFlag(cmd *cobra.Command, into *[]string, action string) {
	cmd.Flags().StringArrayVar(into, "metadata", nil,
		action+" whose metadata has `KEY=VALUE`. If repeated, all must match")
}

// claimsWithMetadata lists the claims that have all entries of the flags --metadata. No selector covers metadata, and
// the server's search leaves out failed claims and needs the right to acquire.
func claimsWithMetadata(ctx context.Context, c *cluster.Client, entries []string,
	among *client.ListOptions) ([]v1alpha1.SandboxClaim, error) {
	wanted := map[string]string{}
	for _, entry := range entries {
		key, value, found := strings.Cut(entry, "=")
		if key == "" || !found {
			return nil, fmt.Errorf("--metadata is %q: write it as KEY=VALUE", entry)
		}
		if _, repeated := wanted[key]; repeated {
			return nil, fmt.Errorf("--metadata has the key %q twice, but a sandbox has one value for it: give it once",
				key)
		}
		wanted[key] = value
	}
	var claims v1alpha1.SandboxClaimList
	if err := c.Objects.List(ctx, &claims, among); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(claims.Items, func(claim v1alpha1.SandboxClaim) bool {
		for key, value := range wanted {
			if has, found := claim.Spec.Metadata[key]; !found || has != value {
				return true
			}
		}
		return false
	}), nil
}

// lsByMetadata finds the claims itself, and has kubectl print them, so that all of its formats work.
func (o *lsOptions) lsByMetadata(cmd *cobra.Command, names []string) error {
	// kubectl can neither watch several named objects nor sort their table.
	if len(names) > 0 || slices.ContainsFunc([]string{"sessions", "watch", "sort-by"}, cmd.Flags().Changed) {
		return errors.New("--metadata cannot be combined with claim names, --sessions, --watch or --sort-by")
	}
	among := &client.ListOptions{Raw: &metav1.ListOptions{ // the server parses the selectors
		LabelSelector: cmd.Flag("selector").Value.String(),
		FieldSelector: cmd.Flag("field-selector").Value.String(),
	}}
	if !o.everywhere {
		among.Namespace = o.cluster.Namespace
	}
	claims, err := claimsWithMetadata(cmd.Context(), o.cluster, o.metadata, among)
	if err != nil {
		return err
	}
	flags := givenExcept(cmd, "metadata", "selector", "field-selector")
	if len(claims) == 0 { // kubectl refuses an empty file, and no claim has an empty name
		return o.kubectl.Run(cmd, nil, "get", append(flags, "--field-selector=metadata.name=", claimsResource)...)
	}
	var references bytes.Buffer
	for i := range claims {
		err := json.NewEncoder(&references).Encode(metav1.PartialObjectMetadata{
			TypeMeta:   metav1.TypeMeta{APIVersion: v1alpha1.SchemeGroupVersion.String(), Kind: "SandboxClaim"},
			ObjectMeta: metav1.ObjectMeta{Namespace: claims[i].Namespace, Name: claims[i].Name},
		})
		if err != nil {
			return err
		}
	}
	return o.kubectl.Run(cmd, &references, "get", append(flags, "--ignore-not-found", "--filename=-")...)
}

// releaseByMetadata goes on after an error, so that one claim does not keep a whole run's sandboxes alive.
func (o *releaseOptions) releaseByMetadata(ctx context.Context) error {
	claims, err := claimsWithMetadata(ctx, o.cluster, o.metadata, &client.ListOptions{Namespace: o.cluster.Namespace})
	if err != nil {
		return err
	}
	claims = slices.DeleteFunc(claims, func(claim v1alpha1.SandboxClaim) bool {
		return o.spec.AgentRuntime != "" && claim.RuntimeName() != o.spec.AgentRuntime
	})
	if len(claims) == 0 {
		fmt.Fprintln(o.Out, "nothing to release")
	}
	var errs []error
	for i := range claims {
		claim := &claims[i]
		// The UID spares a claim that has taken the name since the list.
		switch err := o.release(ctx, claim.Name, v1alpha1.SandboxReleaseSpec{UID: claim.UID, Now: o.spec.Now}); {
		case ctx.Err() != nil:
			return ctx.Err()
		case apierrors.IsConflict(err):
			fmt.Fprintf(o.Out, "claim %s has already ended\n", claim.Name)
		case err != nil:
			errs = append(errs, fmt.Errorf("claim %s: %w", claim.Name, err))
		}
	}
	return errors.Join(errs...)
}
