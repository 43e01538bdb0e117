package portproxy

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/poduse"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

const (
	// maxBuildState has room for a page of the log in which every character is escaped.
	maxBuildState = 1 << 20
	// awaitTimeout is well above the time for which a tool server waits for the end of a build.
	awaitTimeout = 30 * time.Second
)

// notText matches the escape sequences of terminals, and all other control characters but the tab.
var notText = regexp.MustCompile(`\x1b\[[0-?]*[ -/]*[@-~]|[^\PC\t]`)

// StartBuild has a tool server start its build, unless it has done so.
func StartBuild(ctx context.Context, pod snapshotapi.Pod, recipe snapshotapi.Recipe) error {
	body, _ := json.Marshal(recipe) // strings cannot fail
	ctx = poduse.WithID(ctx, pod.UseID)
	return send(ctx, http.MethodPut, pod.URL(snapshotapi.BuildPath, url.Values{}), bytes.NewReader(body))
}

// ReadBuildLog returns a page of a build's log.
func ReadBuildLog(ctx context.Context, pod snapshotapi.Pod, offset int32) (snapshotapi.Log, error) {
	query := url.Values{snapshotapi.OffsetParameter: {strconv.Itoa(int(offset))}}
	state, err := readBuild(ctx, pod, query, sendTimeout)
	return state.Log, err
}

// AwaitBuild returns a build's state with the end of its log, when it has ended or after a few seconds.
func AwaitBuild(ctx context.Context, pod snapshotapi.Pod) (snapshotapi.BuildState, error) {
	state, err := readBuild(ctx, pod, url.Values{}, awaitTimeout)
	state.Log = state.Log.Tail()
	return state, err
}

// readBuild trusts nothing of the answer, because a step can replace the tool server.
func readBuild(ctx context.Context, pod snapshotapi.Pod, query url.Values,
	timeout time.Duration) (snapshotapi.BuildState, error) {
	ctx, cancel := context.WithTimeout(poduse.WithID(ctx, pod.UseID), timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, pod.URL(snapshotapi.BuildPath, query), nil)
	if err != nil {
		return snapshotapi.BuildState{}, err
	}
	answer, err := transport.RoundTrip(request)
	if err != nil {
		return snapshotapi.BuildState{}, errors.New("its tool server did not answer")
	}
	defer func() { _ = answer.Body.Close() }()
	if answer.StatusCode != http.StatusOK {
		return snapshotapi.BuildState{}, fmt.Errorf("its tool server answered with status %d", answer.StatusCode)
	}
	var state snapshotapi.BuildState
	err = json.NewDecoder(io.LimitReader(answer.Body, maxBuildState)).Decode(&state)
	if err != nil || state.Log.Offset < 0 || state.Log.Offset > math.MaxInt32-maxBuildState {
		return snapshotapi.BuildState{}, errors.New("its tool server gave an answer that is not valid")
	}
	state.Failure = notText.ReplaceAllString(strings.ReplaceAll(state.Failure, "\n", " "), "")
	for i, line := range state.Log.Lines {
		state.Log.Lines[i] = notText.ReplaceAllString(line, "")
	}
	return state, nil
}
