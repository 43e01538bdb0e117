package environment

import (
	"errors"
	"fmt"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

// AptFolders are where apt downloads. An image in which apt has run has them empty, and they belong to the user _apt.
var AptFolders = []string{"/var/lib/apt/lists/partial", "/var/lib/apt/lists/auxfiles", "/var/cache/apt/archives/partial"}

// RemoveClosedFolders removes those of apt's folders that root cannot write without capabilities, so that apt creates them anew. A folder
// that is not empty stays.
func RemoveClosedFolders(folders []string, writable func(string) bool) {
	for _, folder := range folders {
		if writable(folder) {
			continue
		}
		if err := syscall.Rmdir(folder); err != nil && !errors.Is(err, fs.ErrNotExist) {
			log.Printf("apt will fail, because root can neither write nor remove %s: %v", folder, err)
		}
	}
}

// AptSettingsOfImage is read before the image's own settings, which therefore win.
const AptSettingsOfImage = "/etc/apt/apt.conf.d/00-sandbox-tools"

// ToolsPath is where a sandbox sees this program. A pod may run it from a second mount, whose path has a suffix.
const ToolsPath = "/.omnia"

// AptSettingsFile returns the path of the file that Prepare writes beside this program.
func AptSettingsFile() string {
	program, err := os.Executable()
	if err != nil {
		return ""
	}
	folder := filepath.Dir(program)
	if strings.HasPrefix(folder, ToolsPath+"-") { // the second mount, which lacks the volume of PrepareTrust
		folder = ToolsPath
	}
	return filepath.Join(folder, trust.AptFile)
}

// ConfigureApt writes apt's settings into the image unless Prepare has written them, which it has not if this program is on an image volume.
func ConfigureApt(prepared, ofImage string) {
	if _, err := os.Stat(prepared); err == nil {
		return
	}
	writeAptSettings(ofImage, AptSettings)
}

// plainHost matches the entries of NO_PROXY that can be part of the name of an apt setting.
var plainHost = regexp.MustCompile(`^\w[\w.-]*$`)

// usesConnections reports whether the pod has an egress proxy, whose certificates are named in the prepared file.
func usesConnections(env process.Environment, prepared string) bool {
	return prepared != "" && env.Get("APT_CONFIG") == prepared
}

// aptSettingsWithFullRoot returns the prepared settings without the workaround for a root that cannot change its user.
// They name the proxy too, because sudo and su drop the variables that do.
func aptSettingsWithFullRoot(prepared string, env process.Environment) string {
	var settings strings.Builder
	settings.WriteString(strings.ReplaceAll(prepared, AptSettings, ""))
	for _, scheme := range []string{"http", "https"} {
		fmt.Fprintf(&settings, "Acquire::%s::Proxy %q;\n", scheme, env.Get(scheme+"_proxy"))
		for host := range strings.SplitSeq(env.Get("no_proxy"), ",") {
			if plainHost.MatchString(host) {
				fmt.Fprintf(&settings, "Acquire::%s::Proxy::%s \"DIRECT\";\n", scheme, host)
			}
		}
	}
	return settings.String()
}

// writeAptSettings does nothing in an image without apt.
func writeAptSettings(ofImage, settings string) {
	err := filesystem.Replace(ofImage, strings.NewReader(settings), 0o644)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Printf("apt will fail, because its settings cannot be written: %v", err)
	}
}

// AptSettings are read before those of the image, which therefore win.
const AptSettings = "APT::Sandbox::User \"root\";\n"
