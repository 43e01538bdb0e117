package framework

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/altairalabs/omnia-sandboxes/hack/image"
	"github.com/altairalabs/omnia-sandboxes/test/doubles"
)

// AgentsImage is DebianImage with Claude Code, Codex and OpenCode from their makers' npm packages.
const AgentsImage = "sandbox.omnia/coding-agents:dev"

// packAgents installs the packages of the folder $2 into the archive $1. Their install scripts only choose a program,
// and get no network.
const packAgents = `work=$(mktemp -d); trap 'rm -rf "$work"' EXIT
mkdir "$work/opt"; cp -r "$2" "$work/opt/agents"; cd "$work/opt/agents"
npm ci --ignore-scripts --prefer-offline
HOME=$work unshare --net sh -ec 'node node_modules/@anthropic-ai/claude-code/install.cjs
	node node_modules/opencode-ai/postinstall.mjs'
mkdir -p "$work/etc/codex"; mv codex.toml "$work/etc/codex/config.toml"
tar -cf "$1" --owner=0 --group=0 -C "$work" opt etc/codex`

// agentsDefaults switch off the agents' telemetry, updates and other downloads.
var agentsDefaults = image.Defaults{Programs: "/opt/agents/node_modules/.bin", Env: []string{
	"CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC=1", "DISABLE_TELEMETRY=1", "DO_NOT_TRACK=1",
	"OPENCODE_DISABLE_AUTOUPDATE=1", "OPENCODE_DISABLE_MODELS_FETCH=1", "OPENCODE_DISABLE_LSP_DOWNLOAD=1",
	"OPENCODE_DISABLE_DEFAULT_PLUGINS=1", "OPENCODE_DISABLE_SHARE=1",
	"CLAUDE_CODE_DISABLE_OFFICIAL_MARKETPLACE_AUTOINSTALL=1", "NPM_CONFIG_REGISTRY=https://" + doubles.PackagesHost,
}}

// LoadAgentsImage loads AgentsImage on the real node. The first time it downloads about 1 GiB.
func (c *Cluster) LoadAgentsImage(ctx context.Context) error {
	packages := filepath.Join(c.Root, "test/suites/work/testdata/agents")
	locked, lockErr := os.ReadFile(filepath.Join(packages, "package-lock.json"))
	config, configErr := os.ReadFile(filepath.Join(packages, "codex.toml"))
	base, baseErr := c.BuildDebianImage(ctx)
	if err := errors.Join(lockErr, configErr, baseErr); err != nil {
		return err
	}
	sum := sha256.Sum256(fmt.Append(locked, config, base, packAgents, agentsDefaults))
	file := c.Info.Bin(fmt.Sprintf("agents-%.4x.tar", sum))
	if _, err := os.Stat(file); err != nil {
		layer := file + ".layer"
		defer func() { _ = os.Remove(layer) }()
		if err := runScript(ctx, packAgents, layer, packages); err != nil {
			return err
		}
		if err := image.WriteExtended(file, AgentsImage, base, layer, agentsDefaults); err != nil {
			return err
		}
	}
	return c.launcher(ctx, "load", file)
}
