package front

import "net/http"

// samples serves the format of package sandboxmetrics. A sandbox's token does not open this route, because a stream
// counts as use. The gateway and the page call it themselves.
func (f *Front) samples(w http.ResponseWriter, r *http.Request) error {
	writeJSON(w, http.StatusOK, f.Metrics.Samples(r.URL.Query().Get("history") == "true"))
	return nil
}
