package environment

import "github.com/altairalabs/omnia-sandboxes/internal/protocol/nameserver"

// Config has those of the tool server's options that decide the environment of commands.
// toolserver.Options describes them.
type Config struct {
	Workdir                     string
	FullRoot, Sudo, Evaluations bool
	User                        string
	UID                         *uint32
	NameServer                  *nameserver.Config
}
