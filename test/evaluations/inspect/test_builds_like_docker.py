"""Builds each of dockerfiles.txt with the provider and with buildah, and compares files, users and variables."""

import gzip
import io
import os
import re
import subprocess
import tarfile
from pathlib import Path

import pytest
from support import started

TEXT = Path(__file__).with_name("dockerfiles.txt").read_text().replace("@", os.environ["TEST_IMAGES"])
DOCKERFILES = dict(part.split("\n", 1) for part in TEXT.split("\n## ")[1:])

# Both container runtimes have their own versions of the paths that it leaves out.
TREE = r"""each() { find / -xdev -mindepth 1 \( -regex '/\(proc\|sys\|dev\|run\|\.omnia.*\)' \
  -o -regex '/etc/\(hosts\|hostname\|resolv.conf\)' \) -prune -o "$@" {} +; }
each -exec stat -c '%N %F %a %u:%g'; each -type f -exec stat -c '%n has %h names'; each -type f -exec md5sum"""
PROCESS = "id -u; id -g; pwd; env"
# The pod's name, the empty addresses of the API server, and the difference tar-owners.
OF_RUNTIME = re.compile(
    r"HOSTNAME=|KUBERNETES_\w+=$|NMAP_UNPRIVILEGED=1$|TAR_OPTIONS=--no-same-owner$|.*/usr/local/sbin/tar\b"
)
# The empty folders in which the build's sandbox had the certificates of its egress proxy.
OF_CERTIFICATES = re.compile(
    r"\S*/(etc(/ssl(/certs)?|/opt|/(chromium|opt/chrome|opt/chrome_for_testing)(/policies(/managed)?)?)?"
    r"|usr(/local(/share(/ca-certificates)?)?)?) directory 755 0:0"
)


def archive(mode):
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode=mode) as tar:
        for name, fields in {
            "docs": {"type": tarfile.DIRTYPE, "mode": 0o750, "uid": 33, "gid": 50},
            "docs/page": {"size": 4, "mode": 0o640, "uid": 1234, "gid": 33},
            "./implied/program": {"size": 4, "mode": 0o4755},
            "soft": {"type": tarfile.SYMTYPE, "linkname": "docs/page"},
            "hard": {"type": tarfile.LNKTYPE, "linkname": "docs/page", "mode": 0o640, "uid": 1234, "gid": 33},
        }.items():
            entry = tarfile.TarInfo(name)
            for field, value in fields.items():
                setattr(entry, field, value)
            tar.addfile(entry, io.BytesIO(b"text"))
    return packed.getvalue()


@pytest.fixture
def context(tmp_path):
    folder = tmp_path / "context"
    for name, content in {
        "a.txt": b"a",
        "b.txt": b"b",
        "two words é.txt": b"c",
        "setuid": b"s",
        "tree/run": b"run",
        "tree/.hidden": b"",
        "tree/sub/file": b"file",
        "tree/sub/debug.log": b"",
        "kept.log": b"",
        ".dockerignore": b"**/*.log\n!kept.log",
        "plain.tar": archive("w"),
        "archive.bin": archive("w:gz"),
        "nested/inner.tar": archive("w"),
        **{f"packed.tar.{kind}": archive(f"w:{kind}") for kind in ("gz", "bz2", "xz")},
        "text.gz": gzip.compress(b"text" * 999),
        "not-an-archive.tar": b"text",
    }.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)
    (folder / "tree/empty").mkdir(0o700)
    (folder / "tree/link").symlink_to("run")
    (folder / "tree/run").chmod(0o755)
    (folder / "setuid").chmod(0o4755)
    return folder


@pytest.fixture(scope="module")
def buildah(tmp_path_factory):
    folder = tmp_path_factory.mktemp("buildah")
    variables = {
        "PATH": os.environ["PATH"],
        "BUILDAH_ISOLATION": "chroot",
        "BUILDAH_FORMAT": "docker",
        "REGISTRY_AUTH_FILE": os.environ["DOCKER_CONFIG"] + "/config.json",
        "SSL_CERT_FILE": os.environ["REQUESTS_CA_BUNDLE"],
    }
    command = ["buildah", "--storage-driver=vfs", f"--root={folder}/root", f"--runroot={folder}/run"]
    return lambda *arguments: subprocess.check_output([*command, *arguments], env=variables, text=True)


def lines(output):
    return {line for line in output.splitlines() if not OF_RUNTIME.match(line)}


@pytest.mark.anyio
@pytest.mark.parametrize("name", DOCKERFILES)
async def test_a_build_equals_that_of_buildah(buildah, context, monkeypatch, name):
    monkeypatch.setenv("OMNIA_SANDBOX_ACCEPT", "starved,network")
    (context / "Dockerfile").write_text(DOCKERFILES[name])
    Path("compose.yaml").write_text("""services: {default: {
      build: {context: context, args: [GIVEN=given]}, entrypoint: [], healthcheck: {disable: true}, network_mode: none
    }}""")
    buildah("build", "--quiet", "--build-arg=GIVEN=given", "--tag=localhost/built", context)
    container = buildah("from", "--pull-never", "localhost/built").strip()
    tree = lines(buildah("run", "--user=0", container, "sh", "-c", TREE))
    process = lines(buildah("run", container, "sh", "-c", PROCESS))
    assert len(tree) > 100

    async with started("compose.yaml") as sandbox:
        ours = lines((await sandbox.exec(["sh", "-c", TREE], user="root")).stdout)
        assert {line for line in ours if line in tree or not OF_CERTIFICATES.fullmatch(line)} == tree
        assert lines((await sandbox.exec(["sh", "-c", PROCESS])).stdout) == process
