"""Builds of Dockerfiles from IMAGE.

The runtime stranger is like my-agent, rootless lacks full root, and plain snapshots.
"""

import asyncio
import json
import os
import re
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import Request, urlopen

from omnia_sandboxes import AsyncSandbox, BuildFailed, Client, Forbidden, Sandbox, SandboxError, SnapshotNotFound

RUNTIME = "my-agent"
FROM = f"FROM {os.environ['IMAGE']}\n"
UNIQUE = "RUN cat /proc/sys/kernel/random/uuid >/opt/unique\n"
AT_GATE = "RUN echo waiting; until [ -e /tmp/go ]; do sleep 0.05; done\n"


def kubectl(*args):
    return subprocess.check_output(["kubectl", "-n", os.environ["NS"], *args], text=True)


def plugin(*args):
    command = ["kubectl-sandbox", "-n", os.environ["NS"], *args, "--runtime", RUNTIME]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def client_of(runtime):
    command = [
        "kubectl-sandbox",
        "-n",
        os.environ["NS"],
        "key",
        "create",
        runtime,
        "--gateway",
        os.environ["OMNIA_SANDBOX_GATEWAY"],
    ]
    return Client(
        token=re.search(r"e2b_\w+", subprocess.check_output(command, text=True, stderr=subprocess.DEVNULL)).group()
    )


