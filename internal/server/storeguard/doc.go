// Package storeguard detects that the server's store was lost or replaced, which would look like an empty store. A store has a mark: an id, and a
// generation that grows while the store is served. The mark is in etcd beside the claims, and in a ConfigMap of the host cluster. A server compares
// both before it serves, and regularly while it runs (decide.go, guard.go):
//
//	etcd             ConfigMap
//	no mark          no mark           a new store: both are created
//	a mark           no mark           the ConfigMap is created again
//	the same mark    the same mark     served
//	a later one      an earlier one    served, and the ConfigMap is updated
//	no mark          a mark            StoreEmpty: refused, unless accepted
//	another id       a mark            StoreForeign: refused, unless accepted
//	an earlier one   a later one       StoreOlder: refused, unless accepted
//
// Writers write etcd first, and readers read the ConfigMap first. So the mark in etcd is never earlier than the one in the ConfigMap unless the store
// was lost, however many replicas write and whenever one crashes.
//
// The package never repairs a store: a person decides which one is right. It does not notice the loss of what was written within one interval.
package storeguard
