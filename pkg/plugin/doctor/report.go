package doctor

import "fmt"

// Result is the outcome of a check.
type Result string

const (
	Passed  Result = "Passed"
	Failed  Result = "Failed"
	Skipped Result = "Skipped"
)

// Check is one line of a report. Its texts may quote others, so whoever shows them must escape them.
type Check struct {
	Name   string `json:"name"`
	Result Result `json:"result"`
	// Message is what was found, or why the check was skipped.
	Message string `json:"message"`
	// Remedy is set if the check has failed.
	Remedy string `json:"remedy,omitempty"`
	// Warning names a limit that does not make the check fail.
	Warning string `json:"warning,omitempty"`
}

// Report is all that a run has found.
type Report struct {
	Installed bool    `json:"installed"`
	Checks    []Check `json:"checks"`
	// Values are the chart values that this cluster needs and does not have yet.
	Values map[string]any `json:"values"`
}

// Count returns how many checks have this result.
func (r Report) Count(result Result) int {
	count := 0
	for _, check := range r.Checks {
		if check.Result == result {
			count++
		}
	}
	return count
}

// Check returns the check of this name, or the zero value if it has not run.
func (r Report) Check(name string) Check {
	for _, check := range r.Checks {
		if check.Name == name {
			return check
		}
	}
	return Check{}
}

func passed(format string, args ...any) Check {
	return Check{Result: Passed, Message: fmt.Sprintf(format, args...)}
}

func skipped(format string, args ...any) Check {
	return Check{Result: Skipped, Message: fmt.Sprintf(format, args...)}
}

func failed(message, remedy string) Check {
	return Check{Result: Failed, Message: message, Remedy: remedy}
}
