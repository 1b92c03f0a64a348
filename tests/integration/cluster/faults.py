# SPDX-License-Identifier: Apache-2.0
"""The faults of the cluster fault loop."""
import errno
import shutil
import signal
from dataclasses import dataclass

from tests.integration.cluster.machines import DISK_BYTES, drop_from, resize_disk
from tests.support.cluster import eventually

DAY = 86400


@dataclass
class Expected:
    """What must work while a fault lasts."""
    nodes: list  # each of these serves writes and reads of every partition
    connectors: bool = True  # the first of them also shows that connectors make progress


class Faults:
    """Each public method begins a fault, yields what is expected meanwhile, and ends it. The caller then starts the stopped nodes."""

    def __init__(self, cluster, rng):
        self.cluster, self.rng = cluster, rng
        self.victims = rng.sample(cluster.nodes, rng.randint(1, len(cluster.nodes) // 2))
        self.rest = [node for node in cluster.nodes if node not in self.victims]

    def kill(self):
        for node in self.victims:
            node.kill()
        yield Expected(self.rest)

    def terminate(self):
        for node in self.victims:
            node.stop()
        yield Expected(self.rest)

    def freeze(self):
        for node in self.victims:
            node.process.send_signal(signal.SIGSTOP)
        yield Expected(self.rest)
        for node in self.victims:
            node.process.send_signal(signal.SIGCONT)

    def partition(self):
        yield from self._drop(inbound=True, outbound=True)

    def cut_inbound(self):
        yield from self._drop(inbound=True, outbound=False)

    def cut_outbound(self):
        yield from self._drop(inbound=False, outbound=True)

    def cut_one_link(self):
        ends = [self.victims[0], self.rng.choice(self.rest)]
        drop_from(ends[0], ends[1:])
        drop_from(ends[1], ends[:1])
        # A node cannot report on a connector that runs at the other end of the cut.
        yield Expected([node for node in self.cluster.nodes if node not in ends] + ends)
        for node in ends:
            drop_from(node, [])

    def wipe(self):
        for node in self.victims:
            node.kill()
            node.wipe()
            node.cli("cluster", "join")
        yield Expected(self.rest)

    def fill_disk(self):
        yield from self._fill(restart=False)

    def restart_on_full_disk(self):
        yield from self._fill(restart=True)

    def jump_clock(self):
        for node in self.victims:
            node.clock.set(self.rng.choice([-30 * DAY, -60, 60, 365 * DAY]))
        yield Expected(self.cluster.nodes)
        for node in self.victims:
            node.clock.set(0)

    def restart_all(self):
        for node in self.cluster.nodes:
            node.kill()
        self.cluster.start()
        yield Expected(self.cluster.nodes)

    def _drop(self, inbound, outbound):
        for node in self.victims if inbound else []:
            drop_from(node, self.rest)
        for node in self.rest if outbound else []:
            drop_from(node, self.victims)
        yield Expected(self.rest)
        for node in self.cluster.nodes:
            drop_from(node, [])

    def _fill(self, restart):
        node = self.victims[0]
        resize_disk(node, shutil.disk_usage(node.data).used + (24 << 20))  # the filler costs memory
        with (node.data / "filler").open("wb", buffering=0) as filler:
            try:
                while True:
                    filler.write(bytes(1 << 20))
            except OSError as error:
                assert error.errno == errno.ENOSPC, error

        def is_reported():
            return self.cluster.check_alive() and any(member["state"] == "disk_full" for member in node.get("cluster")["members"])
        eventually(is_reported, "the full disk")
        if restart:
            node.kill()
            node.start()
            # A start releases the reserve, so the disk may no longer count as full.
            eventually(lambda: self.cluster.check_alive() and node.get("cluster")["quorum"], "a start on the full disk")
        yield Expected(self.rest, connectors=False)
        (node.data / "filler").unlink()
        resize_disk(node, DISK_BYTES)


KINDS = [name for name in vars(Faults) if not name.startswith("_")]
