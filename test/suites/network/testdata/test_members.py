"""The members of a group find each other as the services of a compose file do."""

import unittest

from losses import expect_loss
from omnia_sandboxes import Sandbox
from support import RUNTIME, kubectl, output_of, serve
from support_network import DOWN, PLAIN, SITE

# Both are written for Docker, and look the name up while they run.
NGINX = """daemon off; events {}
http { server { listen 81; resolver 127.0.0.11 valid=1s; set $to web; location / { proxy_pass http://$to; } } }
"""
HAPROXY = """resolvers docker
    nameserver dns 127.0.0.11:53
listen web
    mode http
    bind :82
    timeout connect 1s
    server web web:80 resolvers docker init-addr none
"""
NODE = """/opt/node22/bin/node -e 'require("dns").resolve4("web", (error, found) => console.log(found.join()))'"""


def address_of(sandbox):
    return output_of(sandbox, "hostname -i")


def wait_until(sandbox, condition):
    output_of(sandbox, f"until {condition}; do sleep 0.2; done", timeout=120)


class MembersTest(unittest.TestCase):
    def create(self, members):
        group = Sandbox.create_group(RUNTIME, members)
        sandboxes = list(group.values())
        self.addCleanup(sandboxes[0].kill, now=True)
        return sandboxes

    def test_programs_that_only_ask_dns_find_a_member_and_follow_its_new_pod(self):
        app, web = self.create({"app": {}, "web": {"aliases": [SITE]}})
        for file, text, command in (("/nginx.conf", NGINX, "nginx -c"), ("/haproxy.cfg", HAPROXY, "haproxy -f")):
            app.files.write(file, text)
            app.commands.run(f"{command} {file}", background=True)

        def finds(text):
            serve(web, text)
            for port in (81, 82):
                wait_until(app, f"curl -sm 2 localhost:{port} | grep -x {text}")
            self.assertEqual(output_of(app, f"curl -sS {SITE}"), text)
            address = address_of(web)
            for command in ("dig +short web", f"dig +short +tcp {SITE}", NODE):
                self.assertEqual(output_of(app, command), address, command)
            self.assertEqual(output_of(app, f"dig +short -x {address}"), "web.")

        finds("first")
        # While the quota keeps the member from getting a pod, its alias must not lead to the public host.
        kubectl("create", "quota", "none", "--hard=pods=0")
        kubectl("wait", "quota/none", "--for=jsonpath={.status.used.pods}")
        kubectl("delete", "pod", "--selector=sandbox.omnia/member=web")
        wait_until(app, "dig web | grep NXDOMAIN")
        absent = app.commands.run(f"curl -sS {SITE}")
        kubectl("delete", "quota", "none")
        self.assertIn("Could not resolve host", absent.stderr)
        self.assertIsNone(absent.notice)
        expect_loss(web)
        finds("second")

    def test_a_member_is_reached_by_the_host_name_that_it_announces(self):
        broker, client = self.create({"broker": {"network": False}, "client": {}})
        serve(broker, output_of(broker, "hostname"))
        serve(client, "the client itself")
        self.assertEqual(output_of(client, "curl -sS $(curl -sS broker)"), "broker")
        self.assertEqual(output_of(client, "hostname; hostname -f").split(), ["client", "client"])
        name_of = f"import socket; print(socket.gethostbyaddr('{address_of(client)}')[0])"
        self.assertEqual(output_of(broker, "python3", stdin=name_of), "client")
        self.assertRegex(output_of(client, f"nmap -p 80 {address_of(broker)}"), r"(?s)report for broker .*80/tcp open")

        self.assertEqual(output_of(client, f"curl -sS {SITE}"), PLAIN)
        self.assertIn("no network access", broker.commands.run(f"curl {SITE}").notice)
        output_of(client, "echo 127.0.0.1 broker >>/etc/hosts")
        self.assertEqual(output_of(client, "curl -sS broker"), "the client itself")

    def test_a_shared_alias_has_the_addresses_on_the_askers_networks(self):
        shared = {"aliases": [DOWN]}
        apart = {**shared, "networks": ["other"]}
        app, one, two, _ = self.create({"app": {}, "one": shared, "two": shared, "apart": apart})
        self.assertCountEqual(output_of(app, f"dig +short {DOWN} apart").split(), [address_of(one), address_of(two)])

    def test_nmap_also_works_under_sudo(self):
        patch = ("patch", "sbc", "my-agent-shell", "--type=merge", "--patch")
        kubectl(*patch, "spec: {user: {name: agent, sudo: true}}")
        self.addCleanup(kubectl, *patch, "spec: {user: null}")
        client, web = self.create({"client": {}, "web": {}})
        self.assertEqual(output_of(client, "id -un"), "agent")
        self.assertIn("80/tcp closed", output_of(client, "sudo nmap -p 80 web"))
        self.assertIn("QUITTING", web.commands.run("sudo env -u NMAP_UNPRIVILEGED nmap -p 80 client").stderr)
