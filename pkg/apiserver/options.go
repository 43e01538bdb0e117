package apiserver

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/distribution/reference"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apiserver/pkg/features"
	genericoptions "k8s.io/apiserver/pkg/server/options"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	cliflag "k8s.io/component-base/cli/flag"
	logsapi "k8s.io/component-base/logs/api/v1"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/version"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/preview"
	"github.com/altairalabs/omnia-sandboxes/internal/server/leadership"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/options"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/scheme"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/servingcert"
)

const (
	// DefaultEtcdPrefix is the prefix of the server's keys in etcd, which it may share with others.
	DefaultEtcdPrefix = "/registry/sandbox.omnia"
	// DefaultEmbeddedEtcdDir is the embedded etcd's folder.
	DefaultEmbeddedEtcdDir = "/var/lib/sandbox-apiserver/etcd"

	inClusterNamespace = "/var/run/secrets/kubernetes.io/serviceaccount/namespace"
	defaultNamespace   = "sandbox-system"
)

// Options are the server's options. Most are set by flags, whose help describes them.
type Options struct {
	Generic   *genericoptions.RecommendedOptions
	ServerRun *genericoptions.ServerRunOptions
	Logs      *logsapi.LoggingConfiguration

	EmbeddedEtcdDir        string // empty if --etcd-servers is set
	EmbeddedEtcdQuotaBytes int64
	Store                  StoreOptions
	Workspaces             options.Workspaces
	Egress                 options.Egress
	Snapshots              options.Snapshots
	Sessions               options.Sessions
	Platform               options.Platform
	IgnoredWebhooks        []string
	MaxWaiters             int
	MaxKeep                time.Duration
	PreviewDomain          preview.Domain
	Namespace              string
	ServiceName            string
	ServingCertSecret      string
	DNSPeers               []string
	ToolsImage             string
	HostQPS                float32
	HostBurst              int
	Election               leadership.Election
	// Clock is the clock by which claims expire. Leases, certificates and connections use the machine's clock.
	Clock clock.WithTicker

	// etcdServers is the flag --etcd-servers. It tells an empty value from a missing flag.
	etcdServers *pflag.Flag
	// dnsPeerFlag tells the default of --dns-peer from the same value given as a flag.
	dnsPeerFlag *pflag.Flag
}

// A watch cache would keep snapshots of itself to answer lists of earlier revisions, for which only clients ask that list in pages. They would take
// a tenth of the memory of each claim, and etcd answers such lists as well.
func init() {
	utilruntime.Must(utilfeature.DefaultMutableFeatureGate.OverrideDefault(features.ListFromCacheSnapshot, false))
}

// NewOptions returns the defaults.
func NewOptions() *Options {
	o := &Options{
		Generic:                genericoptions.NewRecommendedOptions(DefaultEtcdPrefix, scheme.Codecs.LegacyCodec(v1alpha1.SchemeGroupVersion)),
		ServerRun:              genericoptions.NewServerRunOptions(),
		Logs:                   logsapi.NewLoggingConfiguration(),
		EmbeddedEtcdQuotaBytes: 2 << 30,
		MaxWaiters:             170, // the seats that manifests/base/prerequisites/flowcontrol.yaml gives acquires in the Kubernetes API server
		MaxKeep:                24 * time.Hour,
		Workspaces:             options.DefaultWorkspaces(),
		Egress:                 options.DefaultEgress(),
		Snapshots:              options.DefaultSnapshots(),
		Sessions:               options.DefaultSessions(),
		Namespace:              ownNamespace(),
		ServiceName:            "sandbox-apiserver",
		DNSPeers:               []string{hostobjects.KubeDNS},
		Platform:               options.DefaultPlatform(),
		ToolsImage:             "sandbox.omnia/sandbox-tools:" + version.ImageTag,
		HostQPS:                200,
		HostBurst:              400,
		Election:               leadership.DefaultElection(),
		Clock:                  clock.RealClock{},
	}
	// Without a versioner, discovery has no storageVersionHash.
	o.Generic.Etcd.StorageConfig.EncodeVersioner = runtime.NewMultiGroupVersioner(v1alpha1.SchemeGroupVersion, schema.GroupKind{Group: sandbox.GroupName})
	// Otherwise open watches delay the end of the process for most of a minute.
	o.ServerRun.ShutdownWatchTerminationGracePeriod = 5 * time.Second
	o.ServerRun.MaxRequestBodyBytes = 3 << 19 // etcd stores no more than 1.5 MiB
	return o
}

func ownNamespace() string {
	if name, err := os.ReadFile(inClusterNamespace); err == nil {
		return strings.TrimSpace(string(name))
	}
	return defaultNamespace
}

