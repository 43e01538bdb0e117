package e2b

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
)

// maxMissedLines is how many placeholders for lines that are no longer kept one answer has.
const maxMissedLines = 1000

type buildRequest struct {
	size
	// Alias is what older SDKs call the name.
	Name, Alias string
	Tags        []string
	// The class decides how large a sandbox may be, and how much disk it has.
	MaxCPUCount, MaxMemoryMB, MinFreeDiskMB int32
}

// requestBuild creates a build without a recipe, because that comes with a later request, perhaps to another replica.
func (x exchange) requestBuild() error {
	var in buildRequest
	if err := x.Decode(x.r, &in); err != nil {
		return err
	}
	if in.CPUCount < 0 || in.MemoryMB < 0 {
		return refuse(http.StatusBadRequest, "cpuCount and memoryMB must not be negative")
	}
	template, tag, hasTag := strings.Cut(cmp.Or(in.Name, in.Alias), ":")
	tags := in.Tags
	if hasTag || len(tags) == 0 {
		tags = slices.Insert(tags, 0, cmp.Or(tag, defaultTag[1:]))
	}
	names, err := namesOf(template, tags)
	if err != nil {
		return err
	}
	spec := v1alpha1.BuildStartSpec{Names: names, Keep: true}
	in.applyTo(&spec.Settings)
	build, err := x.runtime.StartBuild(x.r.Context(), string(uuid.NewUUID()), spec, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	edge.WriteJSON(x.w, http.StatusAccepted, map[string]any{
		"templateID": template, "buildID": build.ID, "public": false,
		"names": []string{template}, "aliases": []string{template}, "tags": tags,
	})
	return nil
}

func (x exchange) findUpload() error {
	hash := x.r.PathValue("hash")
	if !validation.IsFilesHash(hash) {
		return refuse(http.StatusBadRequest, "the hash of the files is not valid: give 64 hexadecimal digits")
	}
	found, err := x.runtime.FindUpload(x.r.Context(), hash)
	if err != nil {
		return err
	}
	// Only the caller gets this URL, so it does no harm if the caller has forged the headers.
	target := url.URL{
		Scheme: "http", Host: x.r.Host, Path: edge.UploadPath, RawQuery: url.Values{edge.UploadParameter: {found.Token}}.Encode(),
	}
	if x.r.TLS != nil || strings.HasPrefix(x.r.Header.Get("X-Forwarded-Proto"), "https") {
		target.Scheme = "https"
	}
	edge.WriteJSON(x.w, http.StatusCreated, map[string]any{"present": found.Present, "url": target.String()})
	return nil
}

// progress returns the build that the URL names.
func (x exchange) progress(logOffset int32) (v1alpha1.BuildInfo, error) {
	id := x.r.PathValue("build")
	if !validation.IsBuildID(id) {
		return v1alpha1.BuildInfo{}, refuse(http.StatusNotFound, "the build %.40q was not found", id)
	}
	return x.runtime.BuildProgress(x.r.Context(), id, logOffset)
}

func (x exchange) startBuild() error {
	var in recipeRequest
	if err := x.Decode(x.r, &in); err != nil {
		return err
	}
	build, err := x.progress(0) // otherwise a build that has expired would begin anew, without its names
	if err != nil {
		return err
	}
	recipe, err := in.recipe()
	if err == nil {
		err = x.chooseSource(&recipe, in.FromTemplate)
	}
	if err == nil {
		_, err = x.runtime.StartBuild(x.r.Context(), build.ID, v1alpha1.BuildStartSpec{Recipe: &recipe}, metav1.CreateOptions{})
	}
	if err != nil {
		return err
	}
	x.w.WriteHeader(http.StatusAccepted)
	return nil
}

// chooseSource has a recipe start from a snapshot, or else from a sandbox of the ToolRegistry.
func (x exchange) chooseSource(recipe *v1alpha1.BuildRecipe, template string) error {
	if slices.Contains(defaultTemplates, template) {
		return nil
	}
	snapshot, name, err := x.findSnapshot(template)
	switch {
	case err != nil:
		return err
	case snapshot != nil:
		recipe.Snapshot = name
		recipe.Sandbox = sandboxOf(*snapshot)
	case isSandboxName(template):
		recipe.Sandbox = template
	default:
		return refuseTemplate(template)
	}
	return nil
}

type logEntry struct {
	Timestamp time.Time `json:"timestamp"`
	Level     string    `json:"level"`
	Message   string    `json:"message"`
}

var buildStatuses = map[v1alpha1.SnapshotPhase]string{
	v1alpha1.SnapshotPending: "waiting", v1alpha1.SnapshotRunning: "building",
	v1alpha1.SnapshotReady: "ready", v1alpha1.SnapshotFailed: "error",
}

func (x exchange) buildStatus() error {
	offset, err := strconv.ParseUint(cmp.Or(x.r.URL.Query().Get("logsOffset"), "0"), 10, 31)
	if err != nil {
		return refuseParameter("logsOffset")
	}
	build, err := x.progress(int32(offset))
	if err != nil {
		return err
	}
	answer := map[string]any{
		"templateID": x.r.PathValue("id"), "buildID": build.ID, "status": buildStatuses[build.Phase],
		"logs": []string{}, "logEntries": logEntries(build.Log, int32(offset), x.Clock.Now()),
	}
	if build.Phase == v1alpha1.SnapshotFailed {
		step := "base"
		if build.FailedStep > 0 {
			step = strconv.Itoa(int(build.FailedStep))
		}
		answer["reason"] = map[string]string{"message": build.Message, "step": step}
	}
	edge.WriteJSON(x.w, http.StatusOK, answer)
	return nil
}

// logEntries has an empty entry for each line that is no longer kept, because the SDKs count entries for their offset.
func logEntries(log v1alpha1.BuildLog, offset int32, now time.Time) []logEntry {
	missed := int(max(log.Offset-offset, 0))
	entries := slices.Repeat([]logEntry{{Timestamp: now, Level: "debug"}}, min(missed, maxMissedLines))
	if missed <= maxMissedLines {
		for _, line := range log.Lines {
			entries = append(entries, logEntry{Timestamp: now, Level: "info", Message: line})
		}
	}
	return entries
}
