apiVersion: v2
name: omnia-sandboxes
description: Sandboxes for agents, served by an aggregated API server
type: application
version: "@VERSION@"
appVersion: "v@VERSION@"
kubeVersion: ">=1.34.0-0"