// Flags returns the server's flags by section.
func (o *Options) Flags() *cliflag.NamedFlagSets {
	sets := &cliflag.NamedFlagSets{}
	own := sets.FlagSet("sandbox server")
	own.StringVar(&o.EmbeddedEtcdDir, "embedded-etcd-dir", o.EmbeddedEtcdDir, "Folder of the embedded etcd, which the server runs if --etcd-servers is not set. More than one replica needs --etcd-servers. (default \""+DefaultEmbeddedEtcdDir+"\")")
	own.Int64Var(&o.EmbeddedEtcdQuotaBytes, "embedded-etcd-quota-bytes", o.EmbeddedEtcdQuotaBytes, "How large the embedded etcd's database may grow before writes are refused.")
	o.Store.addFlags(own)
	own.IntVar(&o.MaxWaiters, "max-waiters", o.MaxWaiters,
		"Maximum number of acquire calls that may wait in this replica at once. One namespace can use at most half. "+
			"Further calls return immediately, with a time to retry.")
	own.DurationVar(&o.MaxKeep, "max-keep", o.MaxKeep, "How far ahead a caller may set a claim's keepUntil.")
	own.Var(&o.PreviewDomain, "preview-domain", "The gateway's --preview-domain, so that kubectl sandbox url can print whole links.")
	own.StringVar(&o.Namespace, "namespace", o.Namespace, "Namespace that the server runs in. It holds the Lease for leader election, the server's Service and the Secret of its serving certificate.")
	own.StringVar(&o.ServiceName, "service-name", o.ServiceName, "Name of the server's Service, by which pods reach it. With --serving-cert-secret, the serving certificate is issued for it.")
	own.StringVar(&o.ServingCertSecret, "serving-cert-secret", o.ServingCertSecret,
		"Secret in --namespace, created empty, in which the server stores a CA and a serving certificate. "+
			"The server issues and renews both, writes the certificate to --cert-dir and updates the APIService's caBundle. "+
			"Without this flag, provide --tls-cert-file, --tls-private-key-file and the caBundle yourself, for example with cert-manager.")
	own.StringArrayVar(&o.DNSPeers, "dns-peer", o.DNSPeers,
		"DNS server that egress proxies and the sandboxes of a class with egress.dns may reach: NAMESPACE/LABEL-SELECTOR for pods, or a CIDR for a resolver "+
			"on each node, with @PORT if it is not 53. Repeat the flag for each server. Without the flag, the pods of NodeLocal DNS and of OpenShift's DNS, "+
			"and the name servers of the server's own pod, are allowed too.")
	o.dnsPeerFlag = own.Lookup("dns-peer")
	own.StringArrayVar(&o.IgnoredWebhooks, "ignore-webhook", o.IgnoredWebhooks,
		"Name of an admission webhook that is not called for this server's kinds, such as one that only the control plane can reach. "+
			"Repeat the flag for each webhook.")
	own.StringVar(&o.ToolsImage, "tools-image", o.ToolsImage, "The sandbox-tools image, which gives sandboxes their tool server, "+
		"and prepares, removes and promotes the files of workspaces. It must be pullable in every namespace.")
	own.Float32Var(&o.HostQPS, "kube-api-qps", o.HostQPS, "Maximum requests per second from the controllers to the host cluster.")
	own.IntVar(&o.HostBurst, "kube-api-burst", o.HostBurst, "Maximum burst of requests from the controllers to the host cluster.")
	o.Election.AddFlags(own)
	o.Workspaces.AddFlags(sets.FlagSet("workspaces"))
	o.Egress.AddFlags(sets.FlagSet("egress"))
	o.Snapshots.AddFlags(sets.FlagSet("snapshots"))
	o.Platform.AddFlags(sets.FlagSet("pods"))
	o.Sessions.AddFlags(sets.FlagSet("agent sessions"))

	o.Generic.Etcd.AddFlags(sets.FlagSet("etcd"))
	o.etcdServers = sets.FlagSet("etcd").Lookup("etcd-servers")
	o.Generic.SecureServing.AddFlags(sets.FlagSet("secure serving"))
	o.Generic.Authentication.AddFlags(sets.FlagSet("authentication"))
	o.Generic.Authorization.AddFlags(sets.FlagSet("authorization"))
	o.Generic.Audit.AddFlags(sets.FlagSet("auditing"))
	o.Generic.Features.AddFlags(sets.FlagSet("features"))
	o.Generic.CoreAPI.AddFlags(sets.FlagSet("host cluster"))
	o.Generic.Admission.AddFlags(sets.FlagSet("admission"))
	o.Generic.Traces.AddFlags(sets.FlagSet("traces"))
	o.ServerRun.AddUniversalFlags(sets.FlagSet("serving"))
	logsapi.AddFlags(o.Logs, sets.FlagSet("logs"))
	return sets
}

