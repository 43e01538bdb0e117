package lifecycle

import (
	"reflect"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// A claim stores its settings as one value, spec.settings, so a new setting needs no code in this file. The settings
// that are named here have older fields of their own. Those take precedence, because claims that were written by hand
// or by an earlier release have nothing else.

// SetSettings stores the settings in a new claim. It leaves two to its caller: variables are sealed into the status,
// and spec.publicPreviews depends on the class.
func SetSettings(claim *v1alpha1.SandboxClaimSpec, settings v1alpha1.SandboxSettings) {
	claim.Metadata = settings.Metadata
	claim.SuspendAtEnd = settings.SuspendAtEnd
	claim.AutoResume = settings.AutoResume
	claim.RequireNoEgress = settings.RequireNoEgress || settings.NoNetwork

	settings.Variables = nil
	settings.Metadata = nil
	settings.PrivatePreviews = false
	if !equality.Semantic.DeepEqual(settings, v1alpha1.SandboxSettings{}) {
		claim.Settings = &settings
	}
}

// SettingsOf returns a claim's settings, without its variables.
func SettingsOf(claim *v1alpha1.SandboxClaimSpec) v1alpha1.SandboxSettings {
	settings := ptr.Deref(claim.Settings, v1alpha1.SandboxSettings{})
	settings.Metadata = claim.Metadata
	settings.SuspendAtEnd = claim.SuspendAtEnd
	settings.AutoResume = claim.AutoResume
	if !settings.NoNetwork { // which sets the older field too
		settings.RequireNoEgress = claim.RequireNoEgress
	}
	settings.PrivatePreviews = !claim.PublicPreviews
	return settings
}

// DifferingSetting returns the API name of the first setting that is asked for with another value than it has, or "".
// A setting that is empty or false is not asked for.
func DifferingSetting(asked, has v1alpha1.SandboxSettings) string {
	has.RequireNoEgress = has.RequireNoEgress || has.NoNetwork
	for field, value := range reflect.ValueOf(asked).Fields() {
		wanted := value.Interface()
		unset := reflect.Zero(field.Type).Interface()
		current := reflect.ValueOf(has).FieldByIndex(field.Index).Interface()
		if !equality.Semantic.DeepEqual(wanted, unset) && !equality.Semantic.DeepEqual(wanted, current) {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			return name
		}
	}
	return ""
}
