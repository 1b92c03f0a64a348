# SPDX-License-Identifier: Apache-2.0
"""Imported topics whose batches skip offsets."""
from tests.support.command_line import BUILD
from tests.support.daemon import Daemon
from tests.support.kafka_configs import SET, alter, create
from tests.support.kafka_listener import LISTENER, bootstrap, kcat
from tests.support.kafka_wire import Wire
from tests.support.waiting import wait_for


def import_holes(daemon: Daemon, **holes: int) -> None:
    """Imports each named topic into the running daemon. Its records have the offsets 2, 5, 8 and so on, and those are their values too."""
    with Daemon(BUILD, settings=LISTENER) as old, Wire(old.start().port("kafka")) as wire:
        for topic, count in holes.items():
            assert create(wire, topic, {"cleanup.policy": "compact", "max.compaction.lag.ms": "1000"})[0] == 0
            kcat(bootstrap(old), "-P", "-t", topic, "-K:", stdin="".join(f"{n // 3}:{n}\n" for n in range(3 * count)).encode())

        def is_compacted(topic: str) -> bool:
            return len(kcat(bootstrap(old), "-C", "-e", "-t", topic).split()) == holes[topic]
        wait_for(lambda: all(map(is_compacted, holes)), "the compaction", interval=0.5)
        for topic in holes:
            assert alter(wire, topic, ("cleanup.policy", SET, "delete"))[0] == 0
        daemon.command("import", "kafka", "--from", bootstrap(old))
