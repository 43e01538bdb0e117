package options

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/snapshotrules"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// Snapshots are the options of snapshots. The help of their flags describes them.
type Snapshots struct {
	MaxSize, NamespaceSize resource.QuantityValue
	NamespaceCount         int
	Timeout, TTL           time.Duration
	BuildTimeout           time.Duration
	TokenFile              string
}

func DefaultSnapshots() Snapshots {
	return Snapshots{
		MaxSize:        resource.QuantityValue{Quantity: resource.MustParse("10Gi")},
		NamespaceSize:  resource.QuantityValue{Quantity: resource.MustParse("10Gi")},
		NamespaceCount: 1000,
		Timeout:        10 * time.Minute,
		TTL:            168 * time.Hour,
		BuildTimeout:   time.Hour,
		TokenFile:      "/var/run/secrets/sandbox.omnia/snapshot-store/token",
	}
}

func (o *Snapshots) AddFlags(fs *pflag.FlagSet) {
	fs.Var(&o.MaxSize, "snapshot-max-size", "Maximum size of one snapshot's compressed archive.")
	fs.Var(&o.NamespaceSize, "snapshot-namespace-size",
		"Maximum size of all snapshots of a namespace together. Only suspensions may use the last fifth.")
	fs.IntVar(&o.NamespaceCount, "snapshot-namespace-count", o.NamespaceCount, "How many snapshots a namespace may have.")
	fs.DurationVar(&o.Timeout, "snapshot-timeout", o.Timeout, "How long taking or restoring a snapshot may take.")
	fs.DurationVar(&o.TTL, "snapshot-ttl", o.TTL, "How long a snapshot without a name stays after it was last used.")
	fs.DurationVar(&o.BuildTimeout, "build-timeout", o.BuildTimeout,
		"How long the build of a template may wait for its sandbox and run its steps.")
	fs.StringVar(&o.TokenFile, "snapshot-store-token-file", o.TokenFile,
		"File with a token of the server's ServiceAccount for the audience "+snapshotapi.Audience+".")
}

func (o *Snapshots) Validate() []error {
	var errs []error
	checkSize := func(flag string, size resource.QuantityValue) {
		if err := units.CheckSize(size.Quantity, resource.MustParse("1Ki")); err != nil {
			errs = append(errs, fmt.Errorf("--%s is %s, which %w", flag, &size, err))
		}
	}
	checkSize("snapshot-max-size", o.MaxSize)
	checkSize("snapshot-namespace-size", o.NamespaceSize)
	if o.NamespaceCount < 1 {
		errs = append(errs, errors.New("--snapshot-namespace-count must be positive"))
	}
	if o.Timeout < time.Second {
		errs = append(errs, fmt.Errorf("--snapshot-timeout is %s: it must be at least 1s", o.Timeout))
	}
	if o.TTL < time.Minute {
		errs = append(errs, fmt.Errorf("--snapshot-ttl is %s: it must be at least 1m", o.TTL))
	}
	if o.BuildTimeout < time.Second {
		errs = append(errs, fmt.Errorf("--build-timeout is %s: it must be at least 1s", o.BuildTimeout))
	}
	return errs
}

func (o *Snapshots) ForControllers() setup.Snapshots {
	limits := snapshotrules.SnapshotLimits{
		MaxBytes: o.MaxSize.Value(), NamespaceBytes: o.NamespaceSize.Value(), Timeout: o.Timeout, TTL: o.TTL,
		BuildTimeout: o.BuildTimeout, NamespaceCount: o.NamespaceCount,
	}
	return setup.Snapshots{SnapshotLimits: limits, TokenFile: o.TokenFile}
}