class Templates(unittest.TestCase):
    def folder(self, dockerfile, files=None):
        temporary = tempfile.TemporaryDirectory()
        self.addCleanup(temporary.cleanup)
        for name, text in {"Dockerfile": FROM + dockerfile, **(files or {})}.items():
            Path(temporary.name, name).parent.mkdir(parents=True, exist_ok=True)
            Path(temporary.name, name).write_text(text)
        return Path(temporary.name)

    def create(self, snapshot, runtime=RUNTIME, **options):
        sandbox = Sandbox.create(runtime, snapshot=snapshot, **options)
        self.addCleanup(sandbox.kill, now=True)
        return sandbox

    def output(self, sandbox, command, **options):
        result = sandbox.commands.run(command, **options)
        self.assertEqual(result.exit_code, 0, result)
        return result.stdout.strip()

    def test_a_template_has_files_user_folder_variables_and_a_start_command(self):
        folder = self.folder(
            """
            ARG GREETING=hello
            ARG ONLY_BUILD=yes
            ENV APP=/opt/app PATH=/opt/app/bin:$PATH
            RUN echo 'app:x:1234:1234::/home/app:/bin/sh' >>/etc/passwd && mkdir -m 777 /opt/starts
            WORKDIR $APP
            COPY --chown=app src/ ./
            COPY --chmod=755 <<EOF bin/greet
#!/bin/sh
echo "$GREETING" \\$(id -un)
EOF
            USER app
            RUN greet >/tmp/greeted
            CMD echo $(id -un) $PWD >>/opt/starts/log; exec sleep 600
            """,
            {"src/main.py": "main", "src/secret.env": "no", "unused": "no", ".dockerignore": "**/*.env"},
        )
        log = []

        template = Sandbox.build(RUNTIME, folder, "whole", args={"GREETING": "it's"}, memory="768Mi", on_log=log.append)

        self.assertIn("[9/9] line 14: RUN greet >/tmp/greeted", log)
        self.assertEqual((template.cached, template.cmd[:2]), (False, ("/bin/sh", "-c")))
        sandbox = self.create("whole", envs={"APP": "mine"})
        self.assertEqual(self.output(sandbox, "id -un; pwd; echo $APP-$ONLY_BUILD"), "app\n/opt/app\nmine-")
        self.assertEqual(self.output(sandbox, "stat -c '%n %U' *"), "bin root\nmain.py app")
        self.assertEqual([sandbox.files.read(path) for path in ("main.py", "/tmp/greeted")], ["main", "it's app\n"])
        self.assertEqual(self.output(sandbox, "id -un; pwd", user="root"), "root\n/opt/app")
        self.assertEqual(sandbox.call("run_command", {"command": "id -un"})["structuredContent"]["stdout"], "app\n")
        self.assertEqual(sandbox.get_info().memory, 768)

        starts = "until [ $(wc -l </opt/starts/log) = %d ]; do sleep 0.05; done; sort -u /opt/starts/log"
        self.assertEqual(self.output(sandbox, starts % 1), "app /opt/app")
        sandbox.suspend()
        sandbox = Sandbox.connect(RUNTIME, sandbox.session)
        self.assertEqual(self.output(sandbox, starts % 2), "app /opt/app")
        [fork] = sandbox.fork(1)
        self.addCleanup(fork.kill, now=True)
        self.assertEqual(self.output(fork, starts % 3 + "; id -un"), "app /opt/app\napp")

    def test_stages_have_one_log_and_one_cache_and_leave_nothing(self):
        folder = self.folder(f"""{FROM.strip()} AS base
            ARG INHERITED=inherited
            {UNIQUE}
            FROM base AS build
            RUN echo $INHERITED; cp /opt/unique /opt/derived
            FROM base
            COPY --from=build /opt/derived /opt/copied
            RUN cmp /opt/unique /opt/copied && echo equal""")
        log = []

        first = Sandbox.build(RUNTIME, folder, on_log=log.append)

        numbers = [f"[{number}/7]" for number in range(1, 8)]
        self.assertEqual([line.split()[0] for line in log], [*numbers[:4], "inherited", *numbers[4:], "equal"])
        self.assertFalse(self.create(first.id).files.exists("/opt/derived"))
        self.assertEqual(Sandbox.build(RUNTIME, folder).id, first.id)
        self.assertTrue(self.create(Sandbox.build(RUNTIME, folder, target="build").id).files.exists("/opt/derived"))
        kubectl("wait", "--for=delete", "sandboxsnapshots", "--selector=sandbox.omnia/stage-of", "--timeout=2m")

    def test_a_source_that_a_stage_lacks_is_named(self):
        for steps, words in (
            ("COPY --from=0 /missing /opt/", 'there is no "/missing" in that stage'),
            ("USER 1234\nCOPY --from=0 /opt/$USER* /opt/", "depends on a variable"),
            ("COPY --from=0 /proc/version /opt/", "has its own /proc/version"),
        ):
            with self.assertRaisesRegex(BuildFailed, words):
                Sandbox.build(RUNTIME, self.folder(FROM + steps))

    def test_a_dockerfile_may_have_48_kib_of_any_characters(self):
        frame = "COPY <<'EOF' /opt/text\n%s\nEOF\n"
        for character in "<", "\x01", "é":
            text = character * ((48 * 1024 - len(FROM + frame % "")) // len(character.encode()))
            template = Sandbox.build(RUNTIME, self.folder(frame % text))
            self.assertEqual(self.create(template.id).files.read("/opt/text"), text + "\n")

    def test_only_a_change_builds_again(self):
        folder = self.folder("ARG A\nCOPY file /opt/\n" + UNIQUE, {"file": "1", "other": "1"})
        first = Sandbox.build(RUNTIME, folder, "cached")
        (folder / "other").write_text("2")
        os.utime(folder / "file", (1, 1))
        (folder / "Dockerfile").write_text("# a comment\n" + (folder / "Dockerfile").read_text())

        again = Sandbox.build(RUNTIME, folder, "cached")
        renamed = Sandbox.build(RUNTIME, folder, "renamed")

        self.assertEqual((again.id, again.cached, renamed.cached), (first.id, True, True))
        self.assertEqual(*(self.create(name).files.read("/opt/unique") for name in ("cached", "renamed")))
        for change in {"cache": False}, {"args": {"A": "1"}}, {"memory": "600Mi"}:
            self.assertFalse(Sandbox.build(RUNTIME, folder, **change).cached, change)
        (folder / "file").write_text("2")
        self.assertFalse(Sandbox.build(RUNTIME, folder, "cached").cached)
        self.assertEqual(self.create("cached").files.read("/opt/file"), "2")

    def test_equal_uploads_are_stored_once_and_an_empty_one_is_refused(self):
        def call(method, path, body, **headers):
            url = os.environ["OMNIA_SANDBOX_GATEWAY"] + path
            with urlopen(Request(url, body, headers, method=method)) as response:
                return json.load(response)

        def find():
            token = "Bearer " + os.environ["OMNIA_SANDBOX_TOKEN"]
            path = f"/api/find-upload/{os.environ['NS']}/{RUNTIME}"
            return call("POST", path, json.dumps({"hash": "a" * 64}).encode(), Authorization=token)

        upload = "/api/upload?token=" + find()["token"]
        for path, body, status in (upload, b"", "400"), (upload[:-8], b"archive", "401"):
            with self.assertRaisesRegex(HTTPError, status):
                call("PUT", path, body)
        self.assertFalse(find()["present"])

        for _ in range(2):
            call("PUT", upload, b"archive")

        self.assertTrue(find()["present"])
        items = json.loads(kubectl("get", "sandboxsnapshots", "-o", "json"))["items"]
        phases = [item["status"]["phase"] for item in items if item["spec"].get("files") == "a" * 64]
        self.assertEqual(phases.count("Ready"), 1)

    def test_fifty_callers_get_one_template(self):
        folder = self.folder("COPY . /opt/\n" + UNIQUE, {"private": "", "Dockerfile.dockerignore": "private"})

        async def build_all():
            return await asyncio.gather(*(AsyncSandbox.build(RUNTIME, folder, "fifty") for _ in range(50)))

        templates = asyncio.run(build_all())

        self.assertEqual(len({template.id for template in templates}), 1)
        self.assertEqual([template.cached for template in templates].count(False), 1)
        self.assertFalse(self.create("fifty").files.exists("/opt/private"))

    def test_another_runtime_shares_neither_cache_nor_files(self):
        folder = self.folder("COPY file /opt/\n" + UNIQUE, {"file": "mine"})
        mine = Sandbox.build(RUNTIME, folder, "private")
        stranger = client_of("stranger")

        theirs = Sandbox.build("stranger", folder, client=stranger)

        self.assertFalse(theirs.cached)
        self.assertNotEqual(
            self.create(mine.id).files.read("/opt/unique"),
            self.create(theirs.id, "stranger", client=stranger).files.read("/opt/unique"),
        )
        uploads = json.loads(kubectl("get", "sandboxsnapshots", "-o", "json"))["items"]
        self.assertIn(
            "stranger", [item["spec"]["agentRuntimeRef"]["name"] for item in uploads if "files" in item["spec"]]
        )
        with self.assertRaises(SnapshotNotFound):
            self.create("private", "stranger", client=stranger)
        with self.assertRaises(Forbidden):
            Sandbox.build(RUNTIME, folder, client=stranger)

    def test_a_failure_names_its_step_and_can_be_deleted(self):
        Sandbox.build(RUNTIME, self.folder(UNIQUE + "RUN true"), "kept")
        log = []
        with self.assertRaisesRegex(BuildFailed, r"(?s)step 2 \(line 3: RUN .*\) has failed: it exited with 3.*\nwhy$"):
            noisy = "RUN true\nRUN seq 3000000; printf '\\033[31mwhy\\033[0m\\a'; exit 3"
            Sandbox.build(RUNTIME, self.folder(noisy), "kept", on_log=log.append)
        self.assertLess(len(log), 10_100)
        self.assertTrue(self.create("kept").files.exists("/opt/unique"))

        with self.assertRaisesRegex(BuildFailed, 'there is no "missing"'):
            Sandbox.build(RUNTIME, self.folder("COPY missing /opt/"), "never")
        self.assertEqual([Sandbox.delete_snapshot(RUNTIME, "never") for _ in range(2)], [True, False])
        with self.assertRaisesRegex(BuildFailed, "line 3: FROM scratch"):
            Sandbox.build(RUNTIME, self.folder("RUN true\nFROM scratch"))

    def test_the_class_decides(self):
        other_image = self.folder("")
        (other_image / "Dockerfile").write_text("FROM registry.example.com/other:1")
        with self.assertRaisesRegex(BuildFailed, "allowedSettings"):
            Sandbox.build(RUNTIME, other_image)
        with self.assertRaisesRegex(SandboxError, "init --snapshots"):
            Sandbox.build("plain", self.folder(""), client=client_of("plain"))
        rootless = client_of("rootless")
        with self.assertRaisesRegex(BuildFailed, "step 1 .* full root"):
            Sandbox.build("rootless", self.folder("USER root"), client=rootless)
        folder = self.folder("WORKDIR /tmp/app\nENV A=1\nCOPY file .\nRUN cp file copy", {"file": "text"})
        template = Sandbox.build("rootless", folder, client=rootless)
        sandbox = self.create(template.id, "rootless", client=rootless)
        self.assertEqual(self.output(sandbox, "pwd; echo $A; cat copy"), "/tmp/app\n1\ntext")

    def test_the_plugin_shows_a_live_log_and_its_build_outlives_it(self):
        folder = self.folder("COPY . /opt/context\n" + AT_GATE, {"a/b": "1", "a/c": "2", ".dockerignore": "a\n!a/b"})
        command = ["kubectl-sandbox", "-n", os.environ["NS"], "build", "--runtime", RUNTIME, "outlives", folder]
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as building:
            self.assertIn("waiting\n", iter(building.stderr))
            building.kill()
        self.open_gate()

        finished = plugin("build", "outlives", folder)

        self.assertRegex(finished.stdout, r"^snap-\w+\n$", finished.stderr)
        self.assertIn("Nothing has changed", finished.stderr)
        found = self.output(self.create("outlives"), "cd /opt/context; find . -type f | sort")
        self.assertEqual(found.split(), ["./.dockerignore", "./Dockerfile", "./a/b"])

    def test_deleting_a_build_ends_its_sandbox_and_a_follower_takes_over(self):
        folder = self.folder("RUN echo followed\n" + AT_GATE)
        outcomes = {}
        waiting = threading.Semaphore(0)

        def build(name):
            try:
                outcomes[name] = Sandbox.build(
                    RUNTIME, folder, name, on_log=lambda line: line == "waiting" and waiting.release()
                )
            except SandboxError as error:
                outcomes[name] = error

        threads = [threading.Thread(target=build, args=(name,)) for name in ("leader", "follower")]
        for thread in threads:
            thread.start()
            self.assertTrue(waiting.acquire(timeout=120))
        first = self.building_session()

        self.assertEqual(plugin("snapshots", "delete", first.removeprefix("omnia-build-")).returncode, 0)

        self.open_gate(other_than=first)
        for thread in threads:
            thread.join()
        self.assertIsInstance(outcomes["leader"], SnapshotNotFound)
        self.assertFalse(outcomes["follower"].cached)
        self.assertNotIn(first, [info.session for info in Sandbox.list(RUNTIME)])

    def building_session(self, other_than=None):
        for _ in range(100_000):
            for info in Sandbox.list(RUNTIME, state="running"):
                if info.session.startswith("omnia-build-") and info.session != other_than:
                    return info.session
        self.fail("no build has a sandbox")

    def open_gate(self, other_than=None):
        Sandbox.connect(RUNTIME, self.building_session(other_than)).files.write("/tmp/go", "")
