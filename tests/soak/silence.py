# SPDX-License-Identifier: Apache-2.0
"""Runs healthy jobs through rounds of changes. Fails if a real Prometheus, with the shipped rules, fires an alert.

    unshare --mount /usr/bin/python3 -m tests.soak.silence build/release --minutes 60
"""
import argparse
import subprocess
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from tests.servers.prometheus.prometheus import RULES, Prometheus
from tests.soak.workload import Receiver, Workload
from tests.support.daemon import Daemon
from tests.support.postgres_server import Postgres
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for

ROUND_SECONDS = 20


def mount_volume(stack: ExitStack, directory: Path) -> None:
    """The daemon gets a volume of its own, because other programs' files would decide whether a shared one is filling."""
    directory.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=20g,mode=700", "tmpfs", directory], check=True)
    stack.callback(subprocess.run, ["umount", "--lazy", directory], check=True)


def start_prometheus(stack: ExitStack, daemon: Daemon) -> Prometheus:
    prometheus = Prometheus(Path(stack.enter_context(tempfile.TemporaryDirectory())), daemon, RULES)
    stack.callback(prometheus.stop)
    prometheus.start()
    prometheus.wait_for_series("up == 1")
    return prometheus


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path)
    parser.add_argument("--minutes", type=float, default=2)
    options = parser.parse_args()
    with ExitStack() as stack:
        receiver = Receiver()
        stack.callback(receiver.stop)
        server, daemon = stack.enter_context(Postgres()), stack.enter_context(Daemon(options.build))
        mount_volume(stack, daemon.data)
        workload = Workload(daemon, server, receiver, choose_seed())
        prometheus = start_prometheus(stack, daemon.start())
        start = time.monotonic()
        for number in range(round(options.minutes * 60 / ROUND_SECONDS)):
            began = time.monotonic()
            if number == 2:
                workload.rotate_credentials()
            workload.play_round(healthy=True)
            time.sleep(max(0, began + ROUND_SECONDS - time.monotonic()))
        whole_run = f"[{round(time.monotonic() - start)}s]"
        assert prometheus.query('sluice_connector_health{connector="shop_sink",health="healthy"} > 0'), "Prometheus has not scraped the jobs"
        assert not (fired := prometheus.query(f'count_over_time(ALERTS{{alertstate="firing"}}{whole_run})')), fired
        # A short run ends before most alerts could fire.
        wait_for(lambda: not prometheus.query("ALERTS"), "no alert to be pending", interval=1)
        pending = {series["alertname"] for series in prometheus.query(f"count_over_time(ALERTS{whole_run})")}
        assert daemon.stop() == 0
    print(f"no alert fired in {workload.round} rounds with {receiver.sent} events; pending for a moment: {sorted(pending)}")


if __name__ == "__main__":
    main()
