package environment

import (
	"bytes"
	"encoding/json"
	"log"
	"net/http"
	"sync"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

// VariablesFile keeps the claim's variables over a restart of the container. It is in the pod's memory, so they never reach a node's disk.
const VariablesFile = "/dev/shm/.sandbox-variables"

// maxVariables limits the bytes of a claim's variables in JSON.
const maxVariables = 1 << 20

// Variables are environment variables that arrive after the start: the claim's own from the API server, or E2B's.
type Variables struct {
	File string // empty if they are not stored

	mu      sync.Mutex
	values  process.Environment
	Awaited bool // the claim has some, and they have not arrived
}

func LoadVariables(file string, awaited bool) *Variables {
	v := &Variables{File: file}
	stored := json.Unmarshal(filesystem.ReadOwn(file), &v.values) == nil
	v.Awaited = awaited && !stored
	return v
}

func (v *Variables) Get() (process.Environment, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.Awaited {
		return nil, process.ErrNoVariables
	}
	return v.values, nil
}

// ServeHTTP takes a JSON object of names and values. Whoever can reach it can run commands anyway.
func (v *Variables) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var values map[string]string
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxVariables)).Decode(&values); err != nil {
		http.Error(w, "send a JSON object of names and values", http.StatusBadRequest)
		return
	}
	v.Set(process.EnvironmentOf(values))
	w.WriteHeader(http.StatusNoContent)
}

func (v *Variables) Set(values process.Environment) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.values, v.Awaited = values, false
	if v.File == "" {
		return
	}
	encoded, _ := json.Marshal(values) // strings cannot fail
	if err := filesystem.Replace(v.File, bytes.NewReader(encoded), 0o600); err != nil {
		log.Printf("after a restart, the variables will be missing until the sandbox is acquired again: %v", err)
	}
}
