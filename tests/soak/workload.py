# SPDX-License-Identifier: Apache-2.0
"""The jobs of the soak, and the changes that an operator and the outside world make to them."""
import http.client
import json
import random
import ssl
import threading
from contextlib import closing

from tests.support.certificates import write_certificate
from tests.support.connector_files import job_section
from tests.support.daemon import UNAVAILABLE, Daemon
from tests.support.ports import reserve_port
from tests.support.postgres_server import Postgres
from tests.support.quiet_server import QuietHandler, QuietServer
from tests.support.waiting import wait_for

# The smallest limits, so that the topics reach their final size early.
HEAD = 'edition = 4\n[topic]\nsegment_bytes = "1MiB"\nretention = { bytes = "1MiB", age = "20s" }\n'
LINES = 50
POLL = 0.2


class Receiver(QuietServer):
    """Counts the events that it accepts. It is down while `status` is not 200, and accepts only the current token."""

    def __init__(self) -> None:
        self.status, self.token = 200, ""
        self.pending: set[int] = set()
        self.sent = self.repeated = 0
        self.lock = threading.Lock()
        receiver = self

        class Handler(QuietHandler):
            def do_HEAD(self) -> None:
                self.answer(receiver.status)  # type: ignore[no-untyped-call]

            def do_POST(self) -> None:
                events = json.loads(self.read_body())  # type: ignore[no-untyped-call]
                status = receiver.status if self.headers["Authorization"] == f"Bearer {receiver.token}" else 401
                if status == 200:
                    receiver.accept([event["n"] for event in events])
                self.answer(status)  # type: ignore[no-untyped-call]

        super().__init__(Handler)  # type: ignore[no-untyped-call]

    def expect(self) -> str:
        """Returns a new event, which must arrive."""
        with self.lock:
            self.sent += 1
            self.pending.add(self.sent)
            return json.dumps({"n": self.sent})

    def accept(self, numbers: list[int]) -> None:
        with self.lock:
            self.repeated += sum(number not in self.pending for number in numbers)
            self.pending.difference_update(numbers)


