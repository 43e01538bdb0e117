"""Debian's own packages install, and their programs work."""

import os
import unittest

from omnia_sandboxes import Sandbox
from support import RUNTIME, output_of

PACKAGES = os.environ["TEST_PACKAGES"]


class PackagesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.sandbox = Sandbox.create(RUNTIME, cpu=2, memory="1Gi", disk="2Gi")
        cls.addClassCleanup(cls.sandbox.kill, now=True)
        install = f"apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install --yes {PACKAGES}"
        output_of(cls.sandbox, install, timeout=600)

    def prints(self, command: str, **options: str) -> str:
        return output_of(self.sandbox, command, timeout=120, **options)

    def test_every_package_is_configured(self) -> None:
        states = self.prints(f"dpkg-query --show --showformat='${{Package}} ${{db:Status-Status}}\\n' {PACKAGES}")
        self.assertCountEqual(states.splitlines(), [f"{package} installed" for package in PACKAGES.split()])
        self.assertEqual(self.prints("dpkg --audit"), "")

    def test_root_is_not_the_nodes_root(self) -> None:
        inside, outside, _ = self.prints("cat /proc/self/uid_map").split()
        self.assertEqual((self.prints("id -u"), inside), ("0", "0"))
        self.assertNotEqual(outside, "0")

    def test_postgresql_answers_a_query(self) -> None:
        self.prints("service postgresql start && until pg_isready; do sleep 0.1; done")
        query = "create table prices (cents int); insert into prices values (150), (200); select sum(cents) from prices"
        self.assertEqual(self.prints(f"psql -qAt -c '{query}'", user="postgres", cwd="/"), "350")

    def test_nginx_serves_on_port_80_after_its_command_has_ended(self) -> None:
        self.sandbox.files.write("/var/www/html/index.html", "served")
        self.prints("service nginx start")
        self.assertEqual(self.prints("curl -fsS --retry 20 --retry-connrefused http://localhost:80/"), "served")
        self.assertEqual(self.prints("ps -o user= -C nginx | sort -u").split(), ["root", "www-data"])

    def test_redis_keeps_a_value(self) -> None:
        self.prints("service redis-server start && until redis-cli ping; do sleep 0.1; done")
        self.assertEqual(self.prints("redis-cli set answer 42 >/dev/null && redis-cli get answer"), "42")

    def test_cron_runs_a_users_job(self) -> None:
        self.prints("echo '@reboot whoami >/tmp/job.partial && mv /tmp/job.partial /tmp/job' | crontab -", user="app")
        self.prints("service cron stop; rm -f /run/crond.reboot; service cron start")
        self.assertEqual(self.prints("until test -e /tmp/job; do sleep 0.1; done; cat /tmp/job"), "app")

    def test_tmux_keeps_a_session_between_commands(self) -> None:
        self.prints("tmux new-session -d -s work && tmux send-keys -t work 'echo $((6 * 7))!' Enter")
        self.assertIn("42!", self.prints("until tmux capture-pane -p -t work | grep -F '42!'; do sleep 0.1; done"))

    def test_ssh_agent_holds_a_key(self) -> None:
        script = "ssh-keygen -q -t ed25519 -N '' -C test -f ~/key && ssh-agent sh -c 'ssh-add -q ~/key && ssh-add -l'"
        self.assertRegex(self.prints(script, user="app"), r"test \(ED25519\)$")

    def test_su_and_sudo_change_the_user(self) -> None:
        self.assertEqual(self.prints("su - app -c 'echo $(whoami) $PWD'"), "app /home/app")
        self.assertNotEqual(self.sandbox.commands.run("sudo -n true", user="app").exit_code, 0)
        self.prints("echo 'app ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/app")
        self.assertEqual(self.prints("sudo -n whoami", user="app"), "root")
