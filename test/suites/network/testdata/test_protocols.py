"""ssh, git and psql reach real servers, which protocols_test.go makes appear as hosts outside the cluster."""

import tempfile
import unittest
from pathlib import Path

from omnia_sandboxes import Sandbox
from support import RUNTIME, kubectl, output_of
from support_network import DOWN, PLAIN, first

GIT, DB = "git.example.com", "db.hosts.example.com"
SSH = "ssh -o StrictHostKeyChecking=no -o LogLevel=ERROR"
PSQL = f"psql -h {DB} -U postgres -At"


def start_sshd(sandbox, port, name):
    """The server lets root in without a password, and gives each command its name in $SERVER."""
    options = f"-o PermitRootLogin=yes -o PermitEmptyPasswords=yes -o UsePAM=no -o SetEnv=SERVER={name}"
    start = f"/usr/sbin/sshd -f /dev/null -p {port} {options} -o PidFile=none"
    # As the last command, sshd would replace the shell, and take itself for a daemon already.
    output_of(sandbox, f"passwd -d root && ssh-keygen -A && mkdir -p /run/sshd && {start} && echo started")


def start_servers():
    servers = Sandbox.connect(RUNTIME, "servers")
    start_sshd(servers, 2201, "git")
    start_sshd(servers, 2202, "db")
    output_of(
        servers,
        """set -e
        git init -q /srv/shop && cd /srv/shop && head -c 64M /dev/urandom >large && sha256sum large >sum
        git add . && git -c user.name=A -c user.email=a@example.com commit -qm First
        pg_createcluster $(ls /usr/lib/postgresql) test --port 5433 -- --auth=trust
        pg_ctlcluster $(ls /usr/lib/postgresql) test start""",
        timeout=120,
    )


def query(sandbox):
    return output_of(sandbox, f"{PSQL} -c 'select 6 * 7'")


class ProtocolsTest(unittest.TestCase):
    def test_git_over_ssh_and_psql_work_beside_the_sandboxs_own_sshd(self):
        sandbox = first()
        start_sshd(sandbox, 22, "own")
        clone = f"git clone -q root@{GIT}:/srv/shop /tmp/shop && cd /tmp/shop && sha256sum -c sum"
        self.assertEqual(output_of(sandbox, clone, envs={"GIT_SSH_COMMAND": SSH}, timeout=120), "large: OK")
        self.assertEqual(query(sandbox), "42")
        for host, name in ((GIT, "git"), (DB, "db"), ("localhost", "own"), ("$(hostname)", "own")):
            self.assertEqual(output_of(sandbox, f"{SSH} {host} 'echo $SERVER'"), name)

    def test_the_other_ports_of_such_a_host_stay_as_they_were(self):
        self.assertEqual(output_of(first(), f"curl -sS -o /dev/null -w '%{{http_code}}' https://{DB}/echo"), "200")
        self.assertEqual(output_of(first(), f"curl -fsS http://{DB}"), PLAIN)

    def test_tls_on_another_port_needs_no_variables(self):
        fetch = "env -i curl -sS -o /dev/null -w '%{http_code}' https://packages.example.com"
        self.assertEqual(output_of(first(), f"{fetch}:8443/echo"), "200")
        self.assertNotEqual(first().commands.run(f"{fetch}/echo").exit_code, 0)

    def test_a_host_that_is_down_is_an_error_and_not_an_empty_response(self):
        self.assertIn("reset by peer", first().commands.run(f"cat </dev/tcp/{DOWN}/5432").stderr)

    def test_a_list_of_hosts_applies_and_ends_an_open_session(self):
        with Sandbox.create(RUNTIME, hosts=[DB]) as sandbox:
            self.assertIn("list of hosts", sandbox.commands.run(f"{SSH} {GIT} true").notice)
            sleeping = sandbox.commands.run(f"{PSQL} -c 'select pg_sleep(600)'", background=True)
            active = "select from pg_stat_activity where wait_event = 'PgSleep'"
            output_of(sandbox, f"""until {PSQL} -c "select exists ({active})" | grep -x t; do :; done""")
            sandbox.set_hosts([])
            self.assertIn("connection to server was lost", sleeping.wait().stderr)

    def test_a_build_and_a_sandbox_from_it_have_the_same_access(self):
        image = kubectl("get", "sbc", "-o", "jsonpath={..spec.image}")
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "Dockerfile").write_text(f"FROM {image}\nRUN {PSQL} -c 'select 1' >/built")
            template = Sandbox.build(RUNTIME, folder)
        with Sandbox.create(RUNTIME, snapshot=template.id) as sandbox:
            self.assertEqual((output_of(sandbox, "cat /built"), query(sandbox)), ("1", "42"))

    def test_the_log_and_the_table_name_the_port(self):
        query(first())
        self.assertIn(f"{GIT}:22", kubectl("get", "connections"))
        log = kubectl("logs", "-l", "sandbox.omnia/egress-proxy", "--tail=-1")
        self.assertIn(f'"method":"TCP","host":"{DB}","port":5432', log)
