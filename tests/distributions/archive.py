# SPDX-License-Identifier: Apache-2.0
"""Runs the relocatable archive on a minimal Debian 13."""
import re
import shlex
import shutil
import struct
import subprocess
import tarfile
from pathlib import Path

from tests.distributions.installation import CONNECTORS, JQ_OUTPUT, InstallationTest
from tests.distributions.system import System, output_of
from tests.support.certificates import make_certificate
from tests.support.ports import listens, reserve_port
from tests.support.waiting import happens_within

PROGRAM = "/opt/sluice/bin/sluice"
DT_SYMBOLIC = 16


class Archive(InstallationTest):
    archive: Path

    def setUp(self) -> None:
        self.system = System("trixie")
        self.addCleanup(self.system.close)
        self.system.run("for tool in cc gcc clang python3; do if command -v $tool; then exit 1; fi; done")
        shutil.copyfile(self.archive, self.system.path("/tmp/sluice.tar.gz"))
        self.system.run("install -d -o nobody /opt/sluice")
        self.system.run("tar -xf /tmp/sluice.tar.gz -C /opt/sluice --strip-components=1", "nobody")
        self.prefix = self.system.path("/opt/sluice")

    def server_system(self, *packages: str) -> System:
        """A separate system, so that the server's packages add no library to the one under test."""
        system = System("trixie")
        self.addCleanup(system.close)
        system.install(*packages)
        return system

    def serve(self, system: System, command: str, port: int) -> None:
        process = system.start(f"exec {command} >/tmp/server.log 2>&1")
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        happens_within(lambda: process.poll() is not None or listens(port), 120, interval=0.1)
        if process.poll() is not None or not listens(port):
            self.fail(system.path("/tmp/server.log").read_text())

    def test_it_unpacks_into_one_folder_that_root_owns(self) -> None:
        with tarfile.open(self.archive) as archive:
            members = archive.getmembers()
        self.assertEqual({member.name.split("/")[0] for member in members}, {self.archive.name.partition("-linux")[0]})
        self.assertEqual({(member.uid, member.gid, member.mode & 0o066) for member in members if not member.issym()}, {(0, 0, 0o044)})
        self.assertEqual([member.name for member in members if member.linkname.startswith("/")], [])

    def test_nothing_needs_a_newer_glibc_than_the_name_says(self) -> None:
        programs = [file for file in self.prefix.glob("bin/*") if file.name != "sluice-librdkafka"]
        symbols = output_of("objdump", "--private-headers", *programs, *self.prefix.glob("lib/sluice/**/*.so*"))
        needed = max(int(minor) for minor in re.findall(r"GLIBC_2\.(\d+)", symbols))
        self.assertLessEqual(needed, int(re.findall(r"glibc2\.(\d+)", self.archive.name)[0]))
        self.assertNotIn("GLIBC_PRIVATE", symbols)

    def test_every_bundled_library_has_its_licence(self) -> None:
        notices, libraries = self.prefix / "share/doc/sluice/third-party", self.prefix / "lib/sluice/lib"
        rows = dict(line.split()[:2] for line in (notices / "libraries.txt").read_text().splitlines() if not line.startswith("#"))
        self.assertCountEqual([*rows, "libsluice_archive_paths.so", "libsluice_archive_compat.so", "libsluice_parquet.so.1"],
                              [str(path.relative_to(libraries)) for path in libraries.rglob("*.so*")])
        for name, licence in rows.items():
            self.assertRegex((notices / licence).read_text(), "(?i)copyright|licen[sc]e", name)

    def test_every_connector_loads(self) -> None:
        self.assertCountEqual([path.stem for path in self.prefix.glob("lib/sluice/plugins/*.so")], CONNECTORS)
        self.assert_every_connector_loads(PROGRAM)

    def test_a_jq_job_is_right_with_and_without_isolation(self) -> None:
        self.assert_jq_job_is_right(PROGRAM)
        self.assert_jq_job_is_right(PROGRAM, 'isolation = "process"')

    def test_it_runs_moved_read_only_and_through_links(self) -> None:
        moved = "/srv/my tools (x86): é/sluice"
        self.system.run(f"mkdir -p {shlex.quote(moved)}; mv /opt/sluice/* {shlex.quote(moved)}")
        self.system.share(self.system.path(moved), moved, "ro")
        self.system.path("/srv/current").symlink_to(moved)
        self.system.path("/usr/local/bin/sluice").symlink_to("/srv/current/bin/sluice")
        for program in (f"{moved}/bin/sluice", "/srv/current/bin/sluice", "sluice"):
            self.assert_jq_job_is_right(program, 'isolation = "process"')
        self.assert_every_connector_loads("sluice")
        self.sluice("sluice", "new sink example --dir /tmp")

    def test_other_libraries_on_the_library_path_are_ignored(self) -> None:
        for name in ("libcurl.so.4", "libjq.so.1", "libre2.so.9"):
            self.system.write(f"/srv/other/{name}", "not a library")
        self.system.environment["LD_LIBRARY_PATH"] = "/srv/other"
        self.assert_jq_job_is_right(PROGRAM)

    def test_the_systems_libjq_gives_the_same_results(self) -> None:
        self.system.install("libjq1")
        (self.prefix / "lib/sluice/lib/libjq.so.1").unlink()
        self.assert_jq_job_is_right(PROGRAM)

    def test_a_libjq_that_would_round_silently_is_refused(self) -> None:
        # DT_SYMBOLIC in a spare dynamic entry makes the library call its own functions, as linking with -Bsymbolic does.
        library = self.prefix / "lib/sluice/lib/libjq.so.1"
        offset, entries = re.findall(r"offset (0x\w+) contains (\d+)", output_of("readelf", "--dynamic", library))[0]
        with library.open("r+b") as file:
            file.seek(int(offset, 16) + 16 * (int(entries) - 1))
            file.write(struct.pack("=4Q", DT_SYMBOLIC, 0, 0, 0))
        with self.assertRaisesRegex(AssertionError, "this build of libjq is not supported"):
            self.assert_jq_job_is_right(PROGRAM)

    def test_librdkafka_is_current_and_debians_is_there_for_kerberos(self) -> None:
        self.system.write("/tmp/job/sluice.toml", 'data_dir = "/tmp/data"\n')
        self.system.write("/tmp/job/connectors.d/out.toml", 'key = "out"\ntype = "sink"\nplugin = "kafka_sink"\n[[streams]]\nstream = "s"\n'
                          'topic = "t"\n[plugin_config]\nbrokers = ["127.0.0.1:1"]\nsasl.mechanism = "GSSAPI"\n')
        check = f"{PROGRAM} check --config /tmp/job/sluice.toml"
        with self.assertRaisesRegex(AssertionError, r"(?s)librdkafka 2\.[1-9]\d\.\d+ has no Kerberos.*sluice-librdkafka remove"):
            self.system.run(check, "nobody")
        self.system.run(f"{PROGRAM}-librdkafka remove; {check}", "nobody")

    def test_the_kafka_back_end_finds_librdkafka_and_its_sasl_module(self) -> None:
        self.system.run(f"{PROGRAM}-librdkafka remove", "nobody")
        self.system.write("/tmp/kafka.toml", f'data_dir = "/tmp/data"\n[http]\ntcp = false\n'
                          f'[backend]\ntype = "kafka"\nbrokers = ["127.0.0.1:{reserve_port()}"]\n')
        daemon = self.system.start(f"exec {PROGRAM} run --config /tmp/kafka.toml", "nobody", subprocess.DEVNULL)
        self.addCleanup(daemon.wait)
        self.addCleanup(daemon.kill)
        maps, module = Path(f"/proc/{daemon.pid}/maps"), "/opt/sluice/lib/sluice/lib/sasl/libgssapiv2.so"
        happens_within(lambda: module in maps.read_text() or daemon.poll() is not None, 60, interval=0.1)
        self.assertIsNone(daemon.poll())
        self.assertIn(module, mapped := maps.read_text())
        self.assertIn("/opt/sluice/lib/sluice/lib/debian/librdkafka.so.1", mapped)

    def test_mysql_sink_finds_its_authentication_module(self) -> None:
        server, port = self.server_system("mariadb-server"), reserve_port()
        server.write("/tmp/init.sql", "CREATE DATABASE shop;\nCREATE TABLE shop.t (body TEXT);\n"
                     "GRANT ALL ON *.* TO sluice@'127.0.0.1' IDENTIFIED VIA ed25519 USING PASSWORD('secret');\n")
        self.serve(server, f"mariadbd --user=mysql --bind-address=127.0.0.1 --port={port} --socket=/tmp/socket --pid-file=/tmp/pid "
                   "--plugin-load-add=auth_ed25519 --init-file=/tmp/init.sql", port)
        self.run_job(PROGRAM, "mysql_sink", f'host = "127.0.0.1"\nport = {port}\nuser = "sluice"\npassword = "secret"\n'
                     'database = "shop"\ntable = "t"\npayload_column = "body"')
        self.assertEqual(server.run("mariadb --socket=/tmp/socket --raw -NBe 'SELECT body FROM shop.t'"), JQ_OUTPUT)

    def test_tls_trusts_the_system_without_debians_openssl_folder(self) -> None:
        server, port = self.server_system("mosquitto"), reserve_port()
        certificate, _ = make_certificate(str(server.path("/tmp")), "broker")
        server.write("/tmp/broker.conf", f"user root\nallow_anonymous true\nlog_type all\nlistener {port} 127.0.0.1\n"
                     "certfile /tmp/broker.pem\nkeyfile /tmp/broker.key\n")
        self.serve(server, "mosquitto -c /tmp/broker.conf", port)
        self.assertFalse(self.system.path("/usr/lib/ssl").exists())
        self.system.write(f"/etc/ssl/certs/{output_of('openssl', 'x509', '-noout', '-hash', '-in', certificate)}.0", Path(certificate).read_text())
        self.run_job(PROGRAM, "mqtt_sink", f'address = "127.0.0.1:{port}"\ntopic = "lines"\ntls.enabled = true')
        self.assertEqual(server.path("/tmp/server.log").read_text().count("Received PUBLISH"), 2)
