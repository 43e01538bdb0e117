package scenario

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/measure"
	"github.com/altairalabs/omnia-sandboxes/test/report"
)

const (
	downloadSize  = 256 << 20
	withVariables = "with the proxy variables"
)

// transparentNetwork compares classes that differ only in that option.
func (n installed) transparentNetwork(ctx context.Context) (report.Section, error) {
	section := report.Section{ID: "network", Title: "A transparent network",
		About: "A cold start is an acquire and the command true, through the gateway, in a Debian image on the node. " +
			"The download is curl's, from a host on this machine whose TLS the proxy inspects."}
	tracker, closeTracker, err := n.OpenTracker(ctx)
	if err != nil {
		return section, err
	}
	defer closeTracker()
	tracker.Handle(framework.TrackerHost, http.HandlerFunc(serveDownload))
	caFile := filepath.Join(n.Info.Dir, "run", "tracker.crt")
	if err := os.WriteFile(caFile, []byte(tracker.CABundle), 0o600); err != nil {
		return section, err
	}
	common := []string{"--allow=" + framework.TrackerHost, "--ca-file=" + caFile, "--gateway-only"}
	for _, class := range []struct{ name, what, fullRoot, snapshots string }{
		{"machine", "full root and snapshots", "--full-root=true", "--snapshots=true"},
		{"plain", "without root", "--full-root=false", "--snapshots=false"},
	} {
		rows, err := n.compareNetworks(ctx, class.name, class.what, append(common, class.fullRoot, class.snapshots))
		section.Rows = append(section.Rows, rows...)
		if err != nil {
			return section, err
		}
	}
	return section, nil
}

func (n installed) compareNetworks(ctx context.Context, name, what string, flags []string) ([]report.Row, error) {
	var starts, downloads []measure.Path
	for _, transparent := range []bool{true, false} {
		runtime := fmt.Sprint(name, "-", transparent)
		caller, err := n.withMachines(ctx, runtime, append(flags, fmt.Sprint("--transparent-network=", transparent))...)
		if err != nil {
			return nil, err
		}
		sandbox, err := caller.acquire(ctx, runtime+"-downloads", "") // it also keeps the proxy running
		if err != nil {
			return nil, err
		}
		starts = append(starts, caller.firstCommand(runtime, always("")))
		downloads = append(downloads, measure.Timed(runtime, func(ctx context.Context, _ int) error {
			return download(ctx, sandbox)
		}))
	}
	var rows []report.Row
	for _, kind := range []struct {
		name  string
		paths []measure.Path
	}{{"a cold start", desynchronized(starts)}, {"a download of 256 MiB", downloads}} {
		times, err := measure.InTurns(ctx, imageWarmUp, n.turns(2*imageTurns+1), kind.paths...)
		if err != nil {
			return rows, err
		}
		limit := targets{p50: report.AtMost(1.1)}
		rows = append(rows, beside(kind.name+", "+what, times[0], withVariables, times[1], limit)[0])
	}
	return rows, nil
}

func download(ctx context.Context, sandbox framework.Streams) error {
	const curl = "curl -fsS -o /dev/null -w '%{size_download}' https://" + framework.TrackerHost
	size, err := sandbox.RunAs(ctx, "", "", "-c", curl)
	if size != strconv.Itoa(downloadSize) {
		return errors.Join(fmt.Errorf("the download has %q bytes", size), err)
	}
	return err
}

func serveDownload(w http.ResponseWriter, _ *http.Request) {
	piece := string(make([]byte, 1<<20))
	for range downloadSize / len(piece) {
		_, _ = io.WriteString(w, piece) // curl reports a short download
	}
}
