import json
import subprocess
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from losses import expect_loss
from omnia_sandboxes import Ended, Forbidden, ImageNotFound, Lost, Sandbox, SandboxError
from support import DEBIAN, MISSING, NAMESPACE, RUNTIME, kubectl, output_of, serve

TRACKER = "tracker.example.com"
PAIR = {"app": {}, "db": {}}
MEMBERS = "--selector=sandbox.omnia/group"


def eventually(is_true):
    deadline = time.monotonic() + 300
    while not is_true():
        assert time.monotonic() < deadline
        time.sleep(0.3)


def set_runtime(**fields):
    kubectl("patch", "agentruntime", RUNTIME, "--type=merge", "--patch", json.dumps({"spec": {"sandbox": fields}}))


def kubectl_sandbox(command, *arguments):
    return subprocess.check_output(["kubectl", "sandbox", command, "--namespace", NAMESPACE, *arguments], text=True)


def delete_pod(member):
    kubectl("delete", "pod", f"--selector=sandbox.omnia/member={member}")


class GroupTest(unittest.TestCase):
    def tearDown(self):
        eventually(lambda: not kubectl("get", "sbclaim", "-o=name") + kubectl("get", "pods,netpol", MEMBERS, "-o=name"))


class NamesTest(GroupTest):
    def test_names_bypass_the_proxy_and_follow_a_new_container_pod_or_sandbox(self):
        group = Sandbox.create_group(
            RUNTIME,
            {
                "app": {"networks": ["front"]},
                "db": {"networks": {"front": [TRACKER], "back": ["hidden"]}, "aliases": ["My_DB"], "network": False},
                "alone": {"networks": [], "hosts": [TRACKER]},
            },
        )
        app, db, alone = group.values()
        self.assertIn("who are you?", output_of(alone, f"curl -s {TRACKER}"))
        output_of(app, "! grep -w -e hidden -e alone /etc/hosts && echo 127.0.0.9 mine >>/etc/hosts")
        claim = db.get_info().claim
        self.assertIn("This is db, which reaches app", kubectl_sandbox("why", claim))
        self.assertRegex(kubectl_sandbox("shell", claim, "--", "getent", "hosts", "app"), r"\d +app")

        def restart():
            disruption = db.last_disruption()
            db.commands.run("sleep 0.5; kill 1", background=True)
            eventually(lambda: db.last_disruption() != disruption)

        def delete_sandbox():
            kubectl("delete", "sbx", kubectl("get", "sbclaim", claim, "-o=jsonpath={.status.sandboxName}"))

        for number, disrupt in enumerate([lambda: None, restart, lambda: delete_pod("db"), delete_sandbox]):
            disrupt()
            if number:
                expect_loss(db)
            serve(db, str(number))
            self.assertEqual(output_of(app, f"curl -sSm 5 db My_DB {TRACKER}"), str(number) * 3)
            output_of(db, "getent hosts app")
        self.assertIn("127.0.0.9 mine", app.files.read("/etc/hosts"))
        self.assertIsNone(app.last_disruption())
        alone.kill(now=True)

    def test_a_start_command_has_names_and_paths_at_once_and_a_snapshot_has_no_names(self):
        with tempfile.TemporaryDirectory() as folder:
            command = "curl -sm 1 db; echo $? >/tmp/code; sleep infinity"
            Path(folder, "Dockerfile").write_text(f"FROM {DEBIAN}\nCMD {command}\n")
            template = Sandbox.build(RUNTIME, folder)
        group = Sandbox.create_group(RUNTIME, {"app": {"snapshot": template.id}, "db": {"envs": {"A": "b"}}})
        connection_refused = "7"
        self.assertEqual(output_of(group["app"], "until grep . /tmp/code; do sleep 0.1; done"), connection_refused)
        output_of(group["db"], "echo $A >/kept")
        with group["db"], Sandbox.create(RUNTIME, snapshot=group["db"].snapshot()) as copy:
            self.assertEqual(output_of(copy, "! grep -w app /etc/hosts && cat /kept"), "b")


