# SPDX-License-Identifier: Apache-2.0
"""Runs the archive and the wheel in a root directory that has only glibc 2.34, GCC 11's libstdc++ and Red Hat's CA file."""
import http.server
import json
import shutil
import ssl
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path

from tests.distributions.installation import CONNECTORS, DIST, JQ_INPUT, JQ_OUTPUT, JQ_STEP, SOURCE
from tests.distributions.system import CACHE, output_of
from tests.integration.copy import xls_files
from tests.support.certificates import make_certificate

ORDERS = "id,total\n1,19.90\n"


class Shop(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Length", str(len(ORDERS)))
        self.end_headers()
        self.wfile.write(ORDERS.encode())

    def do_POST(self):
        self.server.posted += self.rfile.read(int(self.headers["Content-Length"]))
        self.do_GET()


class ArchiveOnOldGlibc(unittest.TestCase):
    @staticmethod
    def install(prefix):
        output_of("tar", "-xf", next(DIST.glob("*-glibc2.34.tar.gz")), "-C", prefix, "--strip-components=1")

    @classmethod
    def setUpClass(cls):
        output_of(SOURCE / "tests/distributions/install.sh")
        cls.root = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        output_of("mount", "-t", "tmpfs", "tmpfs", cls.root)
        cls.addClassCleanup(output_of, "umount", "--lazy", cls.root)
        for folder in ("opt", "proc", "dev", "tmp", "lib64", "etc/pki/ca-trust/extracted/pem"):
            (cls.root / folder).mkdir(parents=True)
        for pattern in ("*/sysroot/lib64/*.so.?", "lib/libstdc++.so.6", "lib/libgcc_s.so.1"):
            for library in (CACHE / "glibc-2.34").glob(pattern):
                shutil.copy(library, cls.root / "lib64")
        output_of("mount", "-t", "proc", "proc", cls.root / "proc")
        output_of("cp", "--archive", "/dev/null", "/dev/urandom", cls.root / "dev")
        cls.install(cls.root / "opt")

    def sluice(self, *arguments, status=0):
        done = subprocess.run([shutil.which("chroot"), self.root, "/opt/bin/sluice", *arguments], env={"HOME": "/tmp", "LD_BIND_NOW": "1"},
                              capture_output=True, text=True, timeout=300, check=False)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stderr if status else done.stdout

    def run_job(self, name, sink):
        (self.root / "tmp/in.log").write_text(JQ_INPUT)
        (self.root / f"tmp/{name}.toml").write_text(f'[source]\nplugin = "file_source"\npaths = ["in.log"]\n[sink]\n{sink}\n')
        self.sluice("run", f"/tmp/{name}.toml", "--until-drained")

    def test_every_connector_loads(self):
        self.assertIn("version 2.34", output_of("chroot", self.root, "/lib64/libc.so.6"))
        for name in CONNECTORS:
            self.assertEqual(json.loads(self.sluice("plugin", "inspect", name, "--json"))["connectors"][0]["id"], name)

    def test_an_isolated_jq_job_is_right(self):
        self.run_job("jq", f'plugin = "file_sink"\npath = "out.log"\nformat = "raw"\nisolation = "process"\n{JQ_STEP}')
        self.assertEqual((self.root / "tmp/out.log").read_text(), JQ_OUTPUT)

    def test_parquet_is_written_and_read(self):
        (self.root / "tmp/orders.csv").write_text(ORDERS)
        self.sluice("copy", "/tmp/orders.csv", "/tmp/orders.parquet")
        self.assertEqual(self.sluice("copy", "/tmp/orders.parquet", "-"), ORDERS)

    def test_an_xls_workbook_is_read(self):
        (self.root / "tmp/t.xls").write_bytes(xls_files.book(xls_files.cells([["id"], [7]])))
        self.assertEqual(self.sluice("copy", "/tmp/t.xls", "-"), "id\n7\n")

    def test_tls_trusts_red_hats_file(self):
        certificate, key = make_certificate(self.root / "tmp", "shop")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Shop))
        server.socket, server.posted = context.wrap_socket(server.socket, server_side=True), b""
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        url, trusted = f"https://127.0.0.1:{server.server_port}/orders.csv", self.root / "etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem"
        shutil.copy(make_certificate(self.root / "tmp", "other")[0], trusted)
        self.assertIn("certificate", self.sluice("copy", url, "-", status=1))
        shutil.copy(certificate, trusted)
        self.assertEqual(self.sluice("copy", url, "-"), ORDERS)
        self.run_job("post", f'plugin = "http_sink"\nurl = "{url}"')
        self.assertIn(b"9007199254740993", server.posted)


class WheelOnOldGlibc(ArchiveOnOldGlibc):
    @staticmethod
    def install(prefix):
        output_of(sys.executable, "-m", "venv", prefix)
        output_of(prefix / "bin/pip", "install", "--no-index", next(DIST.glob("*-manylinux_2_34_*.whl")))
