package storeguard

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"
)

const (
	// ConfigMapName is the ConfigMap that has the store's mark.
	ConfigMapName = "sandbox-apiserver-store"

	markKey   = "mark"
	component = "sandbox-apiserver"
)

// inHost is the mark in the host cluster. If there is none, both fields are nil.
type inHost struct {
	mark   *Mark
	object *corev1.ConfigMap
}

// hostMark reads and writes the mark in the host cluster, and records Events about it.
type hostMark struct {
	client    kubernetes.Interface
	namespace string
	clock     clock.Clock
}

func (h *hostMark) name() string { return h.namespace + "/" + ConfigMapName }

func (h *hostMark) read(ctx context.Context) (inHost, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	object, err := h.client.CoreV1().ConfigMaps(h.namespace).Get(ctx, ConfigMapName, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return inHost{}, nil
	}
	if err != nil {
		failed("host")
		return inHost{}, fmt.Errorf("reading ConfigMap %s of the store: %w", h.name(), err)
	}
	mark, err := decode([]byte(object.Data[markKey]))
	if err != nil {
		return inHost{}, fmt.Errorf("reading ConfigMap %s of the store: data.%s: %w (restore the earlier value; or, if you are sure that etcd holds the right store, delete the ConfigMap: the server creates it again)", h.name(), markKey, err)
	}
	return inHost{mark: &mark, object: object}, nil
}

// write replaces the mark that was read, and says whether it did. It does nothing if the ConfigMap has changed since then.
func (h *hostMark) write(ctx context.Context, before inHost, mark Mark) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	configMaps := h.client.CoreV1().ConfigMaps(h.namespace)
	data := map[string]string{markKey: encode(mark)}
	var err error
	if before.object == nil {
		_, err = configMaps.Create(ctx, &corev1.ConfigMap{
			ObjectMeta: metav1.ObjectMeta{
				Name:        ConfigMapName,
				Labels:      map[string]string{"app.kubernetes.io/part-of": "omnia-sandboxes"},
				Annotations: map[string]string{"kubernetes.io/description": "The store that the sandbox server serves. The server refuses to serve if etcd holds another store, an earlier state of it, or none."},
			},
			Data: data,
		}, metav1.CreateOptions{FieldManager: component})
	} else {
		object := before.object.DeepCopy() // with its resourceVersion, so a change since then is a conflict
		object.Data = data
		_, err = configMaps.Update(ctx, object, metav1.UpdateOptions{FieldManager: component})
	}
	switch {
	case apierrors.IsAlreadyExists(err), apierrors.IsConflict(err), before.object != nil && apierrors.IsNotFound(err):
		return false, nil
	case err != nil:
		failed("host")
		return false, fmt.Errorf("writing ConfigMap %s of the store: %w", h.name(), err)
	}
	return true, nil
}

// recordEvent creates an Event about the ConfigMap. It does so before it returns, and even if ctx has ended, because the process may be about to end.
func (h *hostMark) recordEvent(ctx context.Context, kind string, reason Reason, message string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout)
	defer cancel()
	about := corev1.ObjectReference{APIVersion: "v1", Kind: "ConfigMap", Namespace: h.namespace, Name: ConfigMapName}
	// kubectl describe finds an Event by the UID as well.
	if object, err := h.client.CoreV1().ConfigMaps(h.namespace).Get(ctx, ConfigMapName, metav1.GetOptions{}); err == nil {
		about.UID, about.ResourceVersion = object.UID, object.ResourceVersion
	}
	now := metav1.NewTime(h.clock.Now())
	_, err := h.client.CoreV1().Events(h.namespace).Create(ctx, &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{GenerateName: ConfigMapName + "."},
		InvolvedObject: about,
		Type:           kind, Reason: string(reason), Message: message,
		Source: corev1.EventSource{Component: component}, ReportingController: component,
		FirstTimestamp: now, LastTimestamp: now, Count: 1,
	}, metav1.CreateOptions{})
	if err != nil {
		klog.FromContext(ctx).Error(err, "Creating an Event about the store", "reason", reason)
	}
}
