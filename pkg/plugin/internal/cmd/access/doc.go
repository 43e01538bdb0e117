// Package access implements the commands that give other programs access to sandboxes: key and mcp.
package access
