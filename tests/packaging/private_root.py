# SPDX-License-Identifier: Apache-2.0
"""A disposable overlay of this machine's root file system, for tests that install software."""
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from tests.support.waiting import happens_within

SOURCE = Path(__file__).resolve().parents[2]
BUILD = Path(sys.argv[1]).resolve()
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LANG": "C.UTF-8"}
MOUNT = """
mount -t tmpfs tmpfs "$0"
cd "$0"
mkdir upper work root
mount -t overlay -o lowerdir=/,upperdir=upper,workdir=work overlay root
for hidden in "$@" /tmp /run /dev; do mkdir -p "root$hidden"; mount -t tmpfs tmpfs "root$hidden"; done
for device in null urandom; do touch root/dev/$device; mount --bind /dev/$device root/dev/$device; done
mkdir -m 1777 root/dev/shm
mount -t proc proc root/proc
"""


def connector(key, plugin, config=""):
    kind = plugin.split("_")[1]
    return f'key = "{key}"\ntype = "{kind}"\nplugin = "{plugin}"\n[[streams]]\nstream = "job"\ntopic = "lines"\n[plugin_config]\n{config}\n'


class PrivateRootTest(unittest.TestCase):
    """The checkout and the build directory are hidden inside the root."""

    def setUp(self):
        self.assertEqual(os.getpid(), 1, "run this module as a program, so that it gets its own namespaces")
        self.scratch = Path(tempfile.mkdtemp(prefix="sluice-root-"))
        self.addCleanup(self.scratch.rmdir)
        self.addCleanup(subprocess.run, ["umount", "--lazy", self.scratch], check=True)
        subprocess.run(["sh", "-ec", MOUNT, self.scratch, BUILD, SOURCE], check=True)
        self.root = self.scratch / "root"
        self.log = self.scratch / "daemon.log"
        self.lines = []

    def command(self, script, user):
        return ["chroot", f"--userspec={user}", self.root, "sh", "-ec", script]

    def attempt(self, script, user="root"):
        return subprocess.run(self.command(script, user), env=ENVIRONMENT, capture_output=True, text=True, timeout=120, check=False)

    def shell(self, script, user="root"):
        result = self.attempt(script, user)
        self.assertEqual(result.returncode, 0, f"{script}\n{result.stdout}{result.stderr}")
        return result.stdout

    def install(self, *packages):
        for package in packages:
            shutil.copy(package, self.root / "tmp")
        self.shell("dpkg --no-triggers --install /tmp/*.deb; rm /tmp/*.deb")

    def spawn(self, command, **environment):
        with self.log.open("ab") as log:
            process = subprocess.Popen(command, env=ENVIRONMENT | environment, stdout=log, stderr=log)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def stop(self, process):
        process.terminate()
        self.assertEqual(process.wait(timeout=90), 0, self.log.read_text())

    def wait_for(self, condition):
        self.assertTrue(happens_within(condition, 60, interval=0.1), self.log.read_text()[-4000:])

    def configure_job(self, connectors, user):
        self.shell(f"install -d -o {user} /srv/job")
        (self.root / connectors / "read.toml").write_text(connector("read", "file_source", 'paths = ["/srv/job/in.log"]'))
        (self.root / connectors / "write.toml").write_text(connector("write", "file_sink", 'path = "/srv/job/out.txt"\nformat = "raw"'))

    def assert_job_copies_more_lines(self):
        added = [f"line {len(self.lines) + number}\n" for number in range(500)]
        self.lines += added
        with (self.root / "srv/job/in.log").open("a") as file:
            file.writelines(added)
        output = self.root / "srv/job/out.txt"
        self.wait_for(lambda: output.exists() and output.read_text().endswith(added[-1]))
        self.assertEqual(output.read_text(), "".join(self.lines))
        self.assertNotEqual(output.stat().st_uid, 0)


def main():
    if "SLUICE_TEST_UNSHARED" not in os.environ:
        os.environ["SLUICE_TEST_UNSHARED"] = "1"
        os.execvp("unshare", ["unshare", "--mount", "--net", "--pid", "--mount-proc", "--kill-child", sys.executable, *sys.orig_argv[1:]])
    os.umask(0o022)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    unittest.main(argv=sys.argv[:1] + sys.argv[2:], verbosity=2)
