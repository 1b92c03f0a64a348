# SPDX-License-Identifier: Apache-2.0
"""Posts OTLP log records in Protobuf to Sluice, and to Fluent Bit with its filesystem buffer if it is installed. Both discard what they
have stored. The clock runs until the last acknowledgement. Run it with tests/servers/otlp/python.sh."""
import argparse
import functools
import http.client
import shutil
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from tests.bench.job_runs import Running, run
from tests.bench.jobs import SAMPLE_LOG, Figures, medians, print_ratio
from tests.servers.otlp.messages import log_records, log_request
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.ports import listens, reserve_port

BATCH = 512  # the default of OpenTelemetry's SDKs
CONNECTIONS = 4


def batch() -> bytes:
    lines = SAMPLE_LOG.read_text().splitlines()
    request = log_request(*(lines[n % len(lines)] for n in range(BATCH)))
    for key, value in ("service.name", "shop"), ("host.name", "web1"), ("telemetry.sdk.language", "go"):
        request.resource_logs[0].resource.attributes.add(key=key, value={"string_value": value})
    for n, record in enumerate(log_records([request])):
        record.time_unix_nano, record.severity_text, record.severity_number = time.time_ns(), "INFO", 9
        record.attributes.add(key="thread.id", value={"int_value": n % 8})
    return bytes(request.SerializeToString())


def load(job: Running, port: int, requests: int) -> Figures:
    body = batch()

    def post_all(_: int) -> None:
        with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=600)) as connection:
            for _ in range(requests):
                connection.request("POST", "/v1/logs", body, {"Content-Type": "application/x-protobuf"})
                response = connection.getresponse()
                text = response.read()
                if response.status // 100 != 2:
                    raise SystemExit(f"a request got {response.status}: {text!r}")

    job.wait_until(lambda: listens(port))
    start, cpu, records = time.monotonic(), job.cpu_seconds(), requests * CONNECTIONS * BATCH
    with ThreadPoolExecutor(CONNECTIONS) as pool:
        list(pool.map(post_all, range(CONNECTIONS)))
    return {"records/s": records / (time.monotonic() - start), "CPU µs per record": (job.cpu_seconds() - cpu) * 1e6 / records,
            "peak MiB": job.counter("status", "VmHWM") / 1024}


def sluice(build: Path, requests: int, directory: Path) -> Figures:
    port, daemon = reserve_port(), Daemon(build, settings='log.level = "warn"', root=directory, runtime_dir=None)
    daemon.deploy("bench", "edition = 4\n" + job_section("source", "otlp_source", grpc_port=port, http_port=port) + job_section("sink", "null_sink"))
    try:
        daemon.start()
        assert daemon.process
        job = Running(daemon.process, time.monotonic())
        figures = load(job, port, requests)
        job.wait_until(lambda: daemon.delivered("bench_sink") == requests * CONNECTIONS * BATCH)
        return figures
    finally:
        daemon.stop()


def fluent_bit(program: str, requests: int, directory: Path) -> Figures:
    port = reserve_port()
    (directory / "fluent-bit.conf").write_text(f"""[SERVICE]
    log_level error
    grace 1
    storage.path data
    storage.sync full
    storage.checksum on
[INPUT]
    name opentelemetry
    listen 127.0.0.1
    port {port}
    storage.type filesystem
[OUTPUT]
    name null
    match *
""")
    with run([program, "-q", "-c", "fluent-bit.conf"], directory) as job:
        return load(job, port, requests)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, epilog="Files are written below $TMPDIR, which should be on a real disk.")
    parser.add_argument("build", type=lambda path: Path(path).resolve(), help="release build directory")
    parser.add_argument("--records", type=int, default=500_000)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    requests = max(options.records // (BATCH * CONNECTIONS), 1)
    cases = {"Sluice": functools.partial(sluice, options.build, requests)}
    if program := shutil.which("fluent-bit"):
        cases["Fluent Bit"] = functools.partial(fluent_bit, program, requests)
    results = medians(options.rounds, dict(cases))
    print_ratio(results, "records/s", ("Sluice", "Fluent Bit"), ">= 2")
    results |= medians(1, {"Sluice, ten times the input": functools.partial(sluice, options.build, 10 * requests)})
    print_ratio(results, "peak MiB", ("Sluice, ten times the input", "Sluice"), "about 1")


if __name__ == "__main__":
    main()
