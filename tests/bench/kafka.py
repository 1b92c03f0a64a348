# SPDX-License-Identifier: Apache-2.0
"""Compares kafka_source and kafka_sink with kcat on a throw-away broker. Needs a release build and tests/servers/kafka/install.sh.

Both producers are idempotent, and both consumers verify checksums. kcat discards what it reads; Sluice writes it to its log with fsync.
Each time includes the start of the process. The result is the median of the rounds."""
import argparse
import contextlib
import http.client
import json
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from tests.support.kafka_broker import PARTITIONS, Broker

AIM = 0.6
VALUE_BYTES = 100


def time_kcat(broker: Broker, *arguments: str) -> float:
    start = time.monotonic()
    subprocess.run(["kcat", "-q", "-b", broker.address(), *arguments], stdout=subprocess.DEVNULL, check=True)
    return time.monotonic() - start


def records_moved(root: Path, kind: str) -> int:
    try:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", int((root / "data/http.port").read_text()))) as connection:
            connection.request("GET", "/api/v1/topics/bench/records" if kind == "source" else "/api/v1/connectors/sink")
            partitions = json.load(connection.getresponse()).get("partitions", [])
    except (OSError, ValueError):  # the daemon is still starting
        return 0
    return sum(p["next_offset"] if kind == "source" else p["accounting"]["delivered"] for p in partitions)


def time_sluice(broker: Broker, options: argparse.Namespace, kind: str, settings: str) -> float:
    root = broker.root / "sluice"
    (root / "connectors.d").mkdir(parents=True, exist_ok=True)
    (root / "data/http.port").unlink(missing_ok=True)
    (root / "sluice.toml").write_text(
        f'data_dir = "data"\nlog.level = "warn"\nhttp.address = "127.0.0.1:0"\nplugins.path = ["{options.build.resolve()}/plugins"]\n')
    batching = "" if options.batch is None else f"batching.max_records = {options.batch}"
    (root / "connectors.d/bench.toml").write_text(f"""key = "{kind}"
type = "{kind}"
plugin = "kafka_{kind}"
{batching}
streams = [{{ stream = "bench", topic = "records", partitions = {PARTITIONS} }}]
plugin_config = {{ brokers = ["{broker.address()}"], {settings} }}
""")
    start = time.monotonic()
    with subprocess.Popen([options.build / "bin/sluice", "run", "--config", root / "sluice.toml"]) as daemon:
        try:
            while records_moved(root, kind) < options.records:
                if daemon.poll() is not None or time.monotonic() - start > 120:
                    raise SystemExit(f"kafka_{kind} did not finish")
                time.sleep(0.02)
            return time.monotonic() - start
        finally:
            daemon.terminate()


def run_round(broker: Broker, options: argparse.Namespace, number: int) -> dict[str, float]:
    original, copy = f"original{number}", f"copy{number}"
    for topic in (original, copy):
        broker.kcat("-L", "-t", topic)  # creates it
    time.sleep(1)
    seconds = {
        "kcat sink": time_kcat(broker, "-P", "-t", original, "-K|", "-Xenable.idempotence=true", "-Xpartitioner=murmur2_random",
                               "-l", str(broker.root / "input")),
        # With the default queue limits, kcat pauses for a second whenever its prefetch queue fills.
        "kcat source": time_kcat(broker, "-C", "-t", original, f"-c{options.records}", "-Xcheck.crcs=true", "-Xfetch.wait.max.ms=100",
                                 "-Xqueued.min.messages=10000000", "-Xqueued.max.messages.kbytes=2097151"),
        "source": time_sluice(broker, options, "source", f'topics = ["{original}"]'),
        "sink": time_sluice(broker, options, "sink", f'topic = "{copy}"'),
    }
    if broker.count(copy) != options.records:
        raise SystemExit(f"the copy has {broker.count(copy)} records instead of {options.records}")
    shutil.rmtree(broker.root / "sluice")
    return seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="build directory")
    parser.add_argument("--records", type=int, default=2_000_000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--batch", type=int, help="override Sluice's default batching.max_records; kcat uses 10000")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="sluice-bench-kafka-") as directory:
        with Path(directory, "input").open("w") as lines:
            lines.writelines(f"{n}|{n:0{VALUE_BYTES}}\n" for n in range(options.records))
        broker = Broker(Path(directory), jvm_options=())
        try:
            rounds = [run_round(broker, options, number) for number in range(options.rounds)]
        finally:
            broker.kill()
    settings = "default settings" if options.batch is None else f"batches of {options.batch}"
    print(f"{options.records} keyed records of {VALUE_BYTES} bytes, {PARTITIONS} partitions, {settings}")
    for kind in ("source", "sink"):
        ours, theirs = (options.records / statistics.median(seconds[name] for seconds in rounds) for name in (kind, f"kcat {kind}"))
        print(f"kafka_{kind}: {ours:,.0f} records/s, kcat: {theirs:,.0f} records/s, ratio {ours / theirs:.2f} (aim {AIM})")


if __name__ == "__main__":
    main()
