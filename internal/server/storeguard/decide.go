package storeguard

import "fmt"

// Reason says how the store in etcd differs from the one that the ConfigMap records. It is the reason of an Event.
type Reason string

const (
	// ReasonEmpty: etcd has no mark. It was emptied, or it is another etcd or another prefix.
	ReasonEmpty Reason = "StoreEmpty"
	// ReasonForeign: etcd has the mark of another store.
	ReasonForeign Reason = "StoreForeign"
	// ReasonOlder: etcd has an earlier state of the store, such as a restored backup.
	ReasonOlder Reason = "StoreOlder"
	// ReasonAccepted: a person accepted the store in etcd, by --accept-new-store.
	ReasonAccepted Reason = "StoreAccepted"
)

// Mark is a store's identity, in etcd and in the ConfigMap.
type Mark struct {
	ID string `json:"id"`
	// Generation grows while the store is served.
	Generation int64 `json:"generation"`
	// Replaces is the id of the store in whose place this one was accepted. While the ConfigMap still has that id, any replica can complete the change.
	Replaces string `json:"replaces,omitempty"`
	// AcceptedAt is when that was, in Unix seconds; 0 if this store was accepted in place of none.
	AcceptedAt int64 `json:"acceptedAt,omitempty"`
}

// Error says that etcd does not hold the server's store, so that nothing may be served from it.
type Error struct {
	Reason Reason
	// Etcd is the mark in etcd; nil if there is none. It should be Known, or a later one of the same store.
	Etcd  *Mark
	Known Mark
	// Key and ConfigMap are where the marks are.
	Key, ConfigMap string
}

// Error says what was found, what it means, and what to do.
func (e *Error) Error() string {
	const remedy = "Point the server at its original store (check --etcd-servers, --etcd-prefix and --embedded-etcd-dir, or restore a backup), " +
		"or start it with --accept-new-store: then it serves what etcd holds now, and deletes the sandboxes whose claims are not in it"
	var found string
	switch e.Reason {
	case ReasonEmpty:
		found = fmt.Sprintf("etcd holds no store marker at %s: the store was emptied, or is somewhere else", e.Key)
	case ReasonForeign:
		found = fmt.Sprintf("etcd holds store %s at %s: it belongs to another server, or was accepted in place of this one", e.Etcd.ID, e.Key)
	default:
		found = fmt.Sprintf("etcd holds generation %d of it at %s: the store was rolled back to an earlier state", e.Etcd.Generation, e.Key)
	}
	return fmt.Sprintf("%s: the server's store is %s at generation %d (ConfigMap %s), but %s. The server does not serve it, because it would delete the sandboxes whose claims are missing. %s",
		e.Reason, e.Known.ID, e.Known.Generation, e.ConfigMap, found, remedy)
}

// differs returns why the mark in etcd is neither the known one nor a later one of the same store. It returns an empty reason if it is.
func differs(etcd *Mark, known Mark) Reason {
	switch {
	case etcd == nil:
		return ReasonEmpty
	case etcd.ID != known.ID:
		return ReasonForeign
	case etcd.Generation < known.Generation:
		return ReasonOlder
	}
	return ""
}

type input struct {
	etcd, configMap *Mark // nil if there is none
	accept          bool  // --accept-new-store
}

type action string

const (
	serve   action = "Serve"
	create  action = "Create"  // create a mark in etcd
	record  action = "Record"  // write etcd's mark to the ConfigMap
	replace action = "Replace" // accept the store in etcd under a new id, so that replicas that serve the old one notice
	refuse  action = "Refuse"
)

// decide returns the next step, and how the store differs if it is replaced or refused.
func decide(in input) (action, Reason) {
	switch {
	case in.etcd == nil && in.configMap == nil:
		return create, ""
	case in.configMap == nil:
		return record, ""
	case in.etcd != nil && in.etcd.Replaces == in.configMap.ID:
		return record, "" // accepted already, but not yet in the ConfigMap
	}
	reason := differs(in.etcd, *in.configMap)
	switch {
	case reason == "" && in.etcd.Generation == in.configMap.Generation:
		return serve, ""
	case reason == "":
		return record, ""
	case in.accept:
		return replace, reason
	}
	return refuse, reason
}
