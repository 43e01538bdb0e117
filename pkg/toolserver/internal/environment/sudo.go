package environment

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

// SudoersFile is in the folder that every distribution's sudo reads, also if it is installed later.
const SudoersFile = "/etc/sudoers.d/sandbox-tools"

var (
	plainVariable = regexp.MustCompile(`^\w+$`)
	proxyVariable = regexp.MustCompile(`(?i)_proxy$`)
)

// connectionVariables returns the names of the variables that lead to the egress proxy, or to its certificates in the
// folder of this program.
func connectionVariables(env process.Environment, toolsFolder string) []string {
	var names []string
	for _, variable := range env {
		name, value, _ := strings.Cut(variable, "=")
		needed := proxyVariable.MatchString(name) || strings.Contains(value, toolsFolder+"/")
		if needed && plainVariable.MatchString(name) && name != "APT_CONFIG" {
			names = append(names, name)
		}
	}
	return names
}

// grantSudo lets a user run anything as anybody without a password, and keep these variables. They are kept for no
// other user, whom the image may allow only certain commands.
func grantSudo(file, user string, kept []string) error {
	rules := user + " ALL=(ALL:ALL) NOPASSWD: ALL\n"
	if len(kept) > 0 {
		rules += fmt.Sprintf("Defaults:%s env_keep += %q\n", user, strings.Join(kept, " "))
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return filesystem.Replace(file, strings.NewReader(rules), 0o440)
}
