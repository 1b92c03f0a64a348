# SPDX-License-Identifier: Apache-2.0
"""Debian's Docker with its own sockets and directories, and without a bridge or firewall rules. It needs root."""
import json
import signal
import tarfile

from tests.support import server
from tests.support.catalogue import CACHE, run

ROOT = CACHE / "debian-docker.io"
IMAGE = "shop/web:1.2"


class Docker(server.Server):
    stop_signal = signal.SIGTERM

    def prepare(self):
        self.host, self.containers = f"unix://{self.directory}/docker.sock", self.directory / "data/containers"
        (self.directory / "daemon.json").write_text(json.dumps({
            "hosts": [self.host], "data-root": f"{self.directory}/data", "exec-root": "/run/docker", "pidfile": "/run/docker.pid",
            "deprecated-key-path": f"{self.directory}/key.json", "storage-driver": "vfs", "bridge": "none", "iptables": False,
            "ip-forward": False, "ip-masq": False, "shutdown-timeout": 1}))

    def command(self):
        """With an empty /run, Docker starts its own containerd and finds no socket of the machine. /opt gets containerd's directory."""
        start = 'mount -t tmpfs none /run && mount -t tmpfs none /opt && exec dockerd --config-file "$0"'
        return ["env", f"PATH={ROOT}/usr/sbin:{ROOT}/usr/bin:/usr/sbin:/usr/bin", "unshare", "--mount", "sh", "-c", start,
                self.directory / "daemon.json"]

    def cli(self, *words):
        return run(ROOT / "usr/bin/docker", "--config", self.directory / "client", "--host", self.host, *words).strip()

    def probe(self):
        self.cli("version")

    def provision(self):
        with tarfile.open(self.directory / "image.tar", "w") as image:
            image.add(ROOT / "bin/busybox", "bin/sh")
        self.cli("import", self.directory / "image.tar", IMAGE)

    def run(self, name, script, *options):
        """Runs the shell script in a new container to its end."""
        self.cli("run", "--name", name, "--network", "none", *options, IMAGE, "/bin/sh", "-c", script)
