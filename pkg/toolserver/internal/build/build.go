// Package build runs the steps of a template in its sandbox, and keeps their log. A build goes on without the server
// that has started it.
package build

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/archive"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/template"
)

const (
	// maxRecipe is more than the API server accepts.
	maxRecipe = 2 << 20
	// reportWait is how long a report waits for the end of the build.
	reportWait = 5 * time.Second
)

// Builder serves the routes of snapshotapi for the one build that a sandbox may have.
type Builder struct {
	// Tree has the files that later stages may copy.
	Tree *archive.Tree
	// Image is nil without full root.
	Image *Image
	// Network may be nil.
	Network Network
	// Notices adds refused hosts and a full disk to a notice. It is set if Network is.
	Notices func(notice string) string

	serving  context.Context
	template *template.Current
	log      buildLog
	ended    chan struct{}

	mu      sync.Mutex
	uploads map[string]*upload
	state   snapshotapi.BuildState
	// exports are the sources that later stages copy; nil until such a stage has succeeded.
	exports []string
}

// Network is what a build needs of the sandbox's network.
type Network interface {
	// InstallCertificates repairs the system's certificate store, which a step may have replaced.
	InstallCertificates()
	// RemoveCertificates keeps them out of the files that later stages copy.
	RemoveCertificates()
}

// upload is an archive for COPY steps. Its file has no name, so no step and no snapshot sees it.
type upload struct {
	filesystem.Buffer
	size int64
}

// New returns a Builder whose steps are killed when serving ends.
func New(serving context.Context, current *template.Current) *Builder {
	return &Builder{serving: serving, template: current, ended: make(chan struct{}), uploads: map[string]*upload{}}
}

// ReceiveFiles serves snapshotapi.BuildFilesPath.
func (b *Builder) ReceiveFiles(w http.ResponseWriter, r *http.Request) {
	received := &upload{}
	var err error
	if received.size, err = io.Copy(io.NewOffsetWriter(received, 0), r.Body); err != nil {
		received.Close()
		_, _ = io.Copy(io.Discard, r.Body) // the store would miss an answer while it sends
		http.Error(w, err.Error(), http.StatusUnprocessableEntity)
		return
	}
	hash := r.URL.Query().Get(snapshotapi.FilesParameter)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.state.Started || b.uploads[hash] != nil {
		received.Close()
	} else {
		b.uploads[hash] = received
	}
	w.WriteHeader(http.StatusNoContent)
}

// Start serves a PUT of snapshotapi.BuildPath.
func (b *Builder) Start(w http.ResponseWriter, r *http.Request) {
	var recipe snapshotapi.Recipe
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRecipe)).Decode(&recipe); err != nil {
		http.Error(w, "send a recipe as JSON", http.StatusBadRequest)
		return
	}
	all := snapshotapi.SplitStages("", recipe.Steps)
	if recipe.StageIndex < 0 || int(recipe.StageIndex) >= len(all) {
		http.Error(w, "the recipe has no such stage", http.StatusBadRequest)
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.state.Started {
		b.state.Started = true
		b.log.beginAt(recipe.LogOffset)
		go b.run(&steps{
			recipe: recipe, stage: all[recipe.StageIndex], later: all[recipe.StageIndex+1:], image: b.Image,
			base: b.template.Base, uploads: b.uploads, log: &b.log, settings: b.template.Get(), network: b.Network,
			notices: b.Notices,
		})
	}
	w.WriteHeader(http.StatusNoContent)
}

func (b *Builder) run(steps *steps) {
	defer close(b.ended)
	failedStep, err := steps.runAll(b.serving)
	for _, received := range b.uploads {
		received.Close()
	}
	if b.serving.Err() != nil {
		return // A killed step is not the recipe's fault. The server will report the loss of the sandbox.
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.state.Ended = true
	if err != nil {
		b.state.Failure = err.Error()
		b.state.FailedStep = int32(failedStep)
		b.log.addOmitted()
		b.state.Conflict = steps.conflict()
		return
	}
	b.template.Set(steps.result())
	b.exports = steps.exports()
}

// Report serves a GET of snapshotapi.BuildPath.
func (b *Builder) Report(w http.ResponseWriter, r *http.Request) {
	offset, err := strconv.Atoi(r.URL.Query().Get(snapshotapi.OffsetParameter))
	wantsEnd := err != nil
	if wantsEnd && b.current().Started {
		select {
		case <-b.ended:
		case <-time.After(reportWait):
		case <-r.Context().Done():
		}
	}
	state := b.current() // before the log, which is complete once the build has ended
	if wantsEnd {
		state.Log = b.log.tail()
	} else {
		state.Log = b.log.from(offset)
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(state) // the caller has gone
}

func (b *Builder) current() snapshotapi.BuildState {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.state
}