// AddFlags adds the flags of all sections to one set.
func (o *Options) AddFlags(fs *pflag.FlagSet) {
	for _, set := range o.Flags().FlagSets {
		fs.AddFlagSet(set)
	}
}

func (o *Options) validateServingCert() []error {
	if o.ServingCertSecret == "" {
		return nil
	}
	var errs []error
	if serving := o.Generic.SecureServing.ServerCert; serving.CertKey.CertFile != servingcert.Files(serving.CertDirectory).CertFile() {
		errs = append(errs, errors.New("--serving-cert-secret and --tls-cert-file are both set: give one of the two"))
	}
	if o.ServiceName == "" {
		errs = append(errs, errors.New("--service-name is empty: name the Service that the serving certificate is for"))
	}
	return errs
}

// Complete derives the options that are not set. The host cluster authenticates and authorizes requests, and is reached by --kubeconfig.
func (o *Options) Complete() error {
	kubeconfig := o.Generic.CoreAPI.CoreAPIKubeconfigPath
	if o.Generic.Authentication.RemoteKubeConfigFile == "" {
		o.Generic.Authentication.RemoteKubeConfigFile = kubeconfig
	}
	if o.Generic.Authorization.RemoteKubeConfigFile == "" {
		o.Generic.Authorization.RemoteKubeConfigFile = kubeconfig
	}
	if o.EmbeddedEtcdDir == "" && !o.hasEtcdServers() {
		o.EmbeddedEtcdDir = DefaultEmbeddedEtcdDir
	}
	if serving := &o.Generic.SecureServing.ServerCert; o.ServingCertSecret != "" && serving.CertKey.CertFile == "" {
		files := servingcert.Files(serving.CertDirectory)
		serving.CertKey.CertFile, serving.CertKey.KeyFile = files.CertFile(), files.KeyFile()
	}
	if err := o.Election.Complete(); err != nil {
		return err
	}
	if err := o.ServerRun.Complete(); err != nil {
		return fmt.Errorf("completing the serving options: %w", err)
	}
	return nil
}

func (o *Options) hasEtcdServers() bool {
	return len(o.Generic.Etcd.StorageConfig.Transport.ServerList) > 0
}

// embedded says whether the server runs its own etcd.
func (o *Options) embedded() bool { return o.EmbeddedEtcdDir != "" }

// Validate returns all errors in the options.
func (o *Options) Validate() error {
	var errs []error
	if o.etcdServers != nil && o.etcdServers.Changed && !o.hasEtcdServers() {
		errs = append(errs, errors.New("--etcd-servers is empty: name etcd's members, or omit the flag to run an embedded etcd"))
	}
	if o.hasEtcdServers() && o.embedded() {
		errs = append(errs, errors.New("--etcd-servers and --embedded-etcd-dir are both set: give one of the two"))
	}
	if o.MaxWaiters < 0 {
		errs = append(errs, fmt.Errorf("--max-waiters is %d: it must not be negative", o.MaxWaiters))
	}
	if o.MaxKeep < 0 {
		errs = append(errs, fmt.Errorf("--max-keep is %s: it must not be negative", o.MaxKeep))
	}
	if o.EmbeddedEtcdQuotaBytes <= 0 {
		errs = append(errs, fmt.Errorf("--embedded-etcd-quota-bytes is %d: it must be positive", o.EmbeddedEtcdQuotaBytes))
	}
	if o.Namespace == "" {
		errs = append(errs, errors.New("--namespace is empty: name the namespace that the server runs in, and may write Leases in"))
	}
	if _, err := reference.ParseNormalizedNamed(o.ToolsImage); err != nil {
		errs = append(errs, fmt.Errorf("--tools-image is %q: %w: set it to this release's sandbox-tools image", o.ToolsImage, err))
	}
	if _, err := o.dnsPeers(); err != nil {
		errs = append(errs, err)
	}
	if _, err := o.tracingConfig(); err != nil {
		errs = append(errs, err)
	}
	if o.hasEtcdServers() {
		errs = append(errs, o.Generic.Etcd.Validate()...)
	}
	return utilerrors.NewAggregate(slices.Concat(errs, o.Election.Validate(), o.validateServingCert(), o.Generic.SecureServing.Validate(),
		o.Generic.Authentication.Validate(), o.Generic.Authorization.Validate(), o.Generic.Audit.Validate(), o.Generic.Features.Validate(),
		o.Generic.Admission.Validate(), o.ServerRun.Validate(), o.Workspaces.Validate(), o.Egress.Validate(),
		o.Sessions.Validate(), o.Platform.Validate(), o.Snapshots.Validate()))
}
