# SPDX-License-Identifier: Apache-2.0
"""A Quix Streams application that counts the records of each key in `clicks`, and writes each new count to `counts`."""
import sys

from quixstreams import Application


def count(_value, state):
    state.set("count", state.get("count", 0) + 1)
    return str(state.get("count"))


def main(servers, state_dir):
    app = Application(broker_address=servers, consumer_group="counter", auto_offset_reset="earliest", state_dir=state_dir, commit_interval=0.2)
    clicks = app.dataframe(app.topic("clicks", value_deserializer="bytes"))
    clicks.apply(count, stateful=True).to_topic(app.topic("counts", value_serializer="str"))
    app.run()


if __name__ == "__main__":
    main(*sys.argv[1:])
