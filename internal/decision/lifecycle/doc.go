// Package lifecycle decides the phases of claims and Sandboxes: when one is ready, fails, expires or is suspended. It
// also has the verdicts, obstacles and names that its subpackages share. All of them are pure: the callers gather the
// facts and the time, and carry out the result.
//
// Each further subject has a subpackage:
//
//   - acquirerules: the next step of an acquire or an enrolment
//   - sandboxspec: the spec of a Sandbox, from its class and its request
//   - scheduling: which claims and pools get the capacity of an AgentRuntime
//   - snapshotrules and buildrules: the status and limits of snapshots, and the stages and cache of builds
//   - workspacerules: workspace volumes, promotions and proposals
//   - groups: which members of a group reach each other
//   - format1: the migration of claims from the first storage format
package lifecycle
