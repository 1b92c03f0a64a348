# SPDX-License-Identifier: Apache-2.0
"""The parsing jobs of jobs.py: their generated input, the configuration of each program, and the expected output."""
import json
import random
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime

Event = dict[str, object]
SAMPLE_LINES = 20_000
FIRST_SECOND = 1_795_000_000
PATHS = ["/", "/api/orders/{n}", "/api/customers/{n}/addresses", "/static/app.{n}.js", "/search?q=item+{n}&page=2", "/healthz"]
AGENTS = ["Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0", "curl/8.14.1",
          "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/139.0.0.0 Safari/537.36"]


@dataclass(frozen=True)
class ParseJob:
    title: str
    aim: str
    make_line: Callable[[random.Random, int], tuple[str, Event | None]]  # the line, and its output unless it is filtered out
    transforms: str
    fluent_bit_parser: str
    fluent_bit_filters: str
    fluent_bit_extra_bytes: int = 0  # of each output line, compared with Sluice's

    def sample(self) -> tuple[list[bytes], list[Event | None]]:
        generator = random.Random(1)  # noqa: S311
        pairs = [self.make_line(generator, n) for n in range(SAMPLE_LINES)]
        return [line.encode() + b"\n" for line, _ in pairs], [event for _, event in pairs]


def access_line(generator: random.Random, n: int) -> tuple[str, Event | None]:
    time = datetime.fromtimestamp(FIRST_SECOND + n // 20, UTC)
    address = f"10.{generator.randrange(4)}.{generator.randrange(256)}.{generator.randrange(256)}"
    method = generator.choice(["GET", "GET", "GET", "POST"])
    path = generator.choice(PATHS).format(n=generator.randrange(100_000))
    status, size = generator.choice([200, 200, 200, 200, 302, 404, 500]), generator.randrange(50_000)
    referer, agent = f"https://shop.example/items/{generator.randrange(5000)}", generator.choice(AGENTS)
    line = f'{address} - user{n % 97} [{time:%d/%b/%Y:%H:%M:%S} +0000] "{method} {path} HTTP/1.1" {status} {size} "{referer}" "{agent}"'
    event: Event = {"remote_addr": address, "remote_user": f"user{n % 97}", "time": f"{time:%Y-%m-%dT%H:%M:%S}Z", "method": method,
                    "path": path, "protocol": "HTTP/1.1", "status": status, "bytes": size, "referer": referer, "user_agent": agent}
    return line, None if path == "/healthz" else event


def json_line(generator: random.Random, n: int) -> tuple[str, Event | None]:
    level = generator.choice(["debug", "info", "info", "info", "warn", "error"])
    event: Event = {"time": f"{datetime.fromtimestamp(FIRST_SECOND + n // 20, UTC):%Y-%m-%dT%H:%M:%S}.{n % 1000:03}Z", "level": level,
                    "service": generator.choice(["orders", "billing", "search"]), "trace_id": f"{generator.getrandbits(64):016x}",
                    "msg": f"handled order {generator.randrange(10**6)}", "duration_ms": generator.randrange(900),
                    "user": {"id": generator.randrange(10**5), "plan": "pro"}, "token": f"{generator.getrandbits(96):024x}"}
    line = json.dumps(event, separators=(",", ":"))
    del event["token"]
    event["message"] = event.pop("msg")
    return line, None if level == "debug" else event


ACCESS_LOG = ParseJob(
    "Parse an access log, filter, write JSON", ">= 4", access_line,
    '[[transforms]]\ntype = "parse_access_log"\n[[transforms]]\ntype = "filter"\ndrop = { field = "path", equals = "/healthz" }\n',
    r"""format regex
    regex ^(?<remote_addr>[^ ]*) - (?<remote_user>[^ ]*) \[(?<time>[^\]]*)\] "(?<method>[^ ]*) (?<path>[^ ]*) (?<protocol>[^"]*)" """
    r"""(?<status>[^ ]*) (?<bytes>[^ ]*) "(?<referer>[^"]*)" "(?<user_agent>[^"]*)"$
    time_key time
    time_format %d/%b/%Y:%H:%M:%S %z
    time_keep on
    types status:integer bytes:integer""",
    "[FILTER]\n    name grep\n    match *\n    exclude path ^/healthz$\n", len("01/Jan/2026:00:00:00 +0000") - len("2026-01-01T00:00:00Z"))

JSON_LOG = ParseJob(
    "Parse JSON, filter, delete and rename a field", ">= 5", json_line,
    '[[transforms]]\ntype = "filter"\ndrop = { field = "level", equals = "debug" }\n'
    '[[transforms]]\ntype = "delete_fields"\nfields = ["token"]\n[[transforms]]\ntype = "rename_fields"\nfields = { msg = "message" }\n',
    "format json",
    "[FILTER]\n    name grep\n    match *\n    exclude level ^debug$\n"
    "[FILTER]\n    name modify\n    match *\n    remove token\n    rename msg message\n")
