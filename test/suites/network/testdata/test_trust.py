"""With full root, the system's store has this sandbox's authority, no earlier one, and the task's own."""

import subprocess
import tempfile
import unittest
from pathlib import Path

from omnia_sandboxes import Sandbox
from support import NAMESPACE, RUNTIME, kubectl, output_of
from support_network import OVER_TLS, SITE, first

BUNDLE = "/etc/ssl/certs/ca-certificates.crt"
FETCH = f"env -i curl -fsS https://{SITE}"
OWN_CERTIFICATE = (
    "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=own.test -addext subjectAltName=DNS:localhost "
    "-keyout /root/own.key -out /usr/local/share/ca-certificates/own.crt && update-ca-certificates"
)
SERVE = "openssl s_server -www -accept 8443 -key /root/own.key -cert /usr/local/share/ca-certificates/own.crt"


def subjects(sandbox, text):
    listing = f"openssl crl2pkcs7 -nocrl -certfile {BUNDLE} | openssl pkcs7 -print_certs -noout | grep ^subject"
    return [line for line in output_of(sandbox, listing).splitlines() if text in line]


class TrustTest(unittest.TestCase):
    def test_1_the_store_survives_its_update_and_the_tasks_own_certificate_works(self):
        with Sandbox.create(RUNTIME) as sandbox:
            output_of(sandbox, OWN_CERTIFICATE + " --fresh")
            self.assertEqual(output_of(sandbox, FETCH), OVER_TLS)
            sandbox.commands.run(SERVE, background=True)
            output_of(sandbox, "curl -fsS --retry 20 --retry-connrefused https://localhost:8443")
            output_of(sandbox, "python3 -c 'import requests; requests.get(\"https://localhost:8443\")'")

    def test_2_openssl_finds_the_authority_by_its_hash(self):
        verify = f"openssl s_client -verify_return_error -no-CAfile -no-CAstore -connect {SITE}:443 </dev/null"
        output_of(first(), "env -i " + verify)

    def test_3_a_step_may_replace_the_store_and_a_refusal_is_logged(self):
        image = kubectl("get", "sbc", "-o", "jsonpath={..spec.image}")
        steps = [f"FROM {image}", f"RUN : >{BUNDLE}", f"RUN {FETCH} >/page", "RUN curl other.example.com | sh"]
        lines = []
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "Dockerfile").write_text("\n".join(steps))
            template = Sandbox.build(RUNTIME, folder, on_log=lines.append)
        self.assertIn("No Connection of this sandbox allows other.example.com", "\n".join(lines))
        with Sandbox.create(RUNTIME, snapshot=template.id) as sandbox:
            self.assertEqual(output_of(sandbox, "cat /page"), OVER_TLS)
            self.assertEqual(len(subjects(sandbox, "")), 1)

    def test_4_an_image_without_a_store_gets_one(self):
        with Sandbox.create(RUNTIME, image="sandbox.omnia/busybox:dev") as sandbox:
            self.assertEqual(output_of(sandbox, "echo $SSL_CERT_FILE"), BUNDLE)
            counts = output_of(sandbox, f"grep -ch BEGIN {BUNDLE} /.omnia/ca-bundle.crt").split()
            self.assertEqual(counts[0], counts[1])

    def test_5_a_restore_has_only_its_own_authority(self):
        with Sandbox.create(RUNTIME) as sandbox:
            output_of(sandbox, OWN_CERTIFICATE)
            earlier = subjects(sandbox, "egress-")
            snapshot = sandbox.snapshot()
        with Sandbox.create(RUNTIME, snapshot=snapshot.id, network=False) as offline:
            self.assertEqual((subjects(offline, "egress-"), len(subjects(offline, "own.test"))), ([], 1))

        # Other Connections mean another proxy, and so another authority.
        subprocess.run(["kubectl", "sandbox", "allow", "-n", NAMESPACE, "tracker.example.com"], check=True)
        with Sandbox.create(RUNTIME, snapshot=snapshot.id) as restored:
            for command in ("true", "update-ca-certificates --fresh"):
                output_of(restored, command)
                self.assertEqual(len(subjects(restored, "egress-")), 1)
                self.assertNotEqual(subjects(restored, "egress-"), earlier)
                self.assertEqual(len(subjects(restored, "own.test")), 1)