class Workload:
    """Three permanent jobs. Each round adds a job and some tables, removes those of the round before, and ends with everything delivered."""

    def __init__(self, daemon: Daemon, server: Postgres, receiver: Receiver, seed: int) -> None:
        self.daemon, self.server, self.receiver = daemon, server, receiver
        self.random = random.Random(seed)
        self.hook_port = reserve_port()
        self.round = 0
        self.tables: list[str] = []
        server.sql("postgres", "CREATE DATABASE shop; CREATE DATABASE copy")
        server.sql("shop", "CREATE TABLE orders (id int PRIMARY KEY, round int); INSERT INTO orders SELECT generate_series(1, 20), 0")
        self.rotate_credentials()
        daemon.deploy("logs", HEAD + job_section("source", "file_source", paths=["../app.log*"]) + self.http_sink())
        tls = {"cert_file": str(daemon.root / "hook.crt"), "key_file": str(daemon.root / "hook.key")}
        daemon.deploy("hook", HEAD + job_section("source", "webhook_source", port=self.hook_port, tls=tls) + self.http_sink())
        daemon.deploy("shop", HEAD + self.capture(whole_transactions=False) + job_section("sink", "postgres_sink", connection=server.uri("copy")))

    def http_sink(self) -> str:
        return job_section("sink", "http_sink", url=self.receiver.url, token=f"${{file:{self.daemon.root}/token}}")

    def capture(self, **settings: object) -> str:
        return job_section("source", "postgres_cdc_source", connection=self.server.uri("shop"), **settings)

    def append_events(self, name: str) -> None:
        with (self.daemon.root / name).open("a") as file:
            file.writelines(self.receiver.expect() + "\n" for _ in range(LINES))

    def rotate_credentials(self) -> None:
        self.receiver.token = f"token-{self.random.getrandbits(128):032x}"
        self.daemon.write("token", self.receiver.token)
        write_certificate(self.daemon.root / "hook.crt", self.daemon.root / "hook.key", "localhost", "-days", "365")

    def rotate_log(self) -> None:
        """The rotated file has unread lines, and replaces the one of the round before."""
        self.append_events("app.log")
        (self.daemon.root / "app.log").rename(self.daemon.root / "app.log.1")
        self.append_events("app.log")

    def post_event(self) -> None:
        """Trusts only the current certificate."""
        context = ssl.create_default_context(cafile=self.daemon.root / "hook.crt")
        event = self.receiver.expect()

        def is_accepted() -> bool:
            with closing(http.client.HTTPSConnection("127.0.0.1", self.hook_port, timeout=45, context=context)) as connection:
                connection.request("POST", "/", event, {"Content-Type": "application/json"})
                return connection.getresponse().status == 200

        wait_for(is_accepted, "the webhook to accept an event", interval=POLL, tolerate=(OSError,))

    def replace_job(self) -> None:
        """Every other job has a replication slot."""
        name, earlier = f"job{self.round}", f"job{self.round - 1}"
        if self.round % 2:
            self.append_events(f"{name}.log")
            ends = job_section("source", "file_source", paths=[f"../{name}.log"]) + self.http_sink()
        else:
            ends = self.capture(tables=["public.orders"]) + job_section("sink", "null_sink")
        self.daemon.deploy(name, f'name = "{name}"\n{HEAD}{ends}')
        (self.daemon.root / f"connectors.d/{earlier}.toml").unlink(missing_ok=True)
        report = self.daemon.post("reload")
        assert report["ok"], report
        if self.round > 1:
            self.retire(earlier)
            (self.daemon.root / f"{earlier}.log").unlink(missing_ok=True)
        wait_for(lambda: self.daemon.delivered(f"{name}_sink") > 0, f"records of {name}", interval=POLL, tolerate=UNAVAILABLE)

    def retire(self, name: str) -> None:
        left = self.daemon.post(f"removed-jobs/{name}/retire")["job"]
        assert not any(item["kept"] for item in left["topics"] + left["server_objects"]), left

    def replace_tables(self) -> None:
        script = "".join(f"DROP TABLE {table};" for table in self.tables)
        self.tables = [f"part_{self.round}_{number}" for number in range(3)]
        for table in self.tables:
            script += f"CREATE TABLE {table} (id int PRIMARY KEY); INSERT INTO {table} SELECT generate_series(1, {self.random.randint(1, 100)});"
        self.server.sql("shop", f"{script} UPDATE orders SET round = {self.round}")

    def mirror_is_equal(self) -> bool:
        return all(self.server.digest("copy", table) == self.server.digest("shop", table) for table in ["orders", *self.tables])

    def has_only_current_topics(self) -> bool:
        topics = {topic["name"] for topic in self.daemon.get("topics")["topics"] if topic["name"].startswith("shop/public.part_")}
        return topics == {f"shop/public.{table}" for table in self.tables}

    def play_round(self, *, healthy: bool = False) -> None:
        """A healthy round has no outage, and keeps the credentials."""
        self.round += 1
        if not healthy:
            self.rotate_credentials()
        self.replace_job()
        outage = "none" if healthy else self.random.choice(["none", "receiver", "postgres"])
        self.receiver.status = 503 if outage == "receiver" else 200
        self.rotate_log()
        self.post_event()
        self.replace_tables()
        if outage == "postgres":
            self.server.restart()
        if outage == "receiver":
            wait_for(lambda: self.daemon.status("logs_sink")["state"] != "running", "the sink to meet the outage", interval=POLL)
            self.receiver.status = 200
        wait_for(lambda: not self.receiver.pending, "every event", interval=POLL)
        wait_for(self.mirror_is_equal, "an equal mirror", interval=1)
        wait_for(self.has_only_current_topics, "the topics of the dropped tables to go", interval=1)
        wait_for(lambda: all(row["state"] == "running" for row in self.daemon.get("connectors")["connectors"]), "running jobs", interval=POLL)
