package podendpoint

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/reuse"
	"github.com/altairalabs/omnia-sandboxes/pkg/connections"
	"github.com/altairalabs/omnia-sandboxes/pkg/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/pkg/keys"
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
	for _, host := range connections.Hosts(egress) {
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
	set := e.rulesOf(r.Context(), pod)
	if set.Version == report.Version {
		go e.writeStatus(waiting, pod.namespace, set, report.Missing) // a slow webhook must not delay a revocation
	}
	for ; set.Version == report.Version; set = e.rulesOf(r.Context(), pod) {
		select {
		case <-changed:
			time.Sleep(batchDelay)
		case <-waiting.Done():
			w.WriteHeader(http.StatusNoContent)
			return
		}
	}
	if !e.isLatest(r.Context(), pod.namespace, set) {
		http.Error(w, "this replica's cache is out of date: ask again", http.StatusServiceUnavailable)
		return
	}
	writeJSON(w, set)
}

// isLatest compares the Connections with the store. A replica that lags behind would otherwise undo a revocation that another has sent.
func (e *Endpoint) isLatest(ctx context.Context, namespace string, set *rules.Set) bool {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	return !slices.ContainsFunc(set.Connections, func(c rules.Connection) bool {
		stored, err := e.Own.SandboxV1alpha1().Connections(namespace).Get(ctx, c.Name, metav1.GetOptions{})
		return err != nil || stored.Generation != c.Generation
	})
}

// rulesOf gives what a proxy allows now. The version is a hash, so that every replica has the same.
func (e *Endpoint) rulesOf(ctx context.Context, pod caller) *rules.Set {
	set := &rules.Set{Sources: map[netip.Addr]rules.Source{}, Idle: map[netip.Addr]rules.Source{}}
	boxes := e.state.sandboxesOf(pod)
	if len(boxes) > 0 {
		set.Connections = connections.Rules(boxes[0].Spec.Egress, e.state.connectionsIn(pod.namespace))
	}
	for _, s := range boxes {
		if s.DeletionTimestamp != nil || s.Status.Phase == v1alpha1.SandboxFailed {
			continue
		}
		source, into := rules.Source{Sandbox: s.Name}, set.Sources
		if reuse.Idle(s) {
			into = set.Idle
		} else if ref := s.Spec.ClaimRef; ref != nil {
			source.Claim, source.Session = ref.Name, e.SessionOf(ctx, s.Namespace, ref.Name)
		}
		for _, ip := range s.Status.PodIPs {
			if address, err := netip.ParseAddr(ip); err == nil {
				into[address] = source
			}
		}
	}
	hash := sha256.New()
	_ = json.NewEncoder(hash).Encode(set) // it has only texts and numbers
	set.Version = hex.EncodeToString(hash.Sum(nil))
	return set
}

// writeStatus writes the Ready conditions that a report changes. If that fails, the next report is at most maxWait away. A Connection with browserSession
// has no credential to report on.
func (e *Endpoint) writeStatus(ctx context.Context, namespace string, set *rules.Set, missing []rules.Secret) {
	for i := range set.Connections {
		reported := &set.Connections[i]
		c := e.state.connectionsIn(namespace)(reported.Name).DeepCopy()
		if c == nil || c.Spec.BrowserSession != nil || c.Generation != reported.Generation || !apimeta.SetStatusCondition(&c.Status.Conditions, connections.Ready(reported, missing)) {
			continue
		}
		_, err := e.Own.SandboxV1alpha1().Connections(namespace).UpdateStatus(ctx, c, metav1.UpdateOptions{})
		if err != nil && ctx.Err() == nil && !apierrors.IsConflict(err) && !apierrors.IsNotFound(err) {
			klog.FromContext(ctx).Error(err, "Writing the status of a Connection", "connection", klog.KObj(c))
		}
	}
}
