package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// importInstalled imports each installed module. It only compiles the providers, because they need their harnesses.
const importInstalled = `
import importlib, pathlib, sysconfig
site = pathlib.Path(sysconfig.get_path("purelib"))
for path in site.glob("omnia_sandboxes/**/*.py"):
    parts = path.relative_to(site).with_suffix("").parts
    if parts[1] in ("_evaluations", "harbor", "inspect_ai"):
        compile(path.read_bytes(), path, "exec")
    else:
        module = importlib.import_module(".".join(parts).removesuffix(".__init__"))
        assert path.samefile(module.__file__), module
`

func TestPack_WheelInANewEnvironment_HasEveryModuleAndLoads(t *testing.T) {
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	dist := packed(t, "")
	venv := t.TempDir()

	// The dependencies come from the checkout, so that pip needs no network.
	shell(t, root, "hack/install-packages.sh")
	shell(t, venv, "python3 -m venv .")
	site := strings.TrimSpace(shell(t, venv, `bin/python -c 'import sysconfig; print(sysconfig.get_path("purelib"))'`))
	write(t, site+"/dependencies.pth", root+"/bin/python\n")
	shell(t, dist, venv+"/bin/python -I -m pip install --no-index --no-compile --disable-pip-version-check *.whl")

	const modules = "find omnia_sandboxes -name '*.py' | sort"
	assert.Equal(t, shell(t, root+"/clients/python", modules), shell(t, site, modules))
	write(t, venv+"/import_installed.py", importInstalled)
	shell(t, venv, "bin/python -I -B import_installed.py")

	metadata := read(t, site+"/omnia_sandboxes-0.2.0.dist-info/METADATA")
	for _, field := range []string{"Description-Content-Type", "Project-URL", "Classifier", "Keywords"} {
		assert.Contains(t, metadata, "\n"+field+": ")
	}
}
