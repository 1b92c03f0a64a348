# SPDX-License-Identifier: Apache-2.0
"""Sends REST requests from a second network namespace, as another container of a Compose network does."""
import atexit
import functools
import json
import subprocess
from typing import Any

from tests.support.access import set_up_private_network

SERVER, CLIENT = "192.0.2.1", "192.0.2.2"


class RemoteClient:
    """The test must run under `unshare --net`, as root. The client knows the test's namespace by the name `connect`."""

    def __init__(self) -> None:
        set_up_private_network()
        holder = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        atexit.register(holder.communicate)
        assert holder.stdout and holder.stdout.readline(), "cannot create a network namespace"
        self.inside = f"nsenter --net --target {holder.pid}"
        for command in (f"ip link add veth0 up type veth peer name eth0 netns {holder.pid}", f"ip address add {SERVER}/24 dev veth0",
                        f"{self.inside} ip address add {CLIENT}/24 dev eth0", f"{self.inside} ip link set eth0 up"):
            subprocess.run(command.split(), check=True)

    def request(self, port: int, route: str, body: object = None) -> tuple[int, Any]:
        """As request() of tests.support.connect_api."""
        method, path = route.split(" ", 1)
        content = [] if body is None else ["-H", "Content-Type: application/json", "-d", json.dumps(body)]
        output = subprocess.check_output([*self.inside.split(), "curl", "-sS", "--noproxy", "*", "--max-time", "300", "-w", "%{http_code}",
                                          "--resolve", f"connect:{port}:{SERVER}", "-X", method, *content, f"http://connect:{port}{path}"])
        return int(output[-3:]), json.loads(output[:-3] or "null")


@functools.cache
def remote_client() -> RemoteClient:
    """Call it before any server starts."""
    return RemoteClient()
