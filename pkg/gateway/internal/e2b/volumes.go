package e2b

import (
	"net/http"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
)

type volumeMount struct {
	Name string `json:"name"`
	Path string `json:"path"`
}

// listVolumes lists the data volumes of the runtime's classes. A volume's ID is its name.
func (x exchange) listVolumes() error {
	page, err := x.runtime.Search(x.r.Context(), v1alpha1.SandboxSearchSpec{Declared: true})
	if err != nil && !v1alpha1.IsUnknownSandbox(err) { // which means that the runtime has no ToolRegistry
		return err
	}
	volumes := []map[string]string{}
	for _, name := range page.Volumes {
		volumes = append(volumes, map[string]string{"volumeID": name, "name": name})
	}
	edge.WriteJSON(x.w, http.StatusOK, volumes)
	return nil
}
