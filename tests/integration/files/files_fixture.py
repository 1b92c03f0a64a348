# SPDX-License-Identifier: Apache-2.0
"""A daemon with file connectors. Each connector has a topic named like its key."""

import json
import shutil
import subprocess
import unittest
from pathlib import Path

from tests.support.demo import DemoDaemon
from tests.support.waiting import wait_for


class FilesTest(unittest.TestCase):
    def setUp(self):
        self.daemon = DemoDaemon(connectors={})
        self.addCleanup(self.daemon.remove)
        self.root = Path(self.daemon.root).resolve()

    def connector(self, key, plugin, topic=None, partitions=1, **config):
        text = f'key = "{key}"\ntype = "{plugin.split("_")[1]}"\nplugin = "{plugin}"\n'
        text += f'[[streams]]\nstream = "logs"\ntopic = "{topic or key}"\npartitions = {partitions}\n[plugin_config]\n'
        self.daemon.write(f"connectors.d/{key}.toml", text + "".join(f"{name} = {json.dumps(value)}\n" for name, value in config.items()))

    def source(self, key, pattern, **config):
        self.connector(key, "file_source", paths=[str(self.root / pattern)], **config)

    def sink(self, key, name, **config):
        self.connector(key, "file_sink", path=str(self.append(name, "")), format="raw", **config)

    def append(self, name, data):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("ab") as file:
            file.write(data.encode() if isinstance(data, str) else data)
        return path

    def records(self, topic):
        return [json.loads(line) for line in self.daemon.run("consume", f"logs/{topic}")[1].splitlines()]

    def payloads_until(self, topic, last):
        def complete():
            payloads = [record.get("payload") for record in self.records(topic)]
            return last in payloads and payloads

        return wait_for(complete, f"record {last!r} in {topic}", 60)

    def logrotate(self, name, directives):
        config = self.root / "logrotate.conf"
        config.write_text("\n".join([f"{self.root / name} {{", "rotate 99", *directives, "}\n"]))
        config.chmod(0o644)
        (self.root / name).parent.chmod(0o755)
        program = shutil.which("logrotate") or "/usr/sbin/logrotate"
        subprocess.run([program, "--force", "--state", self.root / "logrotate.state", config], check=True, timeout=60)
