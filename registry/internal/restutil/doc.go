// Package restutil has what the registries of all kinds have in common: strategies and stores, the status subresource,
// kubectl's tables, conversion to v1alpha1, the pages of a search, and watches from within the server.
package restutil
