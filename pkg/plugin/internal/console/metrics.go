package console

import (
	"fmt"
	"net/http"
	"strconv"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/sandboxmetrics"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

// gauge shows the use of one resource. Used and Limit are empty if they are not known.
type gauge struct {
	Name, Used, Limit string
	Percent           int
}

func (c *Console) metrics(r *http.Request) (view, error) {
	claim, s, err := c.claimAndSandbox(r)
	if err != nil {
		return view{}, err
	}
	if s == nil || claim.Status.Phase != v1alpha1.PhaseBound {
		return remark("There are no figures, because the sandbox is not running."), nil
	}
	port, served := s.Spec.Class.ToolPort()
	if !served {
		return remark("The use of resources is shown only for a class with toolServer."), nil
	}
	if needs := c.offer(r.Context(), button{}, claim, mayProxy).Needs; needs != "" {
		return remark("To see its use of CPU, memory and disk, you need the right " + needs + "."), nil
	}
	toolServer := c.Reach(&sandboxclient.Sandbox{Namespace: claim.Namespace, Name: claim.Name}, port.Name)
	samples, err := sandboxmetrics.Read(r.Context(), toolServer, false)
	if err != nil {
		return view{}, err
	}
	now := samples[len(samples)-1]
	return view{Template: "metrics", Data: []gauge{
		gaugeOf("CPU", now.CPUUsed, now.CPULimit, formatCores),
		gaugeOf("Memory", now.MemoryUsed, now.MemoryLimit, formatBytes),
		gaugeOf("Disk of the working folder", now.DiskUsed, now.DiskLimit, formatBytes),
	}}, nil
}

func gaugeOf[T int64 | float64](name string, used *T, limit T, format func(T) string) gauge {
	g := gauge{Name: name}
	if used != nil {
		g.Used = format(*used)
	}
	if limit > 0 {
		g.Limit = format(limit)
	}
	if used != nil && limit > 0 {
		g.Percent = int(100 * min(float64(*used)/float64(limit), 1))
	}
	return g
}

func formatCores(cores float64) string { return fmt.Sprintf("%.2f cores", cores) }

func formatBytes(size int64) string {
	if size < 1<<30 {
		return strconv.FormatInt(size>>20, 10) + " MiB"
	}
	return fmt.Sprintf("%.1f GiB", float64(size)/(1<<30))
}
