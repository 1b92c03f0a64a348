# SPDX-License-Identifier: Apache-2.0
"""A daemon that finds the plugins of this folder."""
import shutil
from pathlib import Path

from tests.support.command_line import BUILD
from tests.support.connector_files import toml
from tests.support.daemon import Daemon

PLUGINS = Path(__file__).with_name("plugins")


def python_connector(key, kind, plugin, top="", **settings):
    return (f'key = "{key}"\ntype = "{kind}"\nplugin = "{plugin}"\nstreams = [{{ stream = "s", topic = "t" }}]\n'
            f"plugin_config = {toml(settings)}\n{top}\n")


def python_daemon(connectors, settings=""):
    daemon = Daemon(BUILD, connectors, settings)
    shutil.copytree(PLUGINS, daemon.root / "plugins", copy_function=shutil.copyfile)
    (daemon.root / "plugins").chmod(0o755)
    daemon.write("sluice.toml", daemon.read("sluice.toml").replace("path = [", 'path = ["plugins", '))
    return daemon


def has_ended(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] == "Z"
    except (FileNotFoundError, ProcessLookupError):
        return True
