# SPDX-License-Identifier: Apache-2.0
"""Scaffolded projects go through `sluice plugin install` and the post checker of an installation."""
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from sluice.mock_api import MockApi

from tests.support import installation
from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.python_wheels import PIP_VARIABLES, write_wheel
from tests.support.waiting import wait_for


def edit(file, old, new):
    assert old in file.read_text(), file
    file.write_text(file.read_text().replace(old, new))


class Install(unittest.TestCase):
    def setUp(self):
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="sluice author ")))
        self.prefix = self.home / "prefix"
        compiler = installation.install(BUILD, self.prefix)
        self.variables = os.environ | PIP_VARIABLES | {"PIP_FIND_LINKS": self.home.as_uri()} | ({"CXX": compiler} if compiler else {})
        self.variables.pop("PYTHONPATH", None)  # the installation must use its own SDK

    def sluice(self, *words, code=0, program="bin/sluice", **variables):
        done = subprocess.run([self.prefix / program, *words], cwd=self.home, env=self.variables | variables, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def test_a_cpp_project_is_installed_and_upgraded_without_a_configuration(self):
        daemon = self.enterContext(Daemon(self.prefix)).start()
        self.sluice("new", "sink", "shop")
        project = self.home / "shop"
        files = set(project.rglob("*"))
        self.assertIn("needs cmake", self.sluice("plugin", "install", "shop", code=1, PATH=str(self.home)))
        self.assertIn(f"Installed shop 0.1.0 as {self.prefix}/lib/sluice/plugins/shop\n", self.sluice("plugin", "install", "shop"))
        self.assertEqual(set(project.rglob("*")), files)
        self.assertIn("x-sluice-job", self.sluice("plugin", "inspect", "shop", "--json"))
        job = (project / "example/demo.toml").read_text().partition("[daemon]")[0]
        daemon.deploy("orders", job.replace("http://127.0.0.1:8091", self.enterContext(MockApi()).url))
        daemon.command("reload")
        wait_for(lambda: daemon.serving(["orders_sink"]), "the first version")

        edit(project / "CMakeLists.txt", "0.1.0", "0.2.0")
        (project / "src/a.cpp").write_text("#error unfinished\n")
        self.assertIn("unfinished", self.sluice("plugin", "install", "shop", code=1))
        self.assertIn("unchanged\n", daemon.command("reload"))
        (project / "src/a.cpp").unlink()
        self.sluice("plugin", "install", "shop")
        self.assertIn("0.1.0 -> 0.2.0", daemon.command("reload"))
        wait_for(lambda: daemon.serving(["orders_sink"]), "the second version")

    def test_a_post_runs_the_working_copy_of_an_installed_project_with_its_dependency(self):
        self.sluice("new", "source", "shop", "--lang", "python")
        write_wheel(self.home, "httpx", "0.28")
        self.sluice("plugin", "install", "shop")
        write_wheel(self.home, "driver", "7")
        edit(self.home / "shop/pyproject.toml", "dependencies = []", 'dependencies = ["driver"]')
        edit(self.home / "shop/shop.py", '__version__ = "0.1.0"', "from driver import VERSION as __version__")
        (self.home / "post.md").write_text("```console\n$ sluice plugin inspect shop\n…\nversion 7\n…\n```\n")
        self.sluice("post.md", "--prefix", self.prefix, "--plugin", "shop", program="share/sluice/blog/check_post.py")


if __name__ == "__main__":
    main()
