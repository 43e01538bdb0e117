// Package projects implements the commands that change a project's files: project, sync, undo, retry-version, review,
// approve and reject.
package projects
