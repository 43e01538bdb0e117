// Package lifecycle makes the server's decisions about claims, Sandboxes and what they own. All of it is pure: the
// callers gather the facts and the time, and carry out the result.
//
// Its files, by subject:
//
//   - Acquire: acquire.go, admission.go, session.go, wait.go, reuse.go, registry.go, enrolment.go
//   - The spec of a Sandbox: resolve.go, settings.go, choices.go, fullroot.go
//   - Capacity and pools: places.go, pools.go, poolshares.go, stock.go, free.go, reusedpods.go
//   - Phases and conditions: assess.go, status.go, pull.go, scheduling.go, disruption.go, settled.go
//   - Network isolation: isolation.go, enforcement.go
//   - Expiry and suspension: expiry.go, release.go, stop.go, sleep.go, suspension.go
//   - Snapshots and builds: snapshot.go, restore.go, eviction.go, build.go, buildstages.go
//   - Workspace volumes: storage.go, workspace.go, files.go, sweep.go
//   - Promotions and review: promotion.go, projects.go, proposal.go, retention.go
//   - Shared types, names and migration: lifecycle.go, names.go, format1.go, deprecated.go
//
// Decisions about a new subject get a package of their own, below internal. The subjects above stay together because
// their names are released, and forwarders to other packages would make an import cycle.
package lifecycle
