package snapshotstore_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore/storetest"
)

func TestTake_ThePodHasOmittedPaths_ReturnsThemAsAShortPrintableText(t *testing.T) {
	t.Parallel()
	store := storetest.Start(t, newDirectory(t).Configure)
	pod := storetest.NewPod(t, func(w http.ResponseWriter, r *http.Request) {
		storetest.Sends(storetest.Random(10))(w, r)
		w.Header().Set(http.TrailerPrefix+snapshotapi.OmittedTrailer, "/a\u202e"+strings.Repeat("b", 3000))
	})
	archive, err := store.Take(t.Context(), storetest.TakeOrder(storetest.Key, pod), func(int64) {})
	require.NoError(t, err)
	assert.Regexp(t, "^/a b+$", archive.Omitted)
	assert.LessOrEqual(t, len(archive.Omitted), 1<<10)
}
