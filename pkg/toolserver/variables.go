package toolserver

import (
	"bytes"
	"encoding/json"
	"log"
	"net/http"
	"sync"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

// variablesFile keeps the claim's variables over a restart of the container. It is in the pod's memory, so they never reach a node's disk.
const variablesFile = "/dev/shm/.sandbox-variables"

// variables are environment variables that arrive after the start: the claim's own from the API server, or E2B's.
type variables struct {
	file string // empty if they are not stored

	mu      sync.Mutex
	values  process.Environment
	awaited bool // the claim has some, and they have not arrived
}

func loadVariables(file string, awaited bool) *variables {
	v := &variables{file: file}
	stored := json.Unmarshal(filesystem.ReadOwn(file), &v.values) == nil
	v.awaited = awaited && !stored
	return v
}

func (v *variables) get() (process.Environment, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.awaited {
		return nil, process.ErrNoVariables
	}
	return v.values, nil
}

// ServeHTTP takes a JSON object of names and values. Whoever can reach it can run commands anyway.
func (v *variables) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var values map[string]string
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxContent)).Decode(&values); err != nil {
		http.Error(w, "send a JSON object of names and values", http.StatusBadRequest)
		return
	}
	v.set(process.EnvironmentOf(values))
	w.WriteHeader(http.StatusNoContent)
}

func (v *variables) set(values process.Environment) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.values, v.awaited = values, false
	if v.file == "" {
		return
	}
	encoded, _ := json.Marshal(values) // strings cannot fail
	if err := filesystem.Replace(v.file, bytes.NewReader(encoded), 0o600); err != nil {
		log.Printf("after a restart, the variables will be missing until the sandbox is acquired again: %v", err)
	}
}
