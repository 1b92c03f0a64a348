# SPDX-License-Identifier: Apache-2.0
"""Posts OTLP log records in Protobuf to Sluice, and to fluent-bit if it is installed. Run it with tests/servers/otlp/python.sh."""
import http.client
from contextlib import closing

from tests.bench import receivers
from tests.bench.parse_jobs import ACCESS_LOG, FIRST_SECOND
from tests.servers.otlp.messages import log_records, log_request
from tests.support.connector_files import job_section

BATCH = 512  # the default of OpenTelemetry's SDKs
RESOURCE = {"service.name": "shop", "host.name": "web1", "telemetry.sdk.language": "go"}


def encode(lines: list[str]) -> bytes:
    request = log_request(*lines)
    for key, value in RESOURCE.items():
        request.resource_logs[0].resource.attributes.add(key=key, value={"string_value": value})
    for n, record in enumerate(log_records([request])):
        record.time_unix_nano, record.severity_text, record.severity_number = FIRST_SECOND * 10**9 + n * 1_000_003, "INFO", 9
        record.attributes.add(key="thread.id", value={"int_value": n % 8})
    return bytes(request.SerializeToString())


def send(port: int, body: bytes, times: int) -> None:
    with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=600)) as connection:
        for _ in range(times):
            connection.request("POST", "/v1/logs", body, {"Content-Type": "application/x-protobuf"})
            response = connection.getresponse()
            text = response.read()
            if response.status // 100 != 2:
                raise SystemExit(f"a request got {response.status}: {text!r}")


def load() -> receivers.Load:
    lines = [line.decode().rstrip() for line in ACCESS_LOG.sample()[0][:receivers.CONNECTIONS * BATCH]]
    requests = [encode(lines[first:first + BATCH]) for first in range(0, len(lines), BATCH)]
    return receivers.Load("OTLP to a file", lambda port: job_section("source", "otlp_source", grpc_port=port, http_port=port), "opentelemetry",
                          requests, send, {"Sluice": [{"message": line, "resource": RESOURCE} for line in lines],
                                           "Fluent Bit": [{"log": line} for line in lines]})


if __name__ == "__main__":
    receivers.main(__doc__, load(), 500_000)
