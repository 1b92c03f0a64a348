# SPDX-License-Identifier: Apache-2.0
"""A daemon that mirrors one new database into another, observed through the HTTP API."""
import contextlib
import itertools
import os
import re
from dataclasses import dataclass

from tests.servers.postgres.database import Database, difference
from tests.support.connector_files import connector_file
from tests.support.daemon import UNAVAILABLE, Daemon
from tests.support.unreliable_network import UnreliableNetwork
from tests.support.waiting import Timeout, wait_for

PATIENCE = float(os.environ.get("SLUICE_TEST_TIMEOUT", 60))
NUMBERS = itertools.count()
SNAPSHOT_COMMAND = re.compile(r"sluice connector snapshot ([\w-]+) '?([\w.\"]*[\w\"])")
SQL_COMMAND = re.compile(r"\b(?:ALTER|DROP|CREATE|GRANT) [A-Z].*?(?=`|;|\.\s|\.$|, (?:or|and|then) | (?:on|at|in) the |$)")


@dataclass(frozen=True)
class Complaint:
    """A condition, or the error of a connector that is not running."""
    connector: str
    code: str
    text: str
    hint: str

    def names(self, table):
        return re.search(rf"(?<![\w']){re.escape(table.split('.')[-1])}(?!\w)", self.text) is not None


