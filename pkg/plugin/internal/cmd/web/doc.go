// Package web implements the commands that lead to a page in the user's browser: ui, url and enrol.
package web
