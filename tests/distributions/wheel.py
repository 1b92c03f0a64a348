# SPDX-License-Identifier: Apache-2.0
"""Installs the wheel as an unprivileged user, on a minimal Debian 12 without a compiler."""
from tests.distributions.installation import DIST, SOURCE, InstallationTest
from tests.distributions.system import System, output_of
from tests.support.ports import listens, reserve_port
from tests.support.waiting import wait_for

PROGRAM = "/home/user/venv/bin/sluice"


class Wheel(InstallationTest):
    @classmethod
    def setUpClass(cls):
        cls.system = System("bookworm")
        cls.addClassCleanup(cls.system.close)
        cls.system.install("ca-certificates")
        python = cls.system.share_python()
        cls.system.run("for tool in cc gcc clang; do if command -v $tool; then exit 1; fi; done; install -d -o nobody /home/user")
        wheel = next(DIST.glob("*.whl"))
        cls.system.offer_wheels(f"{wheel}[parquet,iceberg,delta,http]", "pytest", "scikit-build-core", "cmake", "ninja", python=python)
        cls.shell(f"{python} -m venv venv; venv/bin/pip install '/wheels/{wheel.name}[parquet,iceberg,delta,http]' pytest")

    @classmethod
    def shell(cls, script):
        """The environment is not activated."""
        return cls.system.run(f"export HOME=/home/user; cd; umask 002; {script}", "nobody")

    def test_every_package_has_its_checksum(self):
        checked = output_of("env", "-C", DIST, "sha256sum", "--check", "SHA256SUMS")
        for name in (r"manylinux_2_34_\w+\.whl", r"glibc2\.34\.tar\.gz", r"sluice_.*\.deb", r"sluice-parquet_.*\.deb"):
            self.assertRegex(checked, f"{name}: OK")
        self.assertIn("libarrow", (DIST / "third-party/libraries.txt").read_text())

    def test_every_connector_loads(self):
        self.assert_every_connector_loads(PROGRAM)
        self.assert_jq_job_is_right(PROGRAM, 'isolation = "process"')

    def test_a_csv_file_goes_to_sqlite_and_parquet(self):
        self.shell(f"printf 'id,day\\n1,2026-03-25\\n' >orders.csv; {PROGRAM} copy orders.csv shop.db; {PROGRAM} copy orders.csv orders.parquet")
        self.assertEqual(self.shell("""venv/bin/python -c 'import sqlite3; print(*sqlite3.connect("shop.db").execute("SELECT * FROM orders"))'"""),
                         "(1, '2026-03-25')\n")
        self.assertEqual(self.shell("""venv/bin/python -c 'import pyarrow.parquet as p; print(*p.read_table("orders.parquet").to_pylist())'"""),
                         "{'id': 1, 'day': datetime.date(2026, 3, 25)}\n")

    def test_the_iceberg_sink_finds_its_extra(self):
        self.system.write("/home/user/lake.toml", '[source]\nplugin = "file_source"\npaths = ["orders.csv"]\n'
                          f'[sink]\nplugin = "iceberg_sink"\nnamespace = "shop"\nurl = "http://127.0.0.1:{reserve_port()}"\n')
        self.assertRegex(self.shell(f"{PROGRAM} doctor --config lake.toml || true"), "(?i)connection refused")

    def test_the_delta_sink_writes_with_its_extra(self):
        self.system.write("/home/user/delta.toml", 'edition = 4\n[source]\nplugin = "file_source"\npaths = ["delta.csv"]\n'
                          '[sink]\nplugin = "delta_sink"\ndirectory = "tables"\n')
        self.shell(f"printf 'id\\n1\\n' >delta.csv; timeout 120 {PROGRAM} run delta.toml --until-drained --strict; ls tables/delta/*.parquet")

    def test_a_scaffolded_python_source_passes_its_tests_and_runs(self):
        port = reserve_port()
        self.shell(f"""{PROGRAM} new source shop --lang python; venv/bin/pytest shop; {PROGRAM} plugin install shop --plugin-path prod/plugins
                       {PROGRAM} init items --source shop --sink stdout --dir prod --plugin-path prod/plugins
                       sed -i 's/:8091/:{port}/; /^url = /a token = "example-token"' prod/items.toml""")
        api = self.system.start(f"exec /home/user/venv/bin/python /home/user/shop/example/shop_api.py {port}", "nobody")
        self.addCleanup(api.wait)
        self.addCleanup(api.kill)
        wait_for(lambda: listens(port), "the stand-in API")
        self.assertEqual(len(self.shell(f"timeout 120 {PROGRAM} run prod/items.toml --until-drained 2>/dev/null").splitlines()), 3)

    def test_a_build_from_a_checkout_names_the_missing_packages(self):
        output_of("git", "clone", "--quiet", "--depth", "1", SOURCE.as_uri(), self.system.path("/home/user/checkout"))
        self.system.run("chown -R nobody /home/user/checkout")
        with self.assertRaisesRegex(AssertionError, "sudo apt-get install .*clang-19 .*libpq-dev"):
            self.shell("venv/bin/pip wheel ./checkout")