class MirrorJob(contextlib.ExitStack):
    """Use in a `with` statement. `capture` and `sink` are the settings of the two connectors; `start` and `reload` write them."""

    source_key, sink_key = "capture", "mirror"

    def __init__(self, build, server, whole_transactions, source_server=None, source_options=""):
        """A `source_server` belongs to one test, so its database is not dropped."""
        super().__init__()
        self.name = f"db_{os.getpid()}_{next(NUMBERS)}"
        self.whole_transactions = whole_transactions
        self.source = Database(source_server or server, self.name).create(source_options)
        self.callback(self.source.close if source_server else self.source.drop)
        self.target = Database(server, f"{self.name}_copy").create()
        self.callback(self.target.drop)
        self.daemon = Daemon(build, settings='[defaults]\nrestart.base_delay = "50ms"\nbatching.min_interval = "10ms"')
        self.callback(self.daemon.remove)
        self.capture = {"connection": self.source.uri(), "slot": self.name, "idle_interval": "200ms", "whole_transactions": whole_transactions}
        self.sink = {"connection": self.target.uri(), "mode": "cdc", "create_tables": True, "drop_columns": True}
        self.capture_options = self.sink_options = ""  # top-level TOML of the connector files
        self.capture_topic, self.sink_topics = 'topic = "capture"', None

    # Control

    def files(self):
        if self.sink_topics is None:
            self.sink_topics = 'topic = "capture"' if self.whole_transactions else self.table_topics()
        return {self.source_key: connector_file(self.source_key, "postgres_cdc_source", self.capture_topic, self.capture_options, **self.capture),
                self.sink_key: connector_file(self.sink_key, "postgres_sink", self.sink_topics, self.sink_options, **self.sink)}

    def table_topics(self):
        """Names the topics of the existing tables too, because a pattern notices a new topic only after seconds."""
        names = self.source("SELECT schemaname || '.' || tablename FROM pg_tables WHERE schemaname !~ '^(pg_|information_schema)'")
        named = [f'topic = "{name}"' for name, in names if re.fullmatch(r"[a-z0-9_.]+", name)]
        return '\n[[streams]]\nstream = "db"\n'.join([*named, 'topic_pattern = "*.*"'])

    def use_unreliable_network(self, chance):
        """Call it before the first start, since a mirror remembers its servers."""
        self.network = self.enter_context(UnreliableNetwork(chance))
        self.capture, self.sink = self.network.source.reroute(self.capture), self.network.target.reroute(self.sink)
        return self

    def start(self):
        self.daemon.deploy_all(self.files())
        self.daemon.start()
        return self

    def crash(self):
        self.daemon.kill()
        self.start()

    @contextlib.contextmanager
    def down(self):
        self.daemon.kill()
        yield
        self.start()

    def reload(self):
        self.daemon.deploy_all(self.files())
        result = self.daemon.post("reload")
        assert result["ok"], result

    def restart(self, key):
        self.daemon.post(f"connectors/{key}/restart")

    def act(self, action, **arguments):
        return self.daemon.post(f"connectors/{self.source_key}/actions/{action}", **arguments)

    def snapshot(self, table, **arguments):
        return self.wait(lambda: self.act("snapshot", table=qualified(table), **arguments), f"the snapshot of {table} to be accepted")

    def snapshot_by_command(self, table):
        """The command fails while the source is connecting, or waits for a killed predecessor to release its slot."""
        self.wait(lambda: self.daemon.run("connector", "snapshot", self.source_key, table)[0] == 0, f"the snapshot of {table} to be accepted")

    def acknowledge(self, complaint):
        """Runs the command in the hint."""
        self.daemon.command(*re.search("`sluice (connector acknowledge .*?)`", complaint.hint)[1].split())

    def role(self, attributes=""):
        """Creates a user that is no superuser."""
        name = f"user_{os.getpid()}_{next(NUMBERS)}"
        self.target(f"CREATE ROLE {name} LOGIN {attributes} PASSWORD '{self.target.server.env['PGPASSWORD']}'")
        return name

    def follow(self, complaint):
        """Runs the SQL statements and snapshot commands of a hint. Returns whether it had any."""
        statements, snapshots = SQL_COMMAND.findall(complaint.hint), SNAPSHOT_COMMAND.findall(complaint.hint)
        for statement in statements[:1]:  # further ones are alternatives
            (self.source if complaint.connector == self.source_key else self.target)(statement)
        self.follow_snapshots(complaint)
        return bool(statements or snapshots)

    def follow_snapshots(self, complaint):
        for key, table in SNAPSHOT_COMMAND.findall(complaint.hint):
            assert key == self.source_key, f"the hint does not name the source connector: {complaint}"
            self.snapshot(table)

    # Status

    def complaints(self):
        found = []
        for key in (self.source_key, self.sink_key):
            status = self.daemon.status(key)
            problems = [condition for condition in status["conditions"] if condition["severity"] != "info"]
            if status["last_error"] and status["state"] != "running":
                problems.append(status["last_error"])
            found += [Complaint(key, problem["code"], problem["text"], problem.get("hint") or "") for problem in problems]
        return found

    def tables(self, key):
        return {table["name"]: table for table in self.daemon.status(key)["tables"]}

    def state(self, key, table):
        return self.tables(key).get(qualified(table), {}).get("state")

    def held(self, table):
        """The complaint about a table in state `held`, if there is one."""
        return next((complaint for complaint in self.complaints()
                     if complaint.names(table) and self.state(complaint.connector, table) == "held"), None)

    def topic_ends(self):
        return {topic["name"]: topic["partitions"][0]["next_offset"] for topic in self.daemon.get("topics")["topics"]
                if not topic["name"].startswith("dlq/secrets.")}

    def records(self, dead=False):
        """The number of events in the log, or of dead letters."""
        return sum(partition["records"] for topic in self.daemon.get("topics")["topics"] for partition in topic["partitions"]
                   if (topic["name"].startswith("dlq/dlq.") if dead else not topic["name"].startswith("dlq/")))

    def reached(self, position, ends):
        """Whether the source has stored this position, no snapshot is running, and the sink has applied or held the events so far.

        `ends` keeps the topics' ends from the moment when the source settled, because a sink under load never reaches the present ones.
        """
        stored = self.act("position")["stored"]
        captured = self.tables(self.source_key)
        if stored < position or any(table["state"] not in ("streaming", "held") for table in captured.values()):
            ends.clear()
            return False
        if not ends:
            ends.update({name: end for name, end in self.topic_ends().items() if not name.startswith("dlq/")})
        sink = self.daemon.status(self.sink_key)
        if sink["state"] in ("starting", "connecting"):
            return False
        committed = {partition["topic"]: partition["committed_next"] for partition in sink["partitions"]}
        loading = [table for table in sink["tables"] if table["state"] == "snapshot" and captured.get(table["name"], {}).get("state") == "streaming"]
        return not loading and all((committed.get(name) or 0) >= end for name, end in ends.items())

    def report(self):
        try:
            tables = {key: {name: table["state"] for name, table in self.tables(key).items()} for key in (self.source_key, self.sink_key)}
            status = f"tables: {tables}\ncomplaints: {self.complaints()}\ndead letters: {self.records(dead=True)}"
        except (*UNAVAILABLE, KeyError) as error:
            status = f"no status: {error!r}"
        return f"{status}\nend of the daemon's log:\n{self.daemon.log_tail(3000)}"

    # Expectations

    def wait(self, condition, what, detail=lambda: ""):
        def check():
            assert self.daemon.running(), f"the daemon has ended:\n{self.daemon.log_tail()}"
            return condition()

        try:
            return wait_for(check, what, PATIENCE, interval=0.05, tolerate=UNAVAILABLE)
        except Timeout as timeout:
            raise Timeout(f"{timeout}\n{detail()}\n{self.report()}") from None

    def settle(self):
        """Waits until both connectors have dealt with every transaction that is committed by now."""
        position = self.wait(lambda: self.act("position"), "the source's position")["current"]
        ends = {}
        self.wait(lambda: self.reached(position, ends), "both connectors to settle")

    def differences(self, *tables, **options):
        return "\n".join(filter(None, (difference(self.source, self.target, table, **options) for table in tables)))

    def arrives(self, *tables, **options):
        """Waits until the tables are equal once. See `difference` for the options."""
        self.wait(lambda: not self.differences(*tables, **options), f"equal tables {tables}", lambda: self.differences(*tables, **options))

    def converges(self, *tables, **options):
        """The tables become equal and stay so, with no dead letter and no complaint about them."""
        self.arrives(*tables, **options)
        self.settle()
        self.arrives(*tables, **options)
        self.wait(lambda: not any(complaint.names(table) for complaint in self.complaints() for table in tables), "the complaints to end")
        self.no_dead_letters()

    def no_dead_letters(self):
        assert self.records(dead=True) == 0, f"events were dead-lettered\n{self.report()}"

    def no_complaints(self):
        """Waits, because a connector may still be retrying after a restart."""
        self.wait(lambda: not self.complaints(), "a status without warnings")

    def complains(self, cause, cure="."):
        """Waits for a complaint whose code or text matches `cause` and whose hint matches `cure`."""
        return self.wait(lambda: next((complaint for complaint in self.complaints() if explains(complaint, cause, cure)), None),
                         f"a complaint about /{cause}/ with the hint /{cure}/")

    def holds(self, table, cause, cure="."):
        """The table is held with a complaint that names it, the cause and the cure. Other tables flow, and the complaint lasts."""
        def complaint():
            return next((found for found in self.complaints()
                         if found.names(table) and explains(found, cause, cure) and self.state(found.connector, table) == "held"), None)

        what = f"{table} to be held because of /{cause}/ with the hint /{cure}/"
        self.wait(complaint, what)
        self.others_flow()
        self.no_dead_letters()
        return self.wait(complaint, what)

    def converges_or_holds(self, table, cause, **options):
        """For a situation that may have either outcome. Returns the complaint if the table is held."""
        for _ in range(2):
            self.wait(lambda: not self.differences(table, **options) or self.held(table), f"{table} to be equal or held",
                      lambda: self.differences(table, **options))
            self.settle()
        if self.held(table) and self.differences(table, **options):
            return self.holds(table, cause)
        self.no_dead_letters()
        return None

    def others_flow(self):
        """A change to the table `other` arrives."""
        self.source(f"INSERT INTO other VALUES ({next(NUMBERS)})")
        self.arrives("other")


def qualified(table):
    return table if "." in table else f"public.{table}"


def explains(complaint, cause, cure):
    return re.search(cause, f"{complaint.code} {complaint.text}", re.I | re.S) and re.search(cure, complaint.hint, re.I | re.S)
