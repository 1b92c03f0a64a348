# SPDX-License-Identifier: Apache-2.0
"""Installs, upgrades and purges the Debian packages. Usage: install_test.py BUILD"""
import json
import os
import re
import shutil
import subprocess

from tests.packaging.private_root import BUILD, SOURCE, PrivateRootTest, main

CONFIG = "--config /etc/sluice/sluice.toml"
UNIT = "usr/lib/systemd/system/sluice.service"
PREVIOUS_PREFIX = os.environ.get("SLUICE_PREVIOUS_PREFIX")


class Installation(PrivateRootTest):
    def start_service(self):
        unit = dict(re.findall(r"(?m)^(\w+)=(.*)$", (self.root / UNIT).read_text()))
        return self.spawn(self.command("exec " + unit["ExecStart"], unit["User"]))

    def files(self):
        return self.shell(r"find /etc/sluice /var/lib/sluice -printf '%p %m %u %g\n' -type f -exec sha256sum {} + | sort")

    def test_a_new_installation_runs_a_job_and_is_closed_to_other_users(self):
        self.install(*BUILD.glob("packages/*.deb"))
        self.shell(f"systemd-analyze verify /{UNIT}")
        plugins = self.shell("sluice plugin list", "sluice")
        for plugin in BUILD.glob("plugins/*.so"):
            self.assertIn(f"/usr/lib/sluice/plugins/{plugin.name}", plugins)
        self.configure_job("etc/sluice/connectors.d", "sluice")
        daemon = self.start_service()
        self.assert_job_copies_more_lines()

        self.assertEqual(self.shell("ss --no-header --listening --tcp"), "")
        self.shell("useradd --groups sluice member")
        for script in (f"sluice topic list {CONFIG}", "sluice topic list --server unix:/var/lib/sluice/sluice.sock",
                       "cat /etc/sluice/connectors.d/read.toml", "ls /var/lib/sluice"):
            self.shell(script, "member")
            self.assertIn("Permission denied", self.attempt(script, "nobody").stderr, script)
        self.stop(daemon)

    def test_the_man_page_has_every_command(self):
        self.install(*BUILD.glob("packages/sluice_*.deb"))
        page = self.attempt("MANWIDTH=200 man --warnings sluice")
        self.assertEqual(page.stderr, "")
        for word in self.shell("sluice complete").split():
            self.assertIn(word if word.startswith("-") else f"sluice {word} ", page.stdout)
        self.assertRegex(page.stdout, r"--compression CODEC\s+Batch compression")

    def previous_package(self):
        tree = self.scratch / "previous"
        if PREVIOUS_PREFIX:
            shutil.copytree(PREVIOUS_PREFIX, tree / "usr", ignore=shutil.ignore_patterns("include", "cmake", "templates", "*.a"))
            (tree / UNIT).write_text(re.sub(r"ExecStart=\S+", "ExecStart=/usr/bin/sluice", (tree / UNIT).read_text()))
        for name, directory, mode in (("postinst", "DEBIAN", "755"), ("prerm", "DEBIAN", "755"), ("sluice.toml.example", "usr/share/sluice", "644")):
            subprocess.run(["install", "-D", "-m", mode, SOURCE / "tests/packaging/c36166b" / name, tree / directory / name], check=True)
        architecture = self.shell("dpkg --print-architecture").strip()
        (tree / "DEBIAN/control").write_text(
            f"Package: sluice\nVersion: 0.1.0\nArchitecture: {architecture}\nMaintainer: The Sluice authors\nDescription: release c36166b\n")
        subprocess.check_output(["dpkg-deb", "-Znone", "--build", tree])
        return tree.with_suffix(".deb")

    def test_an_upgrade_and_a_purge_keep_data_and_configuration(self):
        previous = self.previous_package()
        self.install(previous)
        subprocess.run(["tar", "-xf", SOURCE / "tests/compat/c36166b/data-clean.tar.xz", "-C", self.root / "srv"], check=True)
        self.shell("mv /srv/data /var/lib/sluice; chown -R sluice: /var/lib/sluice")
        self.shell("echo 'shards = 1' >>/etc/sluice/sluice.toml; chmod 775 /etc/sluice/connectors.d")
        self.configure_job("etc/sluice/connectors.d", "sluice")
        if PREVIOUS_PREFIX:
            daemon = self.start_service()
            self.assert_job_copies_more_lines()
            self.stop(daemon)

        before = self.files()
        self.install(*BUILD.glob("packages/sluice_*.deb"))
        self.assertEqual(self.files(), before)
        daemon = self.start_service()
        self.assert_job_copies_more_lines()
        served = self.shell("sluice consume s/t --server http://127.0.0.1:8090", "nobody").splitlines()
        for line, expected in zip(served, (self.root / "srv/expected.ndjson").read_text().splitlines(), strict=True):
            self.assertEqual(json.loads(line) | json.loads(expected), json.loads(line))
        self.shell(f"sluice topic create s/new {CONFIG}; seq 1000 | sluice produce s/new --lines {CONFIG}")
        self.stop(daemon)
        if PREVIOUS_PREFIX:
            self.assert_downgrade_is_refused(previous)

        before = self.files()
        self.shell("dpkg --no-triggers --purge sluice; test ! -e /usr/bin/sluice")
        self.assertEqual(self.files(), before)

    def assert_downgrade_is_refused(self, previous):
        self.install(previous)
        self.assertIn("metadata.too_new", self.attempt(f"sluice run {CONFIG}", "sluice").stderr)
        self.install(*BUILD.glob("packages/sluice_*.deb"))
        daemon = self.start_service()
        self.assert_job_copies_more_lines()
        self.assertEqual(len(self.shell(f"sluice consume s/new {CONFIG}").splitlines()), 1000)
        self.stop(daemon)


if __name__ == "__main__":
    main()
