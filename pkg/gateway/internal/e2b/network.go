package e2b

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
)

const (
	// allTraffic is the SDKs' ALL_TRAFFIC.
	allTraffic = "0.0.0.0/0"
	// internetAccess is an option of the network only in an update.
	internetAccess = "allow_internet_access"
)

// hostSetter is not part of Runtime, which other programs may have implemented without it.
type hostSetter interface {
	SetHosts(context.Context, *v1alpha1.SandboxInfo, v1alpha1.AllowedHosts) error
}

var _ hostSetter = core.Runtime{}

// network has E2B's options for a sandbox's network.
type network map[string]any

// checkOnly refuses any option other than these, unless it is empty.
func (n network) checkOnly(supported ...string) error {
	for _, name := range slices.Sorted(maps.Keys(n)) {
		if !isEmpty(n[name]) && !slices.Contains(supported, name) {
			return refuse(http.StatusBadRequest, "network.%.40s is not supported: "+
				"a sandbox's class defines its network access, so use kubectl sandbox allow", name)
		}
	}
	return nil
}

func isEmpty(value any) bool {
	switch value := value.(type) {
	case []any:
		return len(value) == 0
	case map[string]any:
		return len(value) == 0
	}
	return value == nil
}

func (n network) deniesAll() bool {
	denied, _ := n["denyOut"].([]any)
	return slices.Contains(denied, any(allTraffic))
}

// allowed returns allowOut, which takes precedence over any denial, or nil. The server refuses an address in it.
func (n network) allowed() *v1alpha1.AllowedHosts {
	if isEmpty(n["allowOut"]) {
		return nil
	}
	entries, isList := n["allowOut"].([]any)
	if !isList {
		entries = []any{n["allowOut"]}
	}
	list := &v1alpha1.AllowedHosts{}
	for _, entry := range entries {
		host := strings.ToLower(fmt.Sprint(entry))
		if host == allTraffic {
			host = v1alpha1.AllHosts
		}
		list.Allow = append(list.Allow, host)
	}
	return list
}

// applyTo translates the options of a create.
func (n network) applyTo(settings *v1alpha1.SandboxSettings, hasInternet bool) error {
	settings.PrivatePreviews = !isEmpty(n["allowPublicTraffic"]) && n["allowPublicTraffic"] != true
	if settings.Hosts = n.allowed(); settings.Hosts == nil {
		settings.NoNetwork = !hasInternet || n.deniesAll()
		// Only a sandbox that reaches nothing is sure to avoid some addresses.
		settings.RequireNoEgress = !hasInternet || !isEmpty(n["denyOut"])
	}
	return n.checkOnly("allowOut", "denyOut", "allowPublicTraffic")
}

// startWithHosts is start, except that a class without network accepts any list of hosts.
func (x exchange) startWithHosts(spec v1alpha1.SandboxAcquireSpec,
	timeout time.Duration) (v1alpha1.SandboxAcquireStatus, error) {
	if spec.Settings.Hosts == nil {
		return x.start(spec, timeout)
	}
	offline := *spec.DeepCopy()
	offline.Settings.Hosts = nil
	offline.Settings.RequireNoEgress = true
	status, err := x.start(offline, timeout)
	hasNetwork := err != nil && core.Classify(err).Reason == v1alpha1.StatusReasonEgressNotExcluded
	if hasNetwork || v1alpha1.IsDeclarationMismatch(err) { // a repeated request finds the sandbox with its list
		return x.start(spec, timeout)
	}
	return status, err
}

// replacement translates an update, in which an omitted option is cleared.
func (n network) replacement() (v1alpha1.AllowedHosts, error) {
	if err := n.checkOnly("allowOut", "denyOut", internetAccess); err != nil {
		return v1alpha1.AllowedHosts{}, err
	}
	switch allowed := n.allowed(); {
	case allowed != nil:
		return *allowed, nil
	case n.deniesAll(), n[internetAccess] != nil && n[internetAccess] != true:
		return v1alpha1.AllowedHosts{}, nil
	case !isEmpty(n["denyOut"]):
		return v1alpha1.AllowedHosts{}, refuse(http.StatusBadRequest,
			"network.denyOut can only deny all traffic: name the hosts that the sandbox needs in allowOut")
	}
	return v1alpha1.AllowedHosts{Allow: []string{v1alpha1.AllHosts}}, nil
}

func (x exchange) updateNetwork() error {
	setter, ok := x.runtime.(hostSetter)
	if !ok {
		return refuse(http.StatusNotImplemented, "this gateway cannot change a sandbox's network")
	}
	var in network
	if err := x.Decode(x.r, &in); err != nil {
		return err
	}
	list, err := in.replacement()
	if err != nil {
		return err
	}
	return x.change("the sandbox is paused: connect to it first", func(info *v1alpha1.SandboxInfo) error {
		return setter.SetHosts(x.r.Context(), info, list)
	})
}
