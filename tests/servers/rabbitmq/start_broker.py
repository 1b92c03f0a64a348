# SPDX-License-Identifier: Apache-2.0
"""Starts RabbitMQ for the post, and prints the shell command that completes its environment. The servers end with the post's sandbox."""
import shlex
import subprocess
import tempfile
from pathlib import Path

from tests.servers.rabbitmq.server import PIP_VARIABLES, Rabbitmq
from tests.support.ports import listens
from tests.support.waiting import wait_for

if __name__ == "__main__":
    broker = Rabbitmq(Path(tempfile.mkdtemp()), port=5672)
    broker.home = Path.home()
    for server in broker.port_mapper, broker:
        with (server.directory / "server.log").open("wb") as log:  # Server.start would end it with this process
            subprocess.Popen(list(map(str, server.command())), stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_for(lambda: listens(server.port), "the server", interval=0.1)
    print(shlex.join(["export", *(f"{name}={value}" for name, value in (broker.variables | PIP_VARIABLES).items())]))
