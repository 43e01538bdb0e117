// Package apiserver builds and runs the server. Flags set the Options (options.go), which give a Config (config.go), from which the
// server of the sandbox.omnia group is built (server.go). Run runs it with its embedded etcd and its controllers (run.go).
// The package only connects the parts. Rules belong to the registry and to internal/decision/lifecycle.
package apiserver
