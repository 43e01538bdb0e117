package validation

import (
	"fmt"
	"path"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
	utilvalidation "k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// Each member stores the whole group, and its pod has the names in a variable.
const maxMemberNetworks, maxAliasesSize = 16, 4 << 10

// Both are as lenient as Compose.
var (
	networkName = regexp.MustCompile(`^[\w.-]{1,63}$`)
	memberAlias = regexp.MustCompile(`^\w[\w.-]{0,252}$`)
)

// numericHost matches the names that resolvers read as an address.
var numericHost = regexp.MustCompile(`^[\d.]+$`)

func validateGroup(spec *sandbox.SandboxAcquireSpec, at *field.Path) field.ErrorList {
	if spec.Settings == nil || spec.Settings.Group == nil {
		return nil
	}
	members, membersAt := spec.Settings.Group.Members, at.Child("settings", "group", "members")
	if len(members) > v1alpha1.MaxGroupMembers {
		return field.ErrorList{field.TooMany(membersAt, len(members), v1alpha1.MaxGroupMembers)}
	}
	if size := aliasesSize(members); size > maxAliasesSize {
		return field.ErrorList{field.Invalid(membersAt, field.OmitValueType{},
			fmt.Sprintf("has %d bytes of aliases, but the limit is %d KiB: drop some", size, maxAliasesSize>>10))}
	}
	var errs field.ErrorList
	names := sets.New[string]()
	for i, member := range members {
		if names.Has(member.Name) {
			errs = append(errs, field.Duplicate(membersAt.Index(i).Child("name"), member.Name))
		}
		names.Insert(member.Name)
		errs = append(errs, validateMember(member, membersAt.Index(i))...)
	}
	if !names.Has(path.Base(spec.Handle)) {
		errs = append(errs, field.Invalid(at.Child("handle"), spec.Handle,
			"its instance must be the name of one of settings.group.members"))
	}
	if spec.Settings.SuspendAtEnd {
		errs = append(errs, field.Forbidden(at.Child("settings", "suspendAtEnd"),
			"a group cannot be suspended: drop it"))
	}
	return errs
}

// aliasesSize counts a separator for each, so that it bounds their number too.
func aliasesSize(members []sandbox.GroupMember) (size int) {
	for _, member := range members {
		for _, network := range member.Networks {
			for _, alias := range network.Aliases {
				size += len(alias) + 1
			}
		}
	}
	return size
}

func validateMember(member sandbox.GroupMember, at *field.Path) field.ErrorList {
	if len(utilvalidation.IsDNS1123Label(member.Name)) > 0 {
		return field.ErrorList{field.Invalid(at.Child("name"), member.Name,
			"must be a DNS label in lower case, such as db: give any other name as an alias")}
	}
	if len(member.Networks) > maxMemberNetworks {
		return field.ErrorList{field.TooMany(at.Child("networks"), len(member.Networks), maxMemberNetworks)}
	}
	errs := validateMemberHost(member.Name, at.Child("name"))
	for i, network := range member.Networks {
		at := at.Child("networks").Index(i)
		if !networkName.MatchString(network.Name) {
			errs = append(errs, field.Invalid(at.Child("name"), network.Name,
				"must have 1 to 63 letters, digits, '_', '.' or '-'"))
		}
		for j, alias := range network.Aliases {
			errs = append(errs, validateMemberHost(alias, at.Child("aliases").Index(j))...)
		}
	}
	return errs
}

func validateMemberHost(name string, at *field.Path) field.ErrorList {
	if memberAlias.MatchString(name) && !numericHost.MatchString(name) && !strings.EqualFold(name, "localhost") {
		return nil
	}
	return field.ErrorList{field.Invalid(at, name,
		"must be a host name such as db.example.com, and neither a number, an address nor localhost")}
}

func validateGroupsAllowed(spec *sandbox.SandboxClassSpec, at *field.Path) field.ErrorList {
	var why string
	switch {
	case !spec.FullRoot || !spec.GatewayOnly:
		why = "needs fullRoot and gatewayOnly: set both to true"
	case len(spec.Ports) > 1:
		why = "allows only the tool server's port in ports, and members need no others there: remove them"
	case spec.Readiness != nil:
		why = readinessIsOurs
	default:
		return nil
	}
	return field.ErrorList{field.Forbidden(at, why+", or drop groups")}
}
