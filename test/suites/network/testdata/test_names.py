"""Names resolve, or fail to, as they do on other machines."""

import unittest

from omnia_sandboxes import Sandbox
from support import NAMESPACE, RUNTIME, kubectl, output_of, pod_of
from support_network import DOWN, MISSING, OVER_TLS, PRIVATE, SITE, first

CANNOT_RESOLVE = 6


def status_of(sandbox, name):
    return output_of(sandbox, f"dig +tries=1 {name} | grep -o 'status: [A-Z]*'").removeprefix("status: ")


class NamesTest(unittest.TestCase):
    def test_a_refusal_is_in_the_result_of_its_command_once(self):
        sandbox = first()
        sandbox.commands.run("true")
        refused = sandbox.commands.run("curl -sS https://a.example.com")
        print(refused.stderr, refused.notice)
        self.assertEqual(refused.exit_code, CANNOT_RESOLVE)
        self.assertRegex(refused.notice, "allows a.example.com.*kubectl sandbox allow")
        self.assertIsNone(sandbox.commands.run("curl -sS https://a.example.com").notice)
        self.assertIn("b.example.com", sandbox.commands.run("curl b.example.com", background=True).wait().notice)
        self.assertIn("c.example.com", sandbox.run_code("import socket; socket.gethostbyname('c.example.com')").notice)
        self.assertIn("--egress-allowed-cidr", sandbox.commands.run(f"curl {PRIVATE}").notice)

        missing = sandbox.commands.run(f"curl {MISSING}")
        self.assertEqual((missing.exit_code, missing.notice), (CANNOT_RESOLVE, None))

    def test_a_list_applies_to_the_next_query(self):
        with Sandbox.create(RUNTIME, hosts=[]) as sandbox:
            self.assertIn("list of hosts", sandbox.commands.run(f"curl {SITE}").notice)
            for hosts, status in (([SITE], "NOERROR"), ([DOWN], "NXDOMAIN"), (None, "NOERROR")):
                sandbox.set_hosts(hosts)
                self.assertEqual((status_of(sandbox, SITE), status_of(sandbox, "+tcp " + SITE)), (status, status))

    def test_a_host_that_is_down_is_no_page(self):
        for scheme in ("http", "https"):
            result = first().commands.run(f"curl -sS {scheme}://{DOWN}")
            self.assertEqual(result.stdout, "")
            self.assertNotIn(result.exit_code, (0, CANNOT_RESOLVE))

    def test_the_tasks_own_server_is_reached_under_an_allowed_name(self):
        with Sandbox.create(RUNTIME) as sandbox:
            output_of(sandbox, f"echo 127.0.0.1 {SITE} >>/etc/hosts; echo own >/tmp/index.html")
            sandbox.commands.run("python3 -m http.server -d /tmp 80", background=True)
            self.assertEqual(output_of(sandbox, f"curl -s --retry 20 --retry-connrefused http://{SITE}"), "own")

    def test_without_network_a_name_fails_and_is_told(self):
        with Sandbox.create(RUNTIME, network=False) as sandbox:
            self.assertEqual(status_of(sandbox, "example.com"), "NXDOMAIN")
            self.assertIn("no network access", sandbox.commands.run(f"curl {SITE}").notice)

    def test_many_lookups_at_once_all_succeed(self):
        program = f"""import socket
from concurrent.futures import ThreadPoolExecutor
print(len(list(ThreadPoolExecutor(200).map(lambda _: socket.getaddrinfo("{SITE}", 443), range(2000)))))"""
        self.assertEqual(output_of(first(), "python3", stdin=program, timeout=300), "2000")


class InternetTest(unittest.TestCase):
    def test_tls_is_read_only_under_a_list(self):
        issuer = f"curl -sv https://{SITE} 2>&1 | grep -o 'issuer: .*'"
        with Sandbox.create(RUNTIME) as sandbox:
            self.assertIn("Sandboxes tracker", output_of(sandbox, issuer))
            sandbox.set_hosts([SITE])
            self.assertIn("Sandboxes egress-", output_of(sandbox, issuer))
            self.assertEqual(output_of(sandbox, f"env -i wget -qO- https://{SITE}"), OVER_TLS)

    def test_a_private_address_does_not_resolve(self):
        self.assertEqual(status_of(first(), PRIVATE), "NXDOMAIN")

    test_a_host_that_is_down_is_no_page = NamesTest.test_a_host_that_is_down_is_no_page


class ReuseTest(unittest.TestCase):
    def test_each_claim_of_a_pod_resolves_and_has_its_own_notices(self):
        limit = '{"spec": {"sandbox": {"maxConcurrent": 2}}}'
        kubectl("patch", "agentruntime", RUNTIME, "--type=merge", "--patch", limit)
        pods = set()
        for _ in range(3):
            sandbox = Sandbox.create(RUNTIME)
            self.assertEqual(output_of(sandbox, f"curl -fsS https://{SITE}"), OVER_TLS)
            self.assertIn("a.example.com", sandbox.commands.run("dig +tcp a.example.com").notice)
            # The next claim must find neither a policy of this one, nor the real one missing.
            policies = "cd /etc/chromium/policies/recommended; ls -A; rm .sandbox-*; echo {} >left.json"
            self.assertEqual(output_of(sandbox, policies), ".sandbox-certificates.json")
            pods.add(pod_of(sandbox))
            sandbox.kill(now=True)
        self.assertEqual(len(pods), 1)


class ServiceTest(unittest.TestCase):
    def test_an_allowed_service_resolves_and_no_other(self):
        address = kubectl("get", "service", "db", "-o", "jsonpath={.spec.clusterIP}")
        with Sandbox.create(RUNTIME) as sandbox:
            for name in ("db", f"db.{NAMESPACE}", f"db.{NAMESPACE}.svc.cluster.local"):
                self.assertEqual(output_of(sandbox, f"getent hosts {name}").split()[0], address)
            refused = sandbox.commands.run("getent hosts kubernetes.default.svc")
            self.assertNotEqual(refused.exit_code, 0)
            self.assertIn("egress.allowedServices", refused.notice)
