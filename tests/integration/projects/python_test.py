# SPDX-License-Identifier: Apache-2.0
"""Python projects as plugins: installed with `sluice plugin install`, or lying below the plugin path."""
import json
import os
import signal
import subprocess
import tempfile
import unittest
import uuid
import venv
from pathlib import Path

from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.plugin_releases import add_plugin_directory
from tests.support.python_wheels import PIP_VARIABLES, write_wheel
from tests.support.waiting import wait_for

# Each record names a file. The sink imports its modules again, and writes what it found there.
SINK = '''
import importlib, os, pathlib, sluice

class Report(sluice.ChunkedSink[sluice.Settings]):
    def push(self, batch, records):
        import helper
        for record in records:
            pathlib.Path(record.payload.decode()).write_text(f"{os.getpid()} {importlib.reload(helper).WORD}")
'''
USES_DRIVER = "import importlib, driver\nWORD = 'driver ' + importlib.reload(driver).VERSION\n"


class Projects(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD, root=tempfile.mkdtemp(prefix="sluice author's ")))
        add_plugin_directory(self.daemon)
        self.daemon.write("sluice.toml", self.daemon.read("sluice.toml") + 'probe_timeout = "3m"\n')
        self.root, self.plugins = self.daemon.root, self.daemon.root / "own-plugins"
        self.pip = PIP_VARIABLES | {"PIP_FIND_LINKS": self.root.as_uri()}
        for version in "123":
            write_wheel(self.root, "driver", version)

    def write(self, files):
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            self.daemon.write(name, text)

    def project(self, path, version="1.0", needs=(), helper=None, top="", more=""):
        name = Path(path).name
        self.write({f"{path}/{name}.py": top + SINK, f"{path}/helper.py": helper or f"WORD = '{version}'",
                    f"{path}/pyproject.toml": f'[project]\nname = "{name}"\nversion = "{version}"\ndependencies = {json.dumps(needs)}\n{more}'})
        return self.root / path

    def install(self, project, code=0, **variables):
        found, out, err = self.daemon.run("plugin", "install", project, environment=self.pip | variables)
        self.assertEqual(found, code, out + err)
        return out + err

    def start_install(self, project):
        process = self.enterContext(subprocess.Popen(self.daemon.command_line("plugin", "install", project), stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        self.addCleanup(process.kill)
        return process

    def deploy(self, name, top=""):
        self.daemon.deploy(name, f'key = "{name}"\ntype = "sink"\nplugin = "{name}"\n{top}\nstreams = [{{ stream = "s", topic = "{name}" }}]\n')

    def word(self, name):
        """Sends the connector a record, and returns its helper's WORD. Sets `pid` to its process."""
        wait_for(lambda: self.daemon.serving([name]), f"{name} to run")
        reply = self.root / uuid.uuid4().hex
        self.daemon.command("produce", f"s/{name}", "--lines", stdin=f"{reply}\n")
        pid, word = wait_for(lambda: reply.exists() and reply.read_text(), f"the reply of {name}").split(" ", 1)
        self.pid = int(pid)
        return word

    def version(self, name):
        return self.daemon.run_json("plugin", "inspect", name)["version"]

    def releases(self):
        return sorted(int(path.name) for path in self.plugins.glob(".releases/[0-9]*"))

    def test_plugins_with_conflicting_dependencies_run_and_upgrade_in_one_daemon(self):
        self.daemon.start()
        for name, version, driver in ("shop", "1.0", "driver==1"), ("crm", "5.0", "driver==2"):
            self.assertIn(f"Installed {name} {version}", self.install(self.project(name, version, [driver], USES_DRIVER)))
            self.deploy(name)
        self.daemon.command("reload")
        self.assertEqual((self.word("shop"), self.word("crm")), ("driver 1", "driver 2"))
        self.install(self.project("shop", "1.0", ["driver==3"], USES_DRIVER))
        self.assertEqual(self.word("shop"), "driver 1")
        self.assertRegex(self.daemon.command("reload"), r"crm +unchanged\nshop +changed \(plugin 1.0 -> 1.0, other code\)")
        self.install(self.project("crm", "5.1", ["driver==1"], USES_DRIVER))
        self.assertRegex(self.daemon.command("reload"), r"crm +changed \(plugin 5.0 -> 5.1\)\nshop +unchanged")
        self.assertEqual((self.word("shop"), self.word("crm")), ("driver 3", "driver 1"))

    def test_a_connector_keeps_its_release_through_installs_a_rejection_and_a_crash(self):
        self.install(self.project("shop"))
        self.deploy("shop", 'plugin_version = "1"')
        self.daemon.start()
        for version in "2.0", "2.1", "2.2":
            self.install(self.project("shop", version))
            self.assertIn("invalid edit ignored", self.daemon.cli("reload", code=5))
        self.assertEqual((self.word("shop"), self.releases()), ("1.0", [1, 3, 4]))
        os.kill(self.pid, signal.SIGKILL)
        self.assertEqual(self.word("shop"), "1.0")
        self.install(self.project("shop", helper="WORD = 'new helper'"))
        self.daemon.command("reload")
        self.assertEqual(self.word("shop"), "new helper")
        self.install(self.project("crm"))
        self.assertEqual(self.releases(), [5, 6])

    def test_a_watching_daemon_notices_changed_data_files(self):
        self.daemon.write("sluice.toml", self.daemon.read("sluice.toml") + "[reload]\nwatch = true\n")
        project = self.project("shop", helper="WORD = open(__file__ + '.txt').read()", more='[tool.sluice]\ninclude = ["*.txt"]')
        self.deploy("shop")
        self.daemon.start()
        for word in "old", "new":
            self.write({"shop/helper.py.txt": word})
            self.install(project)
            wait_for(lambda word=word: self.word("shop") == word, f"the {word} file", interval=0.5)

    def test_a_failed_install_changes_nothing(self):
        self.install(self.project("shop"))
        for fault, message in [({"top": "import driver"}, "needs the module 'driver'"), ({"needs": ["driver==9"]}, "driver==9"),
                               ({"needs": "driver"}, "must be a list"), ({"more": "["}, "not valid TOML"),
                               ({"more": '[tool.sluice]\ninclude = ["../sluice.toml"]'}, "matches nothing")]:
            self.assertIn(message, self.install(self.project("shop", "2.0", **fault), code=1))
        self.assertIn("needs python3", self.install(self.project("shop", "2.0"), code=1, PATH=str(self.root)))
        self.assertIn("not a directory with", self.install(self.root / "shop/shop.py", code=1))
        self.assertIn("move it out", self.install(self.project("own-plugins/crm"), code=1))
        self.assertEqual((self.version("shop"), self.releases()), ("1.0", [1]))

    def test_an_install_waits_for_another_and_cleans_up_after_its_kill(self):
        self.install(self.project("shop"))
        hang = "import os, time\nparent = os.getppid()\nopen(__file__ + '.probed', 'w')\nwhile os.getppid() == parent: time.sleep(0.1)\n"
        first = self.start_install(self.project("slow/shop", "2.0", top=hang))
        wait_for(lambda: list(self.plugins.glob(".releases/*/*.probed")), "the probe")
        second = self.start_install(self.project("crm"))
        self.assertIn(b"waiting for another install", second.stderr.readline())
        first.kill()
        self.assertEqual((second.wait(), self.version("shop"), self.releases()), (0, "1.0", [1, 3]))

    def test_an_install_supersedes_a_copied_file(self):
        self.write({"own-plugins/shop.py": "__version__ = '0.9'" + SINK, "own-plugins/helper.py": "WORD = 'file'"})
        self.deploy("shop")
        self.daemon.start()
        self.assertIn(f"takes precedence over {self.plugins}/shop.py", self.install(self.project("shop")))
        self.assertEqual(self.word("shop"), "file")
        self.assertIn("0.9 -> 1.0", self.daemon.command("reload"))

    def test_only_code_and_listed_files_are_copied_and_everyone_can_read_them(self):
        self.addCleanup(os.umask, os.umask(0o077))
        project = self.project("shop", more='[tool.sluice]\ninclude = ["sql"]')
        wanted = ["api/v1/client.py", "sql/orders.sql"]
        unwanted = [".env", ".git/hook.py", "token", "api/key.pem", "tests/test_shop.py", "env/pyvenv.cfg", "env/a.py", "data/LOCK"]
        self.write({f"shop/{name}": "" for name in wanted + unwanted})
        (project / "api/loop").symlink_to("..")
        (project / "pyproject.toml").write_text((project / "pyproject.toml").read_text(), encoding="utf-8-sig", newline="\r\n")
        self.assertIn("not installed: api/key.pem, token;", self.install(project))
        self.assertEqual([name for name in wanted + unwanted if (self.plugins / "shop" / name).exists()], wanted)
        modes = {path.stat().st_mode & 0o777 for path in self.plugins.rglob("*") if path.name != "lock" and not path.is_symlink()}
        self.assertEqual(modes, {0o644, 0o755})

    def test_a_private_file_stays_private(self):
        project = self.project("shop")
        (project / "pyproject.toml").chmod(0o644)
        (project / "logins.py").touch(0o600)
        self.install(project)
        self.assertEqual((self.plugins / "shop/logins.py").stat().st_mode & 0o777, 0o600)

    def test_the_sdk_never_comes_from_a_package_index(self):
        for name, version, requires in [("sluice", "99", ""), ("sluice_sdk", "99", ""), ("httpx", "0.28", ""), ("kit", "1", "sluice-sdk"),
                                        ("wrong_kit", "1", "sluice")]:
            write_wheel(self.root, name, version, requires)
        self.install(self.project("shop", needs=["Sluice>=0.3", "sluice_sdk", "kit"], helper="api = lambda: sluice.HttpApi()"))
        self.assertEqual({path.stem for path in self.plugins.glob("shop/.venv/lib/*/site-packages/*.py")}, {"httpx", "kit"})
        self.assertIn("sluice<0", self.install(self.project("shop", needs=["wrong_kit"]), code=1))

    def test_a_project_may_have_several_plugins(self):
        project = self.project("pair")
        (project / "pair.py").rename(project / "left.py")
        self.write({"pair/left.py": "import sluice" + SINK, "pair/right.py": "import sluice\n__version__ = '3'" + SINK})
        self.assertIn("states version 1.0, but __version__ sets version 3", self.install(project))
        self.assertEqual((self.version("left"), self.version("right")), ("1.0", "3"))

    def test_a_directory_below_the_path_is_a_plugin(self):
        self.daemon.start()
        project = self.project("own-plugins/shop", helper=USES_DRIVER)
        venv.create(project / ".venv", symlinks=True)
        packages = next(project.glob(".venv/lib/*/site-packages"))
        self.deploy("shop")
        for version, action in ("1", "added"), ("2", "other code"):
            self.write({packages / "driver.py": f"VERSION = '{version}'", packages / f"driver-{version}.dist-info/METADATA": ""})
            self.assertIn(action, self.daemon.command("reload"))
            self.assertEqual(self.word("shop"), f"driver {version}")
        self.assertIn("1 valid connector", self.daemon.cli("check"))
        self.assertEqual(self.version(f"{project}/"), "1.0")

    def test_a_directory_below_the_path_hides_and_breaks_nothing(self):
        self.project("own-plugins/null_sink", "7.7")
        self.project("own-plugins/draft", top="import missing")
        self.write({"own-plugins/tools/tools.py": ""})
        self.assertNotEqual(self.version("null_sink"), "7.7")
        listed = [Path(row["file"]) for row in self.daemon.run_json("plugin", "list")["plugins"]]
        self.assertEqual([file.name for file in listed if file.is_relative_to(self.plugins)], ["draft.py", "null_sink.py"])

    def test_a_scaffolded_file_has_its_version_without_its_directory(self):
        for kind in "source", "sink":
            subprocess.run([BUILD / "bin/sluice", "new", kind, f"my_{kind}", "--lang", "python", "--dir", self.root], check=True, capture_output=True)
            (self.root / f"my_{kind}/my_{kind}.py").rename(self.plugins / f"my_{kind}.py")
            self.assertEqual(self.version(f"my_{kind}"), "0.1.0")


if __name__ == "__main__":
    main()
