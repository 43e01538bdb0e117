// Package claims implements the commands that list, explain and manage claims: ls, why, retry, release and suspend.
package claims
