// Package snapshot serves the routes of snapshotapi, and holds all other requests while a sandbox's files are listed,
// archived or restored, or it is being suspended.
package snapshot

import (
	"io"
	"log"
	"net/http"
	"strings"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/archive"
)

const (
	// defaultStallTimeout is the default of Config.StallTimeout.
	defaultStallTimeout = 30 * time.Second
	// maxMessage is the limit of snapshotapi.ResultTrailer.
	maxMessage = 1 << 10
)

// Config configures a Service.
type Config struct {
	// Sandbox is the UID of the Sandbox.
	Sandbox string
	Tree    *archive.Tree
	// Await holds requests until a snapshot has been restored.
	Await bool
	// StateDir is outside the Tree, and survives a restart of the container.
	StateDir string
	// StallTimeout is how long one read or write of an archive may take. Zero means 30 seconds.
	StallTimeout time.Duration
	// Template is nil if the sandbox knows no templates.
	Template Template
	// Stage is nil if the sandbox runs no builds.
	Stage Stage
	// Certificates is nil if the sandbox needs none.
	Certificates Certificates
	// RemoveStaleLocks removes pid files and the locks of X servers after a restore, unless that is for a build.
	RemoveStaleLocks bool
}

// Certificates are files that depend on the sandbox, and not on its snapshot.
type Certificates interface {
	// InstallCertificates is called after the listing and after each restore, while no request is served.
	InstallCertificates()
}

func (s *Service) installCertificates() {
	if s.config.Certificates != nil {
		s.config.Certificates.InstallCertificates()
	}
}

// Stage is the part of a build that runs in a sandbox.
type Stage interface {
	// Export writes what takes the place of a snapshot if later stages copy from this one, and reports whether they do.
	Export(out io.Writer) (isStage bool, _ error)
}

// Template is what a sandbox's archives have beside its files. No request is served while Adopt runs.
type Template interface {
	// Encoded returns the text for the next archive; empty if the sandbox is not from a template.
	Encoded() string
	// Adopt applies the text of an archive that has been restored, and with start runs its start command.
	Adopt(encoded string, start bool) error
}

// Service takes and restores the snapshots of one sandbox.
type Service struct {
	config Config
	gate   *gate
	// restarts is how often the tool server has run in this pod before.
	restarts int
	// baseline or listErr is set before the gate lets any request pass.
	baseline *archive.Baseline
	listErr  error
	stopped  stopped
}

// New returns a Service that holds requests until List has returned.
func New(config Config) *Service {
	if config.StallTimeout == 0 {
		config.StallTimeout = defaultStallTimeout
	}
	_, restoredBefore := readMarker(config.StateDir)
	return &Service{
		config:   config,
		gate:     newGate(config.StateDir, config.Await || restoredBefore),
		restarts: countStart(config.StateDir),
	}
}

// List records the image's files, and returns how many bytes of memory that takes. If it fails, only snapshots do.
func (s *Service) List() int64 {
	defer s.gate.update(func(now *state) { now.listed = true })
	s.baseline, s.listErr = s.config.Tree.List()
	s.installCertificates()
	if s.listErr != nil {
		log.Printf("no snapshot can be taken, because the image's files cannot be listed: %v", s.listErr)
		return 0
	}
	return s.baseline.Size()
}

// Register adds the routes to a mux. Other requests reach next through the gate.
func (s *Service) Register(mux *http.ServeMux, next http.Handler) {
	mux.Handle("GET "+snapshotapi.ArchivePath, s.RefuseOtherSandboxes(s.take))
	mux.Handle("PUT "+snapshotapi.ArchivePath, s.RefuseOtherSandboxes(s.restore))
	mux.Handle("PUT "+snapshotapi.SuspensionPath, s.RefuseOtherSandboxes(s.reportFailure))
	mux.Handle("DELETE "+snapshotapi.SuspensionPath, s.RefuseOtherSandboxes(s.reportFailure))
	mux.Handle("/", s.gate.hold(next))
}

// RefuseOtherSandboxes refuses a request that is meant for an earlier pod with the same address.
func (s *Service) RefuseOtherSandboxes(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get(snapshotapi.SandboxParameter) != s.config.Sandbox {
			http.Error(w, "this pod belongs to another sandbox", http.StatusMisdirectedRequest)
			return
		}
		next(w, r)
	}
}

// printable returns an error as one line of ASCII that fits into a trailer.
func printable(err error) string {
	text := strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return ' '
		}
		return r
	}, err.Error())
	return text[:min(len(text), maxMessage)]
}
