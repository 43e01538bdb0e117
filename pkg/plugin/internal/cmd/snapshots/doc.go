// Package snapshots implements the commands that create and manage snapshots: snapshot, snapshots, fork and build.
package snapshots
