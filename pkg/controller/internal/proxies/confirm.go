package proxies

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

// toReplicas gives up soon, because a replica that has ended only drops out when the pods are listed again.
var toReplicas = &http.Client{
	Transport:     &http.Transport{DisableKeepAlives: true},
	Timeout:       2 * time.Second,
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// ConfirmHosts returns nil if no replica of a Sandbox's proxy can serve it by an earlier list of hosts. The Sandbox
// must be stored with its list and its pod's address, because a replica that starts after this call reads the store.
//
// A replica that is not ready or is being deleted must answer too, since it may still have connections.
func (r *Reconciler) ConfirmHosts(ctx context.Context, s *v1alpha1.Sandbox) error {
	pods, err := podsOf(ctx, r.Host.Live, keyOf(s))
	if err != nil {
		return err
	}
	query := url.Values{"address": {s.Status.PodIPs[0]}, "list": {connections.ListID(s)}}
	for _, pod := range pods {
		if pod.Spec.NodeName == "" || podstate.Ended(pod) {
			continue
		}
		if err := askReplica(ctx, pod, query); err != nil {
			return fmt.Errorf("pod %s of the egress proxy has not confirmed the list of hosts, because %w", pod.Name, err)
		}
	}
	return nil
}

// askReplica does not quote the network's errors. They differ each time, and each would be written to a status.
func askReplica(ctx context.Context, pod *corev1.Pod, query url.Values) error {
	if pod.Status.PodIP == "" {
		return errors.New("it is still starting")
	}
	address := net.JoinHostPort(pod.Status.PodIP, strconv.Itoa(rules.ConfirmPort))
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"?"+query.Encode(), nil)
	if err != nil {
		return err
	}
	response, err := toReplicas.Do(request)
	if err != nil {
		return fmt.Errorf("it does not answer at port %d: if this lasts, check its log and its node", rules.ConfirmPort)
	}
	_ = response.Body.Close()
	if response.StatusCode != http.StatusNoContent {
		return fmt.Errorf("it answers with status %d", response.StatusCode)
	}
	return nil
}
