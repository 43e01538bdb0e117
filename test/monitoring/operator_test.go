package monitoring

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// serviceMonitor is the part of monitoring.coreos.com/v1 that scrapeConfigs translates. Any other field fails the test.
type serviceMonitor struct {
	metav1.TypeMeta
	Metadata metav1.ObjectMeta
	Spec     struct {
		Selector  metav1.LabelSelector
		Endpoints []struct {
			Port, Scheme, Path, BearerTokenFile string
			TLSConfig                           struct {
				ServerName string
				CA         struct{ Secret corev1.SecretKeySelector }
			}
			Relabelings []struct {
				SourceLabels []string
				TargetLabel  string
			}
		}
	}
}

type object = map[string]any

// prometheusConfig writes what the Prometheus operator makes of the shipped ServiceMonitor and PrometheusRule, and gives the file.
func prometheusConfig(t *testing.T, c *framework.Cluster, server *framework.Server) string {
	t.Helper()
	var rule object
	readManifest(t, rulesFile, &rule)
	return tempFile(t, framework.Show(object{
		"global":         object{"scrape_interval": "2s", "evaluation_interval": "2s"},
		"rule_files":     []string{tempFile(t, framework.Show(rule["spec"]))},
		"scrape_configs": scrapeConfigs(t, c, server),
	}))
}

// scrapeConfigs name the server by its address, since it is no pod. test/suites/install checks that selector and
// port match the shipped Service.
func scrapeConfigs(t *testing.T, c *framework.Cluster, server *framework.Server) (configs []object) {
	t.Helper()
	var monitor serviceMonitor
	readManifest(t, monitorFile, &monitor)
	namespace, token := monitor.Metadata.Namespace, scraperToken(t, c)
	for i, endpoint := range monitor.Spec.Endpoints {
		require.Equal(t, "/var/run/secrets/kubernetes.io/serviceaccount/token", endpoint.BearerTokenFile, "where a pod has its token")
		ca := endpoint.TLSConfig.CA.Secret
		secret, err := c.Kube.CoreV1().Secrets(namespace).Get(t.Context(), ca.Name, metav1.GetOptions{})
		require.NoError(t, err)
		var relabelings []object
		for _, r := range endpoint.Relabelings {
			relabelings = append(relabelings, object{"source_labels": r.SourceLabels, "target_label": r.TargetLabel})
		}
		configs = append(configs, object{
			"job_name":        fmt.Sprintf("serviceMonitor/%s/%s/%d", namespace, monitor.Metadata.Name, i),
			"scheme":          endpoint.Scheme,
			"metrics_path":    endpoint.Path,
			"authorization":   object{"credentials": token},
			"tls_config":      object{"server_name": endpoint.TLSConfig.ServerName, "ca_file": tempFile(t, string(secret.Data[ca.Key]))},
			"relabel_configs": relabelings,
			"static_configs": []object{{
				"targets": []string{server.Address()},
				"labels":  object{"job": job, "namespace": namespace, "service": job, "pod": job + "-0", "endpoint": endpoint.Port},
			}},
		})
	}
	return configs
}

// scraperToken is the token of a ServiceAccount that has the shipped role for scrapers.
func scraperToken(t *testing.T, c *framework.Cluster) string {
	t.Helper()
	const account = "prometheus"
	namespace := c.Namespace(t)
	c.ServiceAccount(t, namespace, account)
	binding := &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: account + "-" + namespace},
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: "omnia-sandboxes:metrics-reader"},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Namespace: namespace, Name: account}},
	}
	c.Create(t, binding)
	t.Cleanup(func() { require.NoError(t, c.Client.Delete(context.WithoutCancel(t.Context()), binding)) })
	config, err := c.AsServiceAccount(t.Context(), namespace, account)
	require.NoError(t, err)
	return config.BearerToken
}

func readManifest(t *testing.T, file string, into any) {
	t.Helper()
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	require.NoError(t, yaml.UnmarshalStrict(text, into), file)
}

func tempFile(t *testing.T, content string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
	return file
}
