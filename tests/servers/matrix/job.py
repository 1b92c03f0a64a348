# SPDX-License-Identifier: Apache-2.0
"""The job that `sluice init` writes for two ends."""
import tomllib

from tests.servers.matrix.ends import TABLE
from tests.support.catalogue import run
from tests.support.connector_files import toml


def create_job(daemon, origin, destination, adjust=lambda file: file):
    """Fills in the addresses, and passes each connector file through `adjust`. Returns the keys of the "source" and the "sink"."""
    daemon.config.unlink()
    addresses = {"source": origin.addresses(), "sink": destination.addresses()}
    run(daemon.program, "init", "--source", origin.plugin, "--sink", destination.plugin, "--dir", daemon.root,
        "--topic", "main/position" if origin.routes else f"main/{TABLE}", *origin.init_options)
    keys = {}
    for path in daemon.root.glob("connectors.d/*.toml"):
        file = tomllib.loads(path.read_text(encoding="utf-8"))
        file["plugin_config"] = file.get("plugin_config", {}) | addresses[file["type"]]
        path.write_text("".join(f"{name} = {toml(value)}\n" for name, value in adjust(file).items()), encoding="utf-8")
        keys[file["type"]] = file["key"]
    return keys