class LifetimeTest(GroupTest):
    def test_a_loss_fails_the_calls_to_all_also_one_that_is_running(self):
        app, db = Sandbox.create_group(RUNTIME, PAIR, fail_on_loss=True).values()
        serve(db, "")
        script = "echo started; while curl -sm 5 db; do sleep 0.1; done"
        with self.assertRaisesRegex(Lost, "member db"):
            app.commands.run(script, timeout=120, on_stdout=lambda _: delete_pod("db"))
        self.assertRaises(Lost, app.files.read, "/etc/hosts")
        self.assertRaises(Lost, app.run_code, "1")
        self.assertRaises(Lost, db.commands.run, "true")
        db.kill(now=True)

    def test_use_of_one_member_keeps_all_alive(self):
        app, db = Sandbox.create_group(RUNTIME, PAIR).values()
        output_of(app, "true")
        app.keep_for(15)
        set_runtime(idleTimeout="10s")
        self.addCleanup(set_runtime, idleTimeout="30m")
        output_of(app, "sleep 30")
        self.assertEqual(db.get_info().state, "running")

    def test_a_session_keeps_its_group_until_any_member_ends(self):
        first = Sandbox.create_group(RUNTIME, PAIR, "named")
        first["db"].files.write("/mark", "")
        self.assertTrue(Sandbox.create_group(RUNTIME, PAIR, "named")["db"].files.exists("/mark"))
        self.assertRaisesRegex(SandboxError, "another group", Sandbox.create_group, RUNTIME, {"other": {}}, "named")
        self.assertRaisesRegex(Forbidden, "member of a group", first["db"].suspend)
        self.assertRaisesRegex(Forbidden, "cannot be forked", first["db"].fork)
        first["app"].kill(now=True)
        self.assertRaises(Ended, first["db"].get_info)
        second = Sandbox.create_group(RUNTIME, PAIR, "named")
        self.assertFalse(second["db"].files.exists("/mark"))
        kubectl("delete", "sbclaim", second["db"].get_info().claim)

    def test_a_missing_image_fails_the_group(self):
        self.assertRaises(ImageNotFound, Sandbox.create_group, RUNTIME, {"app": {}, "db": {"image": MISSING}})


class QuotaTest(GroupTest):
    def test_a_group_that_does_not_fit_gives_its_pods_back_and_starts_over(self):
        kubectl("create", "quota", "one", "--hard=pods=1")
        with ThreadPoolExecutor() as threads:
            waiting = threads.submit(Sandbox.create_group, RUNTIME, PAIR, timeout=300)
            eventually(lambda: kubectl("get", "pods", "-o=name"))
            kubectl("wait", kubectl("get", "pods", "-o=name"), "--for=delete", "--timeout=3m")
            kubectl("delete", "quota", "one")
        with waiting.result()["app"] as app:
            output_of(app, "getent hosts db")


class LargestTest(GroupTest):
    def test_sixteen_members_take_the_capacity_of_a_pool_and_all_reach_each_other(self):
        members = {f"m{n}": {"aliases": [f"{c * 50}.m{n}.test" for c in "abcd"], "cpu": 0.5} for n in range(16)}
        set_runtime(maxConcurrent=15)
        self.assertRaisesRegex(Forbidden, "maxConcurrent is 15", Sandbox.create_group, RUNTIME, members)
        set_runtime(maxConcurrent=16)
        group = Sandbox.create_group(RUNTIME, members, fail_on_loss=True, end_after=120)
        for name, sandbox in group.items():
            serve(sandbox, name)
        aliases = " ".join(options["aliases"][-1] for options in members.values())
        for sandbox in group.values():
            self.assertEqual(output_of(sandbox, f"curl -sS {aliases}"), "".join(group))
        group["m3"].end_after(1)
