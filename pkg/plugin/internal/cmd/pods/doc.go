// Package pods implements the commands that work in a sandbox's pod: run, shell, logs, cp and port-forward. They find
// the pod and, where they can, leave the rest to kubectl.
package pods
