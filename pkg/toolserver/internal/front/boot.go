package front

import (
	"errors"
	"net/http"
)

// bootIDHeader has the random ID of this start of the tool server. A caller that passes it back learns when the
// container has restarted or the pod was replaced, before its request can do anything in the new one.
const bootIDHeader = "Omnia-Boot-Id"

var errOtherBoot = errors.New("the sandbox has restarted or has a new pod, so its processes and its files outside " +
	"of volumes are lost: begin again in a new sandbox, or leave bootID out to use this one")

func (f *Front) health(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set(bootIDHeader, f.bootID)
	w.WriteHeader(http.StatusNoContent)
}

// refuseOtherBoots answers in plain HTTP on every route, because Connect has no code for this.
func (f *Front) refuseOtherBoots(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if expected := r.URL.Query().Get("bootID"); expected != "" && expected != f.bootID {
			writeError(w, r, errOtherBoot)
			return
		}
		next(w, r)
	}
}
