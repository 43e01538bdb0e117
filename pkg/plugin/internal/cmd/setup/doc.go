// Package setup implements the commands that prepare a namespace for sandboxes: init and allow.
package setup
