# SPDX-License-Identifier: Apache-2.0
"""Ships the batch files of a directory as an agent does: it deletes a file only when its events are acknowledged. Usage: agent.py SPOOL"""
import json
import sys
import time
from pathlib import Path

from tests.servers.listeners import clients


def ship(plugin, port, rows):
    if plugin == "beats_source":
        return clients.send_beats(port, rows)
    with clients.connect(port) as connection:
        return clients.forward(connection, "test", clients.pack(*([clients.event_time(1_700_000_000), row] for row in rows)))


def main(spool):
    while True:
        try:
            for file in sorted(spool.glob("*.json")):
                ship(**json.loads(file.read_text()))
                file.unlink()
        except Exception as error:  # pylogbeat has several kinds for a closed connection
            print(repr(error), flush=True)
        time.sleep(0.02)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
