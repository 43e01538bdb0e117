"""The class's Connections allow the mirror and the tracker."""

import json
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from losses import delete_pod, expect_loss
from omnia_sandboxes import Forbidden, Sandbox
from support import DEBIAN, RUNTIME, claim_of, kubectl, output_of, pod_of

BOTH = [MIRROR, TRACKER] = ["packages.example.com", "tracker.example.com"]
# Each request may go to either replica of the proxy. Without the proxy's variables, curl finds it in /etc/hosts.
PROBE = (
    f"for host in {MIRROR} {TRACKER}; do for skip in none none none $host $host $host; do "
    "! curl -so /dev/null --max-time 10 --noproxy $skip https://$host || echo $host; done; done | uniq"
)
PROXIES = "--selector=sandbox.omnia/egress-proxy"


def reached(sandbox):
    return output_of(sandbox, PROBE).split()


def await_true(sandbox, condition):
    output_of(sandbox, f"until {condition}; do sleep 0.1; done")


def limit_runtime(count):
    patch = json.dumps({"spec": {"sandbox": {"maxConcurrent": count}}})
    kubectl("patch", "agentruntime", RUNTIME, "--type=merge", "--patch", patch)


def start_download(sandbox):
    download = sandbox.commands.run(f"curl -NsS -o /tmp/download https://{TRACKER}/endless", background=True)
    await_true(sandbox, "[ -s /tmp/download ]")
    return download


class InstallTest(unittest.TestCase):
    def test_an_emptied_list_ends_a_download_outlasts_the_proxy_and_spares_the_neighbour(self):
        task, neighbour = Sandbox.create(RUNTIME, hosts=[MIRROR]), Sandbox.create(RUNTIME)
        self.assertEqual(reached(task), [MIRROR])
        output_of(task, "apt-get update && apt-get install --yes tmux && tmux -V", timeout=300)
        self.assertEqual(len(kubectl("get", "deployments", PROXIES, "-o", "name").split()), 1)
        self.assertRaisesRegex(Forbidden, "allows other.example.com", task.set_hosts, ["other.example.com"])
        self.assertEqual(task.get_info().hosts, [MIRROR])

        task.set_hosts(["*.example.com"])
        download = start_download(task)
        start_download(neighbour)
        task.set_hosts([])
        self.assertEqual(reached(task), [])
        ended = download.wait(timeout=30)
        print("the download:", ended.exit_code, ended.stderr)
        self.assertNotEqual(ended.exit_code, 0)
        size = output_of(neighbour, "wc -c </tmp/download")
        await_true(neighbour, f"[ $(wc -c </tmp/download) -gt {size} ]")

        task.commands.run(f"while :; do {PROBE}; sleep 0.2; done >/tmp/reached", background=True)
        kubectl("delete", "pods", PROXIES)
        kubectl("wait", "pods", PROXIES, "--for=condition=Ready", "--timeout=2m")
        await_true(neighbour, f"curl -so /dev/null --max-time 2 https://{MIRROR}")
        self.assertEqual((reached(task), task.files.read("/tmp/reached"), reached(neighbour)), ([], "", BOTH))
        self.assertEqual(task.get_info().hosts, [])

        kubectl("rollout", "restart", "deployments", PROXIES)
        task.set_hosts(None)
        self.assertEqual((reached(task), task.get_info().hosts), (BOTH, None))


class LifetimeTest(unittest.TestCase):
    def test_the_list_holds_for_a_start_command_and_in_every_later_pod(self):
        with tempfile.TemporaryDirectory() as folder:
            command = f"({PROBE}) >/tmp/partial; mv /tmp/partial /tmp/at-start; sleep infinity"
            Path(folder, "Dockerfile").write_text(f"FROM {DEBIAN}\nCMD {command}\n")
            template = Sandbox.build(RUNTIME, folder)

        def reached_at_start(sandbox):
            await_true(sandbox, "[ -e /tmp/at-start ]")
            return output_of(sandbox, "cat /tmp/at-start; rm /tmp/at-start").split()

        kubectl("wait", "sbp", "--all", "--for=jsonpath={.status.readyReplicas}=1", "--timeout=2m")
        pooled = kubectl("get", "pods", "-o", "name")
        sandbox = Sandbox.create(RUNTIME, snapshot=template.id, hosts=[MIRROR])
        self.assertIn(pod_of(sandbox), pooled)
        self.assertEqual(reached_at_start(sandbox), [MIRROR])

        sandbox.set_hosts([TRACKER])
        self.assertEqual(reached(Sandbox.create(RUNTIME, sandbox.session, hosts=[MIRROR])), [TRACKER])
        with sandbox.fork()[0] as fork:
            self.assertEqual(reached_at_start(fork), [TRACKER])
        delete_pod(sandbox)
        expect_loss(sandbox)
        self.assertEqual(reached_at_start(sandbox), [TRACKER])
        kubectl("delete", "sbx", kubectl("get", claim_of(sandbox), "-o", "jsonpath={.status.sandboxName}"))
        expect_loss(sandbox)
        self.assertEqual(reached_at_start(sandbox), [TRACKER])

        sandbox.suspend()
        sandbox.set_hosts([MIRROR])
        self.assertEqual(sandbox.get_info().state, "suspended")
        self.assertEqual(reached_at_start(sandbox), [MIRROR])


class ReuseTest(unittest.TestCase):
    def test_each_claim_of_a_pod_has_only_its_own_list(self):
        limit_runtime(1)
        pods = set()
        for hosts in ([MIRROR], [TRACKER], None, [], None):
            sandbox = Sandbox.create(RUNTIME, hosts=hosts)
            self.assertEqual(reached(sandbox), BOTH if hosts is None else hosts)
            pods.add(pod_of(sandbox))
            sandbox.kill(now=True)
        self.assertEqual(len(pods), 1)


class BatchTest(unittest.TestCase):
    def test_the_longest_lists_change_in_many_sandboxes_at_once_while_the_server_restarts(self):
        limit_runtime(20)
        others = [f"host-{number:09}.many.example.com" for number in range(127)]

        def run_task(number):
            sandbox = Sandbox.create(RUNTIME, hosts=[], timeout=600)
            self.assertEqual(reached(sandbox), [])
            if number == 10:
                server = "--selector=app.kubernetes.io/name=sandbox-apiserver"
                self.assertIn("deleted", kubectl("delete", "pods", server, "-n", "sandbox-system", "--wait=false"))
            for turn in range(3):
                host = BOTH[(number + turn) % 2]
                sandbox.set_hosts([*others, host])
                self.assertEqual(reached(sandbox), [host])
            sandbox.kill(now=True)

        with ThreadPoolExecutor(30) as threads:
            list(threads.map(run_task, range(30)))
