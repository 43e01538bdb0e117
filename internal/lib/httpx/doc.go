// Package httpx adds to net/http a graceful shutdown, calls to JSON services, and the removal of headers that steer a
// proxy. It imports nothing from Kubernetes, because the tool server needs it.
package httpx
