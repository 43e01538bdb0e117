package cli

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// FlagsAnnotation is the annotation of a command whose text replaces the list of flags in its help.
const FlagsAnnotation = "flags"

// FlagGroups are the flags of a command, under the headings that its help shows.
type FlagGroups []*pflag.FlagSet

// Named returns the group with this heading, and adds it if it is new.
func (g *FlagGroups) Named(heading string) *pflag.FlagSet {
	for _, group := range *g {
		if group.Name() == heading {
			return group
		}
	}
	group := pflag.NewFlagSet(heading, pflag.ContinueOnError)
	group.SortFlags = false
	*g = append(*g, group)
	return group
}

// AddTo gives a command the groups. Its help lists them after the flags that it has already.
func (g *FlagGroups) AddTo(cmd *cobra.Command) {
	cmd.InitDefaultHelpFlag()
	sections := []string{"Flags:\n" + cmd.Flags().FlagUsages()}
	for _, group := range *g {
		sections = append(sections, group.Name()+":\n"+group.FlagUsages())
		cmd.Flags().AddFlagSet(group)
	}
	cmd.Annotations = map[string]string{FlagsAnnotation: strings.Join(sections, "\n")}
}
