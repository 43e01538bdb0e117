// Package diagnose implements the commands that inspect the installation: doctor and version.
package diagnose
