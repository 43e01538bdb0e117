package monitoring

import (
	"context"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/api"
	promv1 "github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/prometheus/common/model"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func TestPrometheus_ScrapesTheServer_EveryPanelHasData_EveryRuleIsHealthy(t *testing.T) {
	c := framework.Get(t)
	servers := framework.StartServers(t, c, framework.ServerOptions{OwnCertificate: true})
	client, err := api.NewClient(api.Config{Address: framework.StartPrometheus(t, c, prometheusConfig(t, c, servers.List[0]))})
	require.NoError(t, err)
	prometheus := promv1.NewAPI(client)

	// Many series appear with their first event, and a rate shows only the events after their first sample.
	haveHistory(t, c)
	failRequest(t, c)
	awaitScrape(t, prometheus)
	haveHistory(t, c)

	panels := board(t).Panels
	framework.Eventually(t, framework.BoundTimeout, "no query of a panel is without data", func(ctx context.Context) ([]string, error) {
		return queriesWithoutData(ctx, prometheus, panels)
	}, func(queries []string) bool { return len(queries) == 0 })

	// Some rules can fail only when they have series to match, so they are judged last.
	var shipped, loaded []string
	for _, a := range alerts(t) {
		shipped = append(shipped, a.Alert)
	}
	for _, rule := range awaitEvaluation(t, prometheus) {
		loaded = append(loaded, rule.Name)
		assert.EqualValues(t, promv1.RuleHealthGood, rule.Health, "%s: %s", rule.Name, rule.LastError)
	}
	assert.ElementsMatch(t, shipped, loaded)
}

// failRequest has the server answer 504, by asking for a resource version that its store will not reach.
func failRequest(t *testing.T, c *framework.Cluster) {
	t.Helper()
	err := c.Sandbox.SandboxV1alpha1().RESTClient().Get().Resource(claims.Resource).
		Param("resourceVersion", "1000000000000").MaxRetries(0).Do(t.Context()).Error()
	require.True(t, apierrors.IsTimeout(err), "error: %v", err)
}

// awaitScrape waits until both of the server's paths have been scraped once more.
func awaitScrape(t *testing.T, prometheus promv1.API) {
	t.Helper()
	since := time.Now()
	framework.Eventually(t, framework.Shortly, "Prometheus scrapes both paths", prometheus.Targets, func(targets promv1.TargetsResult) bool {
		return len(targets.Active) == 2 && !slices.ContainsFunc(targets.Active, func(target promv1.ActiveTarget) bool {
			return target.Health != promv1.HealthGood || target.LastScrape.Before(since)
		})
	})
}

// awaitEvaluation waits until each alert rule has been evaluated once more, and gives them.
func awaitEvaluation(t *testing.T, prometheus promv1.API) []promv1.AlertingRule {
	t.Helper()
	since := time.Now()
	return framework.Eventually(t, framework.Shortly, "Prometheus evaluates each rule", func(ctx context.Context) (rules []promv1.AlertingRule, err error) {
		loaded, err := prometheus.Rules(ctx, nil)
		for _, group := range loaded.Groups {
			for _, rule := range group.Rules {
				rules = append(rules, rule.(promv1.AlertingRule))
			}
		}
		return rules, err
	}, func(rules []promv1.AlertingRule) bool {
		return !slices.ContainsFunc(rules, func(rule promv1.AlertingRule) bool { return rule.LastEvaluation.Before(since) })
	})
}

// queriesWithoutData asks for the last three hours of each query, as Grafana does, and lists those of which it would draw nothing.
func queriesWithoutData(ctx context.Context, prometheus promv1.API, panels []panel) (queries []string, err error) {
	now := time.Now()
	for _, p := range panels {
		for _, target := range p.Targets {
			got, _, _, err := prometheus.QueryRange(ctx, withInterval(target.Expr), promv1.Range{Start: now.Add(-3 * time.Hour), End: now, Step: step})
			if err != nil {
				return nil, fmt.Errorf("querying %s: %w", p.Title, err)
			}
			if !slices.ContainsFunc(got.(model.Matrix), hasNumber) {
				queries = append(queries, p.Title+": "+target.Expr)
			}
		}
	}
	return queries, nil
}

// hasNumber is false for the quantile of a histogram that has observed nothing, which is a series of NaN.
func hasNumber(series *model.SampleStream) bool {
	return slices.ContainsFunc(series.Values, func(sample model.SamplePair) bool { return !math.IsNaN(float64(sample.Value)) })
}
