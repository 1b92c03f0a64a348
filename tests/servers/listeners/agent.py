# SPDX-License-Identifier: Apache-2.0
"""Ships the batch files of a directory as an agent does: it deletes a file only when its events are acknowledged. Usage: agent.py SPOOL"""
import json
import math
import sys
from pathlib import Path

from tests.servers.listeners import clients, libraries
from tests.support.waiting import wait_for


def ship(plugin, port, rows):
    if plugin == "beats_source":
        return libraries.beats(port, rows)
    with clients.connect(port) as connection:
        return clients.forward(connection, "test", clients.pack(*([clients.event_time(1_700_000_000), row] for row in rows)))


def ship_all(spool):
    try:
        for file in sorted(spool.glob("*.json")):
            ship(**json.loads(file.read_text()))
            file.unlink()
    except Exception as error:  # pylogbeat has several kinds for a closed connection
        print(repr(error), flush=True)


if __name__ == "__main__":
    wait_for(lambda: ship_all(Path(sys.argv[1])), "the test to stop the agent", math.inf)
