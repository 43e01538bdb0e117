package e2b

import (
	"cmp"
	"math"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
)

// defaultTag is what E2B appends to a name or an ID without a tag. Any other tag is a part of the snapshot's name.
const defaultTag = ":default"

var snapshotPattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.:-]{0,127}$`)

// parseSnapshot returns the name or ID in one of E2B's references, and whether any snapshot can have it.
func parseSnapshot(reference string) (snapshot string, valid bool) {
	snapshot = strings.TrimSuffix(reference, defaultTag)
	return snapshot, snapshotPattern.MatchString(snapshot)
}

// referenceTo reverses parseSnapshot. Its result always has a tag, so a create never takes it for a sandbox of the
// ToolRegistry.
func referenceTo(snapshot string) string {
	if strings.Contains(snapshot, ":") && !strings.HasSuffix(snapshot, defaultTag) {
		return snapshot
	}
	return snapshot + defaultTag
}

type snapshotInfo struct {
	SnapshotID string   `json:"snapshotID"`
	Names      []string `json:"names"`
}

// describeSnapshot identifies a snapshot by its name, as E2B does, so the identifier follows the name when that moves.
func describeSnapshot(snapshot v1alpha1.SnapshotInfo) snapshotInfo {
	out := snapshotInfo{SnapshotID: referenceTo(cmp.Or(snapshot.Name, snapshot.ID)), Names: []string{}}
	if snapshot.Name != "" {
		out.Names = append(out.Names, out.SnapshotID)
	}
	return out
}

func (x exchange) createSnapshot() error {
	var in struct {
		Name   string
		Memory bool
	}
	if err := x.Decode(x.r, &in); err != nil {
		return err
	}
	if in.Memory { // Unlike for a pause, no SDK sends it unless the program asks.
		return refuse(http.StatusBadRequest,
			"a snapshot has files, and cannot keep memory or processes: leave the mode out, or use 'filesystem'")
	}
	name, valid := parseSnapshot(in.Name)
	if in.Name != "" && !valid {
		return refuse(http.StatusBadRequest, "the name %.140q is not valid: "+
			"give at most 128 letters, digits, '_', '.', ':' and '-', beginning with a letter or a digit", in.Name)
	}
	source, err := x.find()
	if err != nil {
		return err
	}
	snapshot, err := x.takeSnapshot(source, v1alpha1.SnapshotTakeSpec{Name: name, Keep: true})
	if err != nil {
		return err
	}
	edge.WriteJSON(x.w, http.StatusCreated, describeSnapshot(snapshot))
	return nil
}

func (x exchange) takeSnapshot(source *v1alpha1.SandboxInfo,
	spec v1alpha1.SnapshotTakeSpec) (v1alpha1.SnapshotInfo, error) {
	// The SDKs retry some statuses, and send no idempotency key by which the repeated request could be recognised.
	x.w.Header().Set("Should-Retry", "false")
	return x.runtime.AwaitSnapshot(core.GuardFiles(x.r.Context(), x.r), source, spec)
}

func (x exchange) listSnapshots() error {
	query, err := x.query()
	if err != nil {
		return err
	}
	spec, canMatch, err := snapshotSearchOf(query)
	if err != nil {
		return err
	}
	var page v1alpha1.SnapshotSearchStatus
	if canMatch {
		if page, err = x.runtime.SearchSnapshots(x.r.Context(), spec); err != nil {
			return err
		}
	}
	items := make([]snapshotInfo, len(page.Items))
	for i, snapshot := range page.Items {
		items[i] = describeSnapshot(snapshot)
	}
	x.writePage(items, page.Continue)
	return nil
}

// snapshotSearchOf never ignores a filter, because a caller may go on to delete all that it gets. canMatch is false if
// a filter has a value that no snapshot can have.
func snapshotSearchOf(query url.Values) (spec v1alpha1.SnapshotSearchSpec, canMatch bool, _ error) {
	validName, validSandbox := true, true
	for name, values := range query {
		if len(values) > 1 {
			return spec, false, refuseRepeated(name)
		}
		switch name {
		case "name":
			spec.Snapshot, validName = parseSnapshot(values[0])
		case "sandboxID":
			spec.ClaimUID, validSandbox = callertoken.UIDOf(values[0])
		case "nextToken":
			spec.Continue = values[0]
		case "limit":
			limit, err := strconv.ParseInt(values[0], 10, 32)
			if err != nil {
				return spec, false, refuseParameter(name)
			}
			spec.Limit = int32(limit)
		default:
			return spec, false, refuseParameter(name)
		}
	}
	return spec, validName && validSandbox, nil
}

// findSnapshot returns the snapshot that a template means, or nil if the runtime has none. It also returns what to call
// it in an acquire. A name is passed on as it is, because it may move to a newer snapshot meanwhile.
func (x exchange) findSnapshot(template string) (_ *v1alpha1.SnapshotInfo, name string, _ error) {
	name, valid := parseSnapshot(template)
	if !valid {
		return nil, "", nil
	}
	snapshot, err := x.searchSnapshot(name)
	if _, tag, _ := strings.Cut(name, ":"); snapshot == nil && err == nil && validation.IsBuildID(tag) {
		if snapshot, err = x.resultOf(tag); snapshot != nil {
			name = snapshot.ID
		}
	}
	return snapshot, name, err
}

// resultOf returns the snapshot that a build has made, or has found in the cache.
func (x exchange) resultOf(buildID string) (*v1alpha1.SnapshotInfo, error) {
	if made, err := x.searchSnapshot(buildID); made != nil || err != nil {
		return made, err
	}
	build, err := x.runtime.BuildProgress(x.r.Context(), buildID, math.MaxInt32)
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil || build.SnapshotID == "" {
		return nil, err
	}
	return x.searchSnapshot(build.SnapshotID)
}

func (x exchange) searchSnapshot(name string) (*v1alpha1.SnapshotInfo, error) {
	page, err := x.runtime.SearchSnapshots(x.r.Context(), v1alpha1.SnapshotSearchSpec{Snapshot: name})
	if err != nil || len(page.Items) == 0 {
		return nil, ignoreForbidden(err)
	}
	return &page.Items[0], nil
}

// ignoreForbidden lets a caller whose Role does not allow snapshots use the calls that only look for one.
func ignoreForbidden(err error) error {
	if apierrors.IsForbidden(err) {
		return nil
	}
	return err
}

// sandboxOf returns the name that a snapshot's origin has in the ToolRegistry.
func sandboxOf(snapshot v1alpha1.SnapshotInfo) string { return path.Dir(snapshot.Origin.Handle) }

// handleFor returns the handle of a new sandbox of that name.
func handleFor(snapshot v1alpha1.SnapshotInfo) string { return sandboxOf(snapshot) + "/default" }
