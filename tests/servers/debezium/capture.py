# SPDX-License-Identifier: Apache-2.0
"""A daemon that captures a database in Debezium's envelope, and serves the events to Kafka clients."""
from tests.servers.debezium.engine import PREFIX, Record
from tests.support.command_line import BUILD
from tests.support.connector_files import connector, toml
from tests.support.daemon import Daemon
from tests.support.kafka_listener import LISTENER, bootstrap, kcat
from tests.support.waiting import wait_for


class Capture(Daemon):
    """The stream is named after the prefix, so the listener shows Debezium's topic names."""

    def __init__(self, database, **settings):
        super().__init__(BUILD, settings=LISTENER)
        self.database = database
        self.settings = database.settings() | {"envelope": "debezium", "topic_prefix": PREFIX, "idle_interval": "1s"}
        self.configure(**settings)

    def configure(self, debezium=None, **settings):
        self.settings |= settings | {"debezium": {"prefix_topics": False} | (debezium or {})}
        lines = "".join(f"{name} = {toml(value)}\n" for name, value in self.settings.items())
        self.deploy("capture", connector("capture", self.database.plugin, f"{PREFIX}/capture", config=lines))

    def streaming(self):
        """Waits for the end of all snapshots."""
        wait_for(lambda: {table["state"] for table in self.status("capture")["tables"]} == {"streaming"}, "the snapshots", 60, 0.1)
        return self

    def restart(self, **settings):
        self.kill()
        self.configure(**settings)
        self.start().streaming()

    def read_topic(self, topic):
        return [Record.parse(line) for line in kcat(bootstrap(self), "-CeJ", "-X", "fetch.wait.max.ms=1", "-t", topic).split("\n")[:-1]]

    def records(self, table, count):
        """Waits for at least `count` records."""
        return wait_for(lambda: len(found := self.read_topic(self.database.topic(table))) >= count and found, f"{count} records of {table}",
                        60, 0.1, tolerate=(AssertionError,))

    def rows(self, table, count):
        return [record.event and record.event["after"] for record in self.records(table, count)]

    def warnings(self):
        """The hints of the envelope's conditions, by the last part of their subjects."""
        return {condition["subject"].split(".")[-1]: condition["hint"] for condition in self.status("capture")["conditions"]
                if condition["code"].startswith("debezium.")}

    def wait_for_warnings(self, *subjects):
        wait_for(lambda: set(self.warnings()) == set(subjects), f"warnings about {subjects}", 60, 0.1)
        return self.warnings()
