package v1alpha1

import (
	"cmp"
	"net/url"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"
)

// The volumes that the server gives the pod of an agent. An Agent may not use these names for its own volumes. A class that
// takes a browser session may not use the first two.
const (
	IdentityVolume = "identity"
	SessionVolume  = "sandbox-session"
	InputVolume    = "sandbox-input"
)

// ModelScope is the scope that an Agent with a model has.
func ModelScope(route string) string { return "models:" + route }

// HostOf gives the host and the port of a model's or a tool's URL; false if it is no valid one.
func HostOf(text string) (host string, port int32, ok bool) {
	u, err := url.Parse(text)
	if err != nil || u.User != nil || len(validation.IsDNS1123Subdomain(u.Hostname())) > 0 {
		return "", 0, false
	}
	usual := map[string]string{"http": "80", "https": "443"}[u.Scheme]
	number, err := strconv.ParseUint(cmp.Or(u.Port(), usual), 10, 16)
	return u.Hostname(), int32(number), err == nil && number > 0 && usual != ""
}

// ServiceOf gives the Service that a host names for the pods of a namespace; false if it names none.
func ServiceOf(host, namespace string) (types.NamespacedName, bool) {
	if !strings.Contains(host, ".") {
		return types.NamespacedName{Namespace: namespace, Name: host}, host != "" && host != "localhost"
	}
	if labels := strings.Split(strings.TrimSuffix(host, ".cluster.local"), "."); len(labels) == 3 && labels[2] == "svc" {
		return types.NamespacedName{Namespace: labels[1], Name: labels[0]}, true
	}
	return types.NamespacedName{}, false
}
