package podendpoint

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/kstatus"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

// batchDelay lets changes that come together go out in one answer.
const batchDelay = 50 * time.Millisecond

func forProxy(serve func(http.ResponseWriter, *http.Request, caller)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if pod := callerOf(r); pod.proxy != "" {
			serve(w, r, pod)
			return
		}
		http.Error(w, "this call is for the pods of egress proxies", http.StatusForbidden)
	}
}

// authority gives a proxy the key that its Sandboxes trust, if the server still has the seal of that.
func (e *Endpoint) authority(w http.ResponseWriter, _ *http.Request, pod caller) {
	boxes := e.state.sandboxesOf(pod)
	if len(boxes) == 0 {
		http.Error(w, "no Sandbox in this namespace uses the proxy "+pod.proxy, http.StatusForbidden)
		return
	}
	egress, ring := boxes[0].Spec.Egress, e.Keys()
	trusted := slices.IndexFunc(ring, func(seal keys.Seal) bool {
		return keys.Fingerprint(&seal.ProxyKey(pod.proxy).PublicKey) == egress.CAFingerprint
	})
	answer := rules.Authority{Name: pod.proxy, AllDomains: connections.AllowsAllHosts(egress)}
	answer.Key, _ = ring[max(trusted, 0)].ProxyKey(pod.proxy).Bytes() // it fails only for other curves
	for _, host := range connections.HostsWithTCP(egress) {           // an authority needs at least one domain
		answer.Domains = append(answer.Domains, strings.TrimPrefix(host, patterns.Wildcard))
	}
	writeJSON(w, answer)
}

// rules answers once a proxy's rules differ from those that it has, or with 204 when it has waited long enough.
func (e *Endpoint) rules(w http.ResponseWriter, r *http.Request, pod caller) {
	var report rules.Report
	wait, err := waitOf(r)
	if err := errors.Join(err, json.NewDecoder(r.Body).Decode(&report)); err != nil {
		http.Error(w, "send wait as seconds, and a report as JSON of at most 64 KiB: "+err.Error(), http.StatusBadRequest)
		return
	}
	waiting, end := context.WithTimeout(r.Context(), wait)
	defer end()
	changed := e.waits.join(waiting, pod, end)
	set, revision := e.cachedRules(r.Context(), pod)
	if set.Version == report.Version {
		go e.writeStatus(waiting, pod.namespace, set, report.Missing) // a slow webhook must not delay a revocation
	}
	for ; set.Version == report.Version; set, revision = e.cachedRules(r.Context(), pod) {
		select {
		case <-changed:
			time.Sleep(batchDelay)
		case <-waiting.Done():
			w.WriteHeader(http.StatusNoContent)
			return
		}
	}
	upToDate := e.isLatest(r.Context(), pod.namespace, set)
	if upToDate && !isAtLeast(revision, report.Revision) {
		set = e.storedRules(r.Context(), pod)
		upToDate = set != nil && set.Version != report.Version && e.isLatest(r.Context(), pod.namespace, set)
	}
	if !upToDate {
		http.Error(w, "this replica's cache is out of date: ask again", http.StatusServiceUnavailable)
		return
	}
	writeJSON(w, set)
}

// writeStatus writes the conditions that a report changes. If that fails, the next report is at most maxWait away.
func (e *Endpoint) writeStatus(ctx context.Context, namespace string, set *rules.Set, missing []rules.Secret) {
	for i := range set.Connections {
		reported := &set.Connections[i]
		cached := e.state.connectionsIn(namespace)(reported.Name)
		if cached == nil || len(cached.Spec.Credentials) == 0 || cached.Generation != reported.Generation {
			continue
		}
		c := cached.DeepCopy()
		kstatus.ReportConnection(c, connections.Ready(reported, missing))
		if equality.Semantic.DeepEqual(c.Status, cached.Status) {
			continue
		}
		_, err := e.Own.SandboxV1alpha1().Connections(namespace).UpdateStatus(ctx, c, metav1.UpdateOptions{})
		if err != nil && ctx.Err() == nil && !apierrors.IsConflict(err) && !apierrors.IsNotFound(err) {
			klog.FromContext(ctx).Error(err, "Writing the status of a Connection", "connection", klog.KObj(c))
		}
	}
}
