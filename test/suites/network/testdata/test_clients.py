"""Each client fetches a page, with no configuration but the URL."""

import unittest

from support import kubectl, output_of
from support_network import OVER_TLS, PLAIN, SITE, first

JAVA = """public class Get { public static void main(String[] a) throws Exception {
  System.out.print(new String(new java.net.URL(a[0]).openStream().readAllBytes())); } }"""
POM = f"""<project><modelVersion>4.0.0</modelVersion><artifactId>child</artifactId>
<parent><groupId>com.example</groupId><artifactId>parent</artifactId><version>1</version><relativePath/></parent>
<repositories><repository><id>central</id><url>https://{SITE}/maven</url></repository></repositories></project>"""
AIOHTTP = """import aiohttp, asyncio, sys
async def main():
    async with aiohttp.ClientSession() as session, session.get(sys.argv[1]) as response:
        print(await response.text())
asyncio.run(main())"""
FETCH = "-e 'fetch(process.argv[1]).then(r => r.text()).then(console.log)'"
URLLIB3 = "python3 -c 'import sys, urllib3; print(urllib3.PoolManager().request(\"GET\", sys.argv[1]).data)'"

CLIENTS = {
    "curl": "curl -fsS",
    "wget": "wget -nv -O -",
    "Node 20": f"/opt/node20/bin/node {FETCH}",
    "Node 22": f"/opt/node22/bin/node {FETCH}",
    "aiohttp": "python3 /tmp/get.py",
    "urllib3": f"PYTHONPATH=/opt/python {URLLIB3}",
    "requests": "python3 -c 'import sys, requests; print(requests.get(sys.argv[1]).text)'",
    "PHP": "php -r 'echo file_get_contents($argv[1]);'",
    "Java": "java /tmp/Get.java",
    "Chromium": "chromium --headless --no-sandbox --disable-gpu --disable-dev-shm-usage --no-first-run "
    "--disable-background-networking --disable-component-update --disable-features=HttpsUpgrades --dump-dom",
}
# These read the system's store, whatever the variables say.
WITH_FULL_ROOT = {
    "Debian's urllib3": URLLIB3,
    "PHP with libcurl": "php -r 'curl_exec(curl_init($argv[1]));'",
    "curl under sudo": "sudo -u nobody curl -fsS",
    "wget under su -": "su - root -c 'wget -nv -O - $0'",
    "Python under env -i": "env -i python3 /tmp/get.py",
}


class ClientsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.sandbox = first()
        for path, text in {"Get.java": JAVA, "pom.xml": POM, "get.py": AIOHTTP}.items():
            cls.sandbox.files.write(f"/tmp/{path}", text)

    def test_each_client_fetches_both_schemes(self):
        is_root = output_of(self.sandbox, "id -u") == "0"
        is_internet = "internet" in kubectl("get", "connections", "-o", "name")
        pages = {"https": OVER_TLS, "http": PLAIN if is_internet else OVER_TLS}
        for name, command in {**CLIENTS, **(WITH_FULL_ROOT if is_root else {})}.items():
            for scheme, page in pages.items():
                with self.subTest(name, scheme=scheme):
                    self.assertIn(page, output_of(self.sandbox, f"{command} {scheme}://{SITE}/", timeout=180))
                    print(f"{name} fetches {scheme}")

    def test_without_root_a_client_of_the_system_store_needs_our_bundle(self):
        if output_of(self.sandbox, "id -u") == "0":
            self.skipTest("root has the system's store")
        for name in ("Debian's urllib3", "PHP with libcurl"):
            self.assertNotIn(OVER_TLS, self.sandbox.commands.run(f"{WITH_FULL_ROOT[name]} https://{SITE}/").stdout)
        given = WITH_FULL_ROOT["PHP with libcurl"].replace("php", "php -d curl.cainfo=/.omnia/ca-bundle.crt")
        self.assertEqual(output_of(self.sandbox, f"{given} https://{SITE}/"), OVER_TLS)

    def test_maven_fetches_a_parent(self):
        said = output_of(self.sandbox, "mvn -B -V -f /tmp/pom.xml -Dmaven.repo.local=/tmp/m2 validate", timeout=180)
        self.assertRegex(said, rf"(?s)Apache Maven 3\.9.*Downloaded from central: https://{SITE}.*BUILD SUCCESS")

    def test_no_variable_names_a_proxy(self):
        self.assertNotIn("proxy", output_of(self.sandbox, "env").lower())


class VariablesTest(unittest.TestCase):
    """The class has no transparent network."""

    def test_wget_trusts_the_proxy_and_node_tunnels_plain_http(self):
        sandbox = first()
        self.assertIn("proxy", output_of(sandbox, "env"))
        self.assertEqual(output_of(sandbox, f"{CLIENTS['wget']} https://{SITE}/"), OVER_TLS)
        self.assertEqual(output_of(sandbox, f"{CLIENTS['Node 22']} http://{SITE}/"), OVER_TLS)
