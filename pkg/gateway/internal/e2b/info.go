package e2b

import (
	"cmp"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
)

const (
	// envdVersion switches the SDKs' features on. The last of them is allowNetworkMounts of watchDir.
	envdVersion = "0.6.4"
	// noPreviews keeps getHost from naming a host of E2B's.
	noPreviews = "previews-are-disabled.invalid"
)

// never is the endAt of a sandbox that has none. The SDKs need a time.
var never = metav1.Date(9999, time.January, 1, 0, 0, 0, 0, time.UTC)

// identity is in every answer about a sandbox.
type identity struct {
	SandboxID   string `json:"sandboxID"`
	TemplateID  string `json:"templateID"`
	ClientID    string `json:"clientID"`
	EnvdVersion string `json:"envdVersion"`
	Domain      string `json:"domain"`
}

func (x exchange) identify(info *v1alpha1.SandboxInfo) identity {
	return identity{
		SandboxID: callertoken.SandboxID(info.ClaimUID), TemplateID: templateOf(info), ClientID: "omnia",
		EnvdVersion: envdVersion, Domain: cmp.Or(x.PreviewHost, noPreviews),
	}
}

// access has one token twice, because the code interpreter's SDK sends only the second to its contexts.
type access struct {
	identity
	EnvdAccessToken    string `json:"envdAccessToken"`
	TrafficAccessToken string `json:"trafficAccessToken"`
}

func (x exchange) accessTo(status v1alpha1.SandboxAcquireStatus) access {
	return access{identity: x.identify(status.Info), EnvdAccessToken: status.Token, TrafficAccessToken: status.Token}
}

type details struct {
	identity
	StartedAt    metav1.MicroTime  `json:"startedAt"`
	EndAt        metav1.Time       `json:"endAt"`
	CPUCount     int64             `json:"cpuCount"`
	MemoryMB     int64             `json:"memoryMB"`
	DiskSizeMB   int64             `json:"diskSizeMB"`
	State        string            `json:"state"`
	Metadata     map[string]string `json:"metadata,omitempty"`
	VolumeMounts []volumeMount     `json:"volumeMounts,omitempty"`
	Lifecycle    struct {
		OnTimeout  string `json:"onTimeout"`
		AutoResume bool   `json:"autoResume"`
	} `json:"lifecycle"`
	// The Python SDK fails without these two. The first is always null, because a sandbox has no retention of its own.
	PausedRetentionSeconds *int64       `json:"pausedRetentionSeconds"`
	ExpiresAt              *metav1.Time `json:"expiresAt"`
}

func (x exchange) describe(info *v1alpha1.SandboxInfo) details {
	out := details{
		identity: x.identify(info), StartedAt: info.CreatedAt, EndAt: *cmp.Or(info.EndAt, &never), State: "running", Metadata: info.Metadata,
		CPUCount: valueOf(info.CPU), MemoryMB: valueOf(info.Memory) >> 20, DiskSizeMB: valueOf(info.Disk) >> 20,
		ExpiresAt: info.RetainedUntil,
	}
	for _, mount := range info.Volumes {
		out.VolumeMounts = append(out.VolumeMounts, volumeMount{Name: mount.Name, Path: mount.MountPath})
	}
	if info.State == v1alpha1.StateSuspended {
		out.State = "paused"
	}
	out.Lifecycle.OnTimeout, out.Lifecycle.AutoResume = "kill", info.AutoResume
	if info.SuspendAtEnd {
		out.Lifecycle.OnTimeout = "pause"
	}
	return out
}

// valueOf rounds a limit up, and is zero if there is none.
func valueOf(limit *resource.Quantity) int64 {
	if limit == nil {
		return 0
	}
	return limit.Value()
}

func (x exchange) get() error {
	info, err := x.find()
	if err == nil {
		edge.WriteJSON(x.w, http.StatusOK, x.describe(info))
	}
	return err
}

func (x exchange) list() error {
	query, err := x.query()
	if err != nil {
		return err
	}
	spec, err := searchOf(query)
	if err != nil {
		return err
	}
	var page v1alpha1.SandboxSearchStatus
	if query.Has("template") {
		page, err = x.searchTemplate(spec, query.Get("template"))
	} else {
		page, err = x.runtime.Search(x.r.Context(), spec)
	}
	if err != nil {
		return err
	}
	items := make([]details, len(page.Items))
	for i := range items {
		items[i] = x.describe(&page.Items[i])
	}
	x.writePage(items, page.Continue)
	return nil
}

func (x exchange) query() (url.Values, error) {
	query, err := url.ParseQuery(x.r.URL.RawQuery)
	if err != nil {
		return nil, refuse(http.StatusBadRequest, "reading the query: %v: escape its values", err)
	}
	return query, nil
}

func (x exchange) writePage(items any, nextToken string) {
	if nextToken != "" {
		x.w.Header().Set("X-Next-Token", nextToken)
	}
	edge.WriteJSON(x.w, http.StatusOK, items)
}

func refuseRepeated(parameter string) error {
	return refuse(http.StatusBadRequest, "the parameter %.40q is repeated: give it once", parameter)
}

func refuseParameter(parameter string) error {
	return refuse(http.StatusBadRequest, "the parameter %.40q is not known, or has a value that is not valid", parameter)
}

var states = map[string][]v1alpha1.SandboxState{"running": {v1alpha1.StateStarting, v1alpha1.StateRunning}, "paused": {v1alpha1.StateSuspended}}

// searchOf refuses a filter that it does not know, because a caller may go on to kill all that it gets.
func searchOf(query url.Values) (spec v1alpha1.SandboxSearchSpec, _ error) {
	for name := range query {
		if len(query[name]) > 1 && name != "state" {
			return spec, refuseRepeated(name)
		}
		value, valid := query.Get(name), true
		switch name {
		case "metadata":
			spec.Metadata, valid = metadataOf(value)
		case "state":
			for state := range strings.SplitSeq(strings.Join(query[name], ","), ",") {
				spec.States = append(spec.States, states[state]...)
				valid = valid && (state == "" || states[state] != nil)
			}
		case "template": // list resolves it
		case "startedAfter":
			at, err := time.Parse(time.RFC3339, value)
			spec.CreatedAfter, valid = &metav1.Time{Time: at}, err == nil
		case "order":
			spec.OldestFirst, valid = value == "asc", value == "asc" || value == "desc"
		case "limit":
			limit, err := strconv.ParseInt(value, 10, 32)
			spec.Limit, valid = int32(limit), err == nil
		case "nextToken":
			spec.Continue = value
		default:
			valid = false
		}
		if !valid {
			return spec, refuseParameter(name)
		}
	}
	return spec, nil
}

// metadataOf reads a query string whose keys and values the SDKs have escaped once more. A key may appear only once.
func metadataOf(text string) (map[string]string, bool) {
	pairs, err := url.ParseQuery(text)
	if err != nil {
		return nil, false
	}
	metadata := map[string]string{}
	for escaped := range pairs {
		key, ofKey := url.PathUnescape(escaped)
		value, ofValue := url.PathUnescape(pairs.Get(escaped))
		if _, repeated := metadata[key]; ofKey != nil || ofValue != nil || repeated || len(pairs[escaped]) > 1 {
			return nil, false
		}
		metadata[key] = value
	}
	return metadata, true
}
