// Package judge is what a claim and its sandbox owe to whoever asked for them, whatever happens to the servers: no claim
// goes without a cause, none has two sandboxes or two pods, a runtime and a session never have more than they may, the oldest
// gets a sandbox first, nothing is left without its claim. It reads the history of claims and Sandboxes from etcd, and that of
// their pods from the host cluster.
//
// It refuses to know how the calls came about: what needs that is checked by whoever makes them, test/property and
// test/chaos, in Changed and Gone. And it asks nothing of internal/decision/lifecycle: else it would check that the rules are what they
// are.
package judge
