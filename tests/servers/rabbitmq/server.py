# SPDX-License-Identifier: Apache-2.0
"""Debian's RabbitMQ on loopback, as install.sh has unpacked it."""
import os
import subprocess
from pathlib import Path

from tests.support.ports import reserve_port
from tests.support.server import Server

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "sluice"
USR = CACHE / "debian-rabbitmq-server/usr"
PIP_VARIABLES = {"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(CACHE / "rabbitmq/wheels")}


class PortMapper(Server):
    """A private epmd. Erlang would otherwise start one that listens on every interface and outlives the test."""

    def command(self):
        return [USR / "bin/epmd", "-address", "127.0.0.1", "-port", self.port]


class Rabbitmq(Server):
    def __init__(self, directory, port=None):
        super().__init__(directory)
        self.port = port or self.port
        self.url = f"amqp://guest:guest@127.0.0.1:{self.port}"
        (directory / "epmd").mkdir()
        self.port_mapper = PortMapper(directory / "epmd")
        (directory / "rabbitmq.conf").write_text(f"listeners.tcp.1 = 127.0.0.1:{self.port}\n")
        self.variables = {
            "PATH": f"{USR}/bin:{USR}/lib/rabbitmq/bin:{os.environ['PATH']}",
            "LD_LIBRARY_PATH": str(next(USR.glob("lib/*-linux-gnu"))),
            "LC_ALL": "C.UTF-8",
            "ERL_ROOTDIR": str(USR / "lib/erlang"),
            "ERL_EPMD_PORT": str(self.port_mapper.port),
            "ERL_FLAGS": "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none -start_epmd false -kernel inet_dist_use_interface {127,0,0,1}",
            "RABBITMQ_SERVER_ERL_ARGS": "+stbt u",  # the default binds the scheduler to a core and reserves a million processes
            "RABBITMQ_NODENAME": "rabbit@localhost",
            "RABBITMQ_DIST_PORT": str(reserve_port()),
            "RABBITMQ_CONFIG_FILE": str(directory / "rabbitmq.conf"),
            "RABBITMQ_CONF_ENV_FILE": str(directory / "rabbitmq-env.conf"),
            "RABBITMQ_ENABLED_PLUGINS_FILE": str(directory / "enabled_plugins"),
            "RABBITMQ_MNESIA_BASE": str(directory / "data"),
            "RABBITMQ_LOG_BASE": str(directory),
            "RABBITMQ_LOGS": "-",
            "RUNNING_UNDER_SYSTEMD": "true",  # the start script then becomes the broker, so signals reach it
        }
        self.home = directory  # holds the Erlang cookie

    def tool(self, *words):
        return ["env", f"HOME={self.home}", *(f"{name}={value}" for name, value in self.variables.items()), *map(str, words)]

    def command(self):
        return self.tool(USR / "lib/rabbitmq/bin/rabbitmq-server")

    def log(self):
        return (self.directory / "server.log").read_text(errors="replace")

    def control(self, *words):
        return subprocess.check_output(self.tool(USR / "lib/rabbitmq/bin/rabbitmqctl", "--quiet", *words), text=True, timeout=300)
