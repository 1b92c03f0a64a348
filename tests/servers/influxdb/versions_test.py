# SPDX-License-Identifier: Apache-2.0
"""influxdb_source through a relay that makes InfluxDB 1 respond as the code of InfluxDB 2 and 3 does."""
import http.client
import json
import re
import ssl
import time
import urllib.parse
from base64 import b64encode
from collections.abc import Callable
from typing import Any

from tests.servers.influxdb.adapter import Server
from tests.servers.influxdb.rows_test import SECOND, Job
from tests.servers.mirror_conformance.servers import shared
from tests.support.catalogue import PASSWORD
from tests.support.command_line import main
from tests.support.connector_files import job_section
from tests.support.quiet_server import QuietHandler, QuietServer

Reply = tuple[int, str]
FILE_LIMIT = "Query would scan 433 Parquet files, exceeding the file limit."


def forward(target: str) -> Reply:
    server = shared(Server)
    connection = http.client.HTTPSConnection("127.0.0.1", server.port, context=ssl.create_default_context(cafile=server.tls.ca))
    connection.request("GET", target, headers={"Authorization": "Basic " + b64encode(f"sluice:{PASSWORD}".encode()).decode()})
    response = connection.getresponse()
    reply = response.status, response.read().decode()
    connection.close()
    return reply


class Versions(Job):
    def serve(self, respond: Callable[[Any], Reply]) -> str:
        class Relay(QuietHandler):
            def do_GET(self) -> None:
                self.reply(*respond(self))

            do_POST = do_GET

        relay = QuietServer(Relay)
        self.addCleanup(relay.stop)
        return relay.url.removesuffix("/records")

    def relay(self, respond: Callable[[Any], Reply], **settings: object) -> None:
        self.source = job_section("source", "influxdb_source", url=self.serve(respond), database=self.name, measurement="m", **settings)

    def read(self) -> list[Any]:
        self.drain(job_section("sink", "file_sink", path=str(self.daemon.root / "out"), format="raw"))
        return [json.loads(line) for line in self.daemon.read("out").splitlines()]

    def check_scheme(self, scheme: str) -> None:
        self.write("m id=1i 1")
        self.relay(lambda request: forward(request.path) if request.headers.get_all("Authorization") == [f"{scheme} made-up"] else (401, "{}"), token="made-up")
        self.assertEqual(len(self.read()), 1)

    def test_influxdb_2_gets_the_scheme_token(self) -> None:
        self.check_scheme("Token")

    def test_a_proxy_gets_the_scheme_bearer(self) -> None:
        self.check_scheme("Bearer")

    def test_influxdb_3_sends_no_chunk_without_rows(self) -> None:
        def respond(request: Any) -> Reply:
            status, text = forward(request.path)
            return status, "" if "chunked=true" in request.path and '"series"' not in text else text

        self.write("m id=1i 1")
        self.relay(respond)
        self.assertEqual(len(self.read()), 1)

    def test_an_empty_body_is_not_taken_for_the_end(self) -> None:
        self.write("m id=1i 1")
        self.relay(lambda request: (200, "") if "chunked=true" in request.path else forward(request.path))
        self.assertEqual(len(self.read()), 1)

    def check_file_limit(self, refusal: Reply) -> None:
        """Each time has a file of its own, and a query may scan two."""
        def respond(request: Any) -> Reply:
            bounds = re.search(r"time >= (-?\d+) AND time < (-?\d+)", urllib.parse.unquote(request.path))
            return refusal if bounds and sum(int(bounds[1]) <= at < int(bounds[2]) for at in times) > 2 else forward(request.path)

        now = int(time.time())
        times = [(now + seconds) * SECOND for seconds in (-2 * now, *range(-90_000, -84_000, 600), -400, -300, -200, 10**6, 10**7, 10**8)]
        self.write(*(f"m id={n}i {at}" for n, at in enumerate(times)))
        self.relay(respond)
        for _ in range(2):
            self.assertEqual([row["id"] for row in self.read()], list(range(len(times))))

    def test_influxdb_3_core_limits_the_files_of_a_query(self) -> None:
        self.check_file_limit((200, json.dumps({"results": [{"statement_id": 0, "error": FILE_LIMIT}]})))

    def test_the_file_limit_may_have_an_error_status(self) -> None:
        self.check_file_limit((500, FILE_LIMIT))

    def test_a_tag_and_a_field_may_appear_during_a_read(self) -> None:
        def respond(request: Any) -> Reply:
            if "LIMIT" in request.path and pending:
                self.write(pending.pop())
            return forward(request.path)

        pending = ["m,host=a id=2i,added=20 1"]
        self.write("m id=1i 1")
        self.relay(respond)
        self.daemon.deploy("m", "edition = 4\n" + self.source + job_section("sink", "file_sink", path=str(self.daemon.root / "out"), format="raw"))
        self.daemon.cli("run", "--until-drained")  # the new point is also a backfill, which is a warning
        first, second = sorted(map(json.loads, self.daemon.read("out").splitlines()), key=lambda row: row["id"])
        self.assertEqual((second["host"], repr(second["added"])), ("a", "20.0"))
        self.assertNotEqual(first["_series"], second["_series"])

    def test_an_unsigned_field_stays_unsigned(self) -> None:
        # Debian's server has no such fields.
        def respond(request: Any) -> Reply:
            status, text = forward(request.path)
            return status, text.replace('"integer"', '"unsigned"').replace("4242424242", str(2**64 - 1))

        def store(request: Any) -> Reply:
            lines.extend(request.read_body().decode().splitlines())
            return 204, ""

        lines: list[str] = []
        self.write("m n=4242424242i 1")
        self.relay(respond)
        self.drain(job_section("sink", "influxdb_sink", url=self.serve(store), bucket="b"))
        self.assertEqual(lines, [f"m n={2**64 - 1}u 1"])


if __name__ == "__main__":
    main()
