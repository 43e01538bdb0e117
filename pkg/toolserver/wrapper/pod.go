// Package wrapper brings a session into an agent's pod, and is the parent of an agent that knows nothing of sessions. It refuses to need anything of the
// image, to import Kubernetes, and to end an agent: that is for the server.
package wrapper

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/moby/sys/atomicwriter"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
)

const (
	// EvidenceVariable may name another source of evidence than defaultEvidenceURL. It is asked with ?runtime_data=<nonce>.
	EvidenceVariable = "ATTEST_EVIDENCE_URL"
	// defaultEvidenceURL is the REST API of a confidential-containers guest.
	defaultEvidenceURL = "http://127.0.0.1:8006/aa/evidence"

	pollSeconds = "20"
)

// errEnded is an answer of the pod endpoint that will not change.
var errEnded = errors.New("this pod can no longer get a session (see kubectl get agentsessions)")

// Pod is an agent's pod, seen from within.
type Pod struct {
	root             string // what the directories of agentapi are relative to
	api, evidenceURL string
	claimMode        bool
	log              *log.Logger
	now              func() time.Time
	after            func(time.Duration) <-chan time.Time
}

// New returns the pod in which this process runs.
func New() *Pod {
	return &Pod{
		api: os.Getenv(agentapi.APIVariable), evidenceURL: cmp.Or(os.Getenv(EvidenceVariable), defaultEvidenceURL),
		claimMode: os.Getenv(agentapi.DeliveryVariable) == "Bootstrap",
		log:       log.New(os.Stderr, "sandbox-tools: ", 0), now: time.Now, after: time.After,
	}
}

func (p *Pod) read(dir, name string) ([]byte, error) {
	return os.ReadFile(filepath.Join(p.root, dir, name))
}

func (p *Pod) readJSON(dir, name string, into any) error {
	data, err := p.read(dir, name)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, into)
}

// write replaces a file of the session in one step, so that the agent never reads half of it.
func (p *Pod) write(name string, data []byte) error {
	return atomicwriter.WriteFile(filepath.Join(p.root, agentapi.SessionDir, name), data, 0o600)
}

func (p *Pod) writeJSON(name string, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return p.write(name, data)
}

// post calls the pod endpoint, and gives the answer's body. It reads the pod's identity each time, because the kubelet replaces those files.
func (p *Pod) post(ctx context.Context, path string) ([]byte, error) {
	id, err := agentapi.ReadIdentity(filepath.Join(p.root, agentapi.IdentityDir, agentapi.TokenFile))
	if err != nil {
		return nil, err
	}
	answer, err := id.Call(ctx, http.MethodPost, p.api+path, nil)
	if refusal, ok := errors.AsType[*agentapi.Refusal](err); ok && (refusal.Code == http.StatusConflict || refusal.Code == http.StatusGone) {
		err = fmt.Errorf("%w: %w", errEnded, err)
	}
	return answer, err
}
