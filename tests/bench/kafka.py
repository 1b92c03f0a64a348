# SPDX-License-Identifier: Apache-2.0
"""Compares kafka_source and kafka_sink with kcat on a throw-away broker. Needs a release build and tests/servers/kafka/install.sh.

Both producers are idempotent, and both consumers verify checksums. kcat discards what it reads; Sluice writes it to its log with fsync.
Each time includes the start of the process. The result is the median of the rounds."""
import argparse
import shutil
import statistics
import subprocess
import tempfile
import time
from pathlib import Path

from tests.support.daemon import UNAVAILABLE, Daemon
from tests.support.kafka_broker import PARTITIONS, Broker
from tests.support.waiting import wait_for

AIM = 0.6
VALUE_BYTES = 100


def time_kcat(broker: Broker, *arguments: str) -> float:
    start = time.monotonic()
    subprocess.run(["kcat", "-q", "-b", broker.address(), *arguments], stdout=subprocess.DEVNULL, check=True)
    return time.monotonic() - start


def records_moved(daemon: Daemon, kind: str) -> int:
    if not daemon.running():
        raise SystemExit(f"kafka_{kind} did not finish:\n{daemon.log_tail()}")
    return daemon.delivered(kind) if kind == "sink" else sum(p["next_offset"] for p in daemon.get("topics/bench/records")["partitions"])


def time_sluice(broker: Broker, options: argparse.Namespace, kind: str, settings: str) -> float:
    daemon = Daemon(options.build, settings='log.level = "warn"', root=broker.root / "sluice", runtime_dir=None)
    batching = "" if options.batch is None else f"batching.max_records = {options.batch}"
    daemon.deploy("bench", f"""key = "{kind}"
type = "{kind}"
plugin = "kafka_{kind}"
{batching}
streams = [{{ stream = "bench", topic = "records", partitions = {PARTITIONS} }}]
plugin_config = {{ brokers = ["{broker.address()}"], {settings} }}
""")
    start = time.monotonic()
    daemon.spawn()
    try:
        wait_for(lambda: records_moved(daemon, kind) >= options.records, f"kafka_{kind} to finish", tolerate=UNAVAILABLE)
        return time.monotonic() - start
    finally:
        daemon.stop()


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
