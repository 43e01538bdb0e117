package scenario

import (
	"context"
	"fmt"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/altairalabs/omnia-sandboxes/test/meter"
)

// The processes that are asked what they spend. On a cluster that is not ours, kube-apiserver alone can be asked.
const (
	kubeAPIServer = "kube-apiserver"
	ourServer     = "sandbox-apiserver"
)

// ours is an administrator's client of our first server, past the aggregator.
func (b *Bench) ours() (rest.Interface, error) { return clientOf(b.Servers.List[0].Direct(b.Config)) }

func clientOf(config *rest.Config) (rest.Interface, error) {
	set, err := kubernetes.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	return set.CoreV1().RESTClient(), nil
}

// readAfterGC reads a process's metrics after a garbage collection, so that its heap has only live objects.
func readAfterGC(ctx context.Context, name string, process *rest.Config) (*meter.Reading, error) {
	client, err := clientOf(process)
	if err != nil {
		return nil, err
	}
	if err := meter.CollectGarbage(ctx, client); err != nil {
		return nil, err
	}
	return meter.Read(ctx, meter.FromREST(name, client))
}

// sources are all processes that can be asked.
func (b *Bench) sources() ([]meter.Source, error) {
	out := []meter.Source{meter.FromREST(kubeAPIServer, b.Kube.CoreV1().RESTClient())}
	if b.Servers == nil {
		return out, nil
	}
	for name, config := range map[string]*rest.Config{
		ourServer:                 b.Servers.List[0].Direct(b.Config),
		"etcd":                    b.EtcdAccess().Config(),
		"kube-controller-manager": insecure(b.Config, "https://127.0.0.1:10257"),
		"kube-scheduler":          insecure(b.Config, "https://127.0.0.1:10259"),
	} {
		client, err := clientOf(config)
		if err != nil {
			return nil, err
		}
		out = append(out, meter.FromREST(name, client))
	}
	return out, nil
}

// insecure is a config for a server on loopback that made its own certificate.
func insecure(config *rest.Config, host string) *rest.Config {
	config = rest.CopyConfig(config)
	config.Host = host
	config.Insecure, config.CAData, config.CAFile = true, nil, ""
	return config
}

// spent is what each process did meanwhile, by its name.
type spent map[string]*meter.Change

// during reads all processes before and after something.
func (b *Bench) during(ctx context.Context, do func() error) (spent, error) {
	sources, err := b.sources()
	if err != nil {
		return nil, err
	}
	before, err := readAll(ctx, sources)
	if err != nil {
		return nil, err
	}
	if err := do(); err != nil {
		return nil, err
	}
	after, err := readAll(ctx, sources)
	if err != nil {
		return nil, err
	}
	out := spent{}
	for name := range before {
		if out[name], err = meter.Between(before[name], after[name]); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return out, nil
}

func readAll(ctx context.Context, sources []meter.Source) (map[string]*meter.Reading, error) {
	out := map[string]*meter.Reading{}
	for _, source := range sources {
		reading, err := meter.Read(ctx, source)
		if err != nil {
			return nil, err
		}
		out[source.Name] = reading
	}
	return out, nil
}
