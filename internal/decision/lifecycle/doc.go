// Package lifecycle makes the server's decisions about claims, Sandboxes and what they own. All of it is pure: the
// callers gather the facts and the time, and carry out the result.
//
// Its files, by subject:
//
//   - Acquire: acquire.go, admission.go, sessionlimits.go, wait.go, answercache.go, toolregistry.go, enrolment.go
//   - The spec of a Sandbox: resolve.go, settings.go, choices.go, fullroot.go, gpus.go
//   - Capacity: places.go, settled.go
//   - Pools: pools.go, poolshares.go, poolcontents.go, free.go
//   - Reused pods: reusedpods.go, otherimages.go
//   - Groups: group.go, groupqueue.go
//   - Phases and conditions: verdict.go, assess.go, status.go, imagepull.go, scheduling.go, disruption.go
//   - Network isolation: isolation.go, enforcement.go, hosts.go
//   - Expiry and suspension: expiry.go, release.go, stop.go, suspend.go, suspendsnapshot.go
//   - Snapshots and builds: snapshot.go, restore.go, snapshoteviction.go, build.go, buildstages.go
//   - Workspace volumes: volume.go, workspace.go, directories.go, sessionfiles.go
//   - Promotions and review: promotion.go, projects.go, chosenproject.go, proposal.go, retention.go
//   - Names and earlier releases: names.go, format1.go, deprecated.go
//
// Decisions about a new subject get a package of their own, below internal. The subjects above stay together because
// their names are released, and forwarders to other packages would make an import cycle.
package lifecycle
