// Package archive lists an image's files, writes what has changed since then as an archive, and applies such an archive
// to another container of the image. An archive also contains all of the sandbox's volumes on disk. Only the tool
// server writes and reads archives.
//
// The package reaches every file through its open directory, so it follows no link, and a path may be longer than
// PATH_MAX.
//
// # Format
//
// Format 1 is a PAX tar archive inside one zstd frame, which has a checksum and a window of at most 2 MiB. "tar --zstd
// -tvf FILE" lists it. Ordinary tar cannot restore it, because it supports neither removals nor this form of sparse
// files.
//
// The first entry is a global header. A tool server refuses an unknown version, and any architecture but its own. The
// header has these records:
//   - OMNIA.version is "1".
//   - OMNIA.architecture is Go's name for the architecture, such as "amd64".
//   - OMNIA.template is present only in a template and in the archives of its sandboxes. It is JSON with the fields
//     user, workdir, env, start, ready, startEnv and built (see pkg/toolserver/internal/template).
//
// The changes to the root file system follow, and then each volume. A directory precedes its content, and names are
// sorted by their bytes. A changed path comes with all directories above it, up to "./" or to its volume. Paths are
// relative to the root, and may contain any bytes. The entries have these types:
//   - '0', '2' and '6' are a file, a symbolic link and a FIFO. Each replaces whatever is at its path.
//   - '5' is a directory. An existing one keeps its other files, except in a volume, where the archive has all of them.
//   - '1' is a hard link to an earlier entry, or to an unchanged path of the image.
//   - 'H' is a sparse file whose size is in the record OMNIA.size. Its content is a series of extents, each with an
//     offset and a length as big-endian 64-bit integers, followed by the data.
//   - 'R' removes the path and everything below it.
//
// Owners are numeric, and modification times have nanoseconds. An extended attribute is a record LIBARCHIVE.xattr.NAME,
// with a percent-encoded name and a base64 value without padding. The attributes that are kept are user.*,
// security.capability and POSIX ACLs, and a restored file has exactly those of its entry.
//
// # What counts as changed
//
// At startup, after it has prepared users, sudo and apt, the tool server records a hash of each path's inode, size,
// ctime and mode. A path has changed if that hash differs. A restore comes after this listing, so the snapshot of a
// restored sandbox is complete by itself.
//
// Without full root, a mode binds the file's owner too. The package therefore gives the owner permission for as long as
// it reads the file or directory, and then restores the mode.
//
// An archive leaves out sockets, unfinished uploads, /proc, /sys, /dev, /.omnia and data volumes. A restore skips the
// entries at and below a data volume. An archive also leaves out the following, which Take reports if they may have
// changes:
//   - mounts, except those named by --snapshot-volume, those that containerd makes for a Dockerfile's VOLUME, and
//     gVisor's own /tmp
//   - /dev/shm, and the tool server's settings for sudo and apt
//   - other users' directories of the image that the user cannot list
//   - in a suspension, other users' changed files that the user cannot read, and may be unable to remove
//
// Any other snapshot fails at such a file, and all fail if a device is new or has changed. A restore fails if an entry
// is at a path where the new sandbox has one of the mounts that are left out. These errors name the path.
//
// Without full root, the following are not restored:
//   - the modification time of another user's file or directory
//   - the owner, setuid bit and capabilities of another user's file that was moved
//   - the removal of another user's directory that was renamed: it stays under the hidden name .sandbox-tools-NUMBER
//   - a hard link that the user may not create, which becomes a copy
//
// # Taking and restoring
//
// pkg/toolserver/internal/snapshot holds requests during the listing, while a snapshot is taken, and from the start of a restore
// until one has completed. Only /healthz, /variables and requests for a build's progress are exempt. "sandbox-tools
// exec" waits too.
//
// Taking a snapshot stops all processes with SIGSTOP, parents first, and continues them children first, so that a shell
// does not see its job stop. They also continue if the reader disconnects or accepts nothing for 30 seconds, unless the
// snapshot is for a suspension. The timeouts of commands keep running meanwhile.
//
// The kubelet may report a restart late, so the tool server counts its own starts in /dev/shm/.sandbox-starts. It
// refuses to take a snapshot if the order names fewer restarts. Otherwise a snapshot could silently lack the earlier
// container's files.
//
// A restore is complete only when the request's body has ended normally, and an interrupted one can be sent again.
// /dev/shm/.sandbox-snapshot records that it has begun, and whether the volumes have been restored. After a restart of
// the container, the tool server therefore waits for the snapshot again, and leaves restored volumes alone.
//
// # Changing the format
//
// Snapshots outlive releases. Any change that an older tool server would misread needs a new version, and a new fixture
// beside testdata/format-1.tar.zst, which must remain readable. Run the property test with more seeds than "make test"
// does:
//
//	go test ./pkg/toolserver/internal/archive -run TestRandomChanges -seed 1000 -rounds 200
package archive
