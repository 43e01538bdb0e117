package cli

import "fmt"

// ExitError gives the plugin an exit code. Without Err, nothing is printed.
type ExitError struct {
	Code int
	Err  error
}

func (e ExitError) Error() string { return fmt.Sprint(e.Err) }
