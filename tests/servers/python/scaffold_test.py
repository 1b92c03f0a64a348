# SPDX-License-Identifier: Apache-2.0
"""Runs the commands that `sluice new --lang python` prints, from an installation and outside the checkout."""
import json
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.support import installation
from tests.support.command_line import BUILD, main
from tests.support.python_wheels import PIP_VARIABLES
from tests.support.waiting import wait_for


class PythonScaffold(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        prefix = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="sluice-prefix-"))
        installation.install(BUILD, prefix)
        cls.sluice = f"{prefix}/bin/sluice"

    def setUp(self):
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="sluice author's ")))
        self.environment = {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}
        self.environment |= {"PATH": "/usr/bin:/bin", "HOME": str(self.home), **PIP_VARIABLES}

    def run_command(self, *words, code=0):
        done = subprocess.run(words, cwd=self.home, env=self.environment, capture_output=True, text=True)
        self.assertEqual(done.returncode, code, f"{words}\n{done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def start(self, command, name):
        """Returns a function that reads the command's output."""
        log = self.home / name
        with log.open("w") as output:
            process = subprocess.Popen(["sh", "-c", "exec " + command.removesuffix("&")], cwd=self.home, env=self.environment, stdout=output, stderr=output)
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        return log.read_text

    def run_project(self, kind, name):
        """Returns readers of the stand-in API's output and the daemon's."""
        created = json.loads(self.run_command(self.sluice, "new", kind, name, "--lang", "python", "--dir", self.home, "--json"))
        for file in (self.home / name).rglob("*"):
            self.assertNotRegex(file.name + (file.read_text() if file.is_file() else ""), r"(?i)(source|sink)_?template|sluice\.toml|connectors\.d|\[plugin_config", file)
        *steps, api, daemon = created["commands"]
        outputs = [self.run_command("sh", "-c", step) for step in steps]
        self.assertRegex(outputs[-1], r"= (19|20) passed in")
        self.assertIn("0 error(s), 0 warning(s)", self.run_command(self.sluice, "check", f"{name}/example/demo.toml"))
        return self.start(api, "api.log"), self.start(daemon, "daemon.log")

    def test_source_passes_its_tests_and_reads_the_api(self):
        _, daemon = self.run_project("source", "acme_2_x")
        wait_for(lambda: "pot" in daemon(), "the last item", 120)
        self.assertEqual([daemon().count(item) for item in ("tea", "cup", "pot")], [1, 1, 1], daemon())
        self.assertLess(len((self.home / "acme_2_x/acme_2_x.py").read_text().splitlines()), 50)

    def test_sink_passes_its_tests_and_posts_to_the_api(self):
        api, _ = self.run_project("sink", "acme_events")
        wait_for(lambda: api().count("stored {") >= 2, "two records", 120)

    def test_a_name_that_would_hide_a_module_is_refused(self):
        for name in ("json", "import", "pytest"):
            self.assertIn(f"try {name}_io", self.run_command(self.sluice, "new", "source", name, "--lang", "python", code=1))
        self.assertEqual(list(self.home.iterdir()), [])

    def test_a_cpp_project_has_no_python(self):
        self.run_command(self.sluice, "new", "sink", "json")
        self.assertEqual(sorted(os.listdir(self.home / "json")),
                         [".dockerignore", ".gitignore", "CMakeLists.txt", "Dockerfile", "LICENSE", "README.md", "example", "job.toml", "src", "tests"])


if __name__ == "__main__":
    main()
