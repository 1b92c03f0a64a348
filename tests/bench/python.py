# SPDX-License-Identifier: Apache-2.0
"""A Python source against a bare Python loop that makes the same records, and its memory while the sink is down."""
import argparse
import json
import statistics
import sys
import time
from pathlib import Path

from tests.bench.job_runs import Running
from tests.support.connector_files import connector
from tests.support.daemon import Daemon
from tests.support.ports import reserve_port
from tests.support.waiting import wait_for

AIM = 0.5
ORDER = '''
def order(n):
    return {"id": n, "customer": f"customer-{n % 9973}", "status": "paid", "total_cents": n % 50000, "items": [n % 7, n % 11], "note": "leave at the door"}
'''
PLUGIN = f'''
import sluice
{ORDER}
class OrderSettings(sluice.Settings):
    count: int

class Orders(sluice.PagedSource[OrderSettings]):
    def fetch(self, cursor):
        first = 0 if cursor is None else cursor + 1
        return [sluice.Record(order(n), key=n, cursor=n) for n in range(first, min(first + 500, self.settings.count))]
'''
BARE_LOOP = f'''{ORDER}
for n in range(count):
    key, payload = str(n).encode(), json.dumps(order(n), separators=(",", ":")).encode()
'''


def bare_rate(count: int) -> float:
    started = time.monotonic()
    exec(BARE_LOOP, {"json": json, "count": count})
    return count / (time.monotonic() - started)


def job(build: Path, count: int, sink: str) -> Daemon:
    source = f'key = "orders"\ntype = "source"\nplugin = "../orders.py"\nstreams = [{{ stream = "s", topic = "t" }}]\nplugin_config.count = {count}\n'
    daemon = Daemon(build, {"orders": source, "out": sink}, 'log.level = "warn"')
    daemon.write("sluice.toml", daemon.read("sluice.toml") + f'python = "{sys.executable}"\n')
    daemon.write("orders.py", PLUGIN)
    return daemon


def sluice_rate(build: Path, count: int) -> float:
    """From the daemon's start until a file has every record."""
    with job(build, count, connector("out", "file_sink", "s/t", config='path = "../out"\nformat = "raw"')) as daemon:
        started = time.monotonic()
        daemon.start()
        wait_for(lambda: daemon.delivered("out") >= count, "every record", 600, interval=0.05)
        seconds = time.monotonic() - started
        daemon.stop()
        with (daemon.root / "out").open("rb") as lines:
            if [json.loads(line)["id"] for line in lines] != list(range(count)):
                raise SystemExit("the output differs from the source's records")
    return count / seconds


def peak_mib(daemon: Daemon) -> tuple[float, float]:
    """Of the daemon and of its interpreter."""
    assert daemon.process
    children = [pid for task in Path(f"/proc/{daemon.process.pid}/task").iterdir() for pid in (task / "children").read_text().split()]
    peaks = [line.split()[1] for pid in children for line in Path(f"/proc/{pid}/status").read_text().splitlines() if line.startswith("VmHWM")]
    return Running(daemon.process, 0).counter("status", "VmHWM") / 1024, max(map(int, peaks)) / 1024


def report_memory(build: Path, count: int) -> None:
    with job(build, count, connector("out", "http_sink", "s/t", config=f'url = "http://127.0.0.1:{reserve_port()}/"')) as daemon:
        daemon.start()
        wait_for(lambda: daemon.serving(["orders"]), "the source to run")
        for records in (count // 10, count):
            wait_for(lambda: sum(each["next_offset"] for each in daemon.get("topics/s/t")["partitions"]) >= records, "the records", 600, interval=0.05)
            print("sink down, {:,} records stored: daemon {:.0f} MiB, interpreter {:.0f} MiB".format(records, *peak_mib(daemon)))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("--records", type=int, default=2_000_000)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    rounds = [(bare_rate(options.records), sluice_rate(options.build, options.records)) for _ in range(options.rounds)]
    bare, through_sluice = (statistics.median(rates) for rates in zip(*rounds))
    print(f"bare loop {bare:,.0f} records/s, Sluice {through_sluice:,.0f}: ratio {through_sluice / bare:.2f}, aim {AIM}")
    report_memory(options.build, 2 * options.records)


if __name__ == "__main__":
    main()
