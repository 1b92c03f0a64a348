# SPDX-License-Identifier: Apache-2.0
"""A file system of 96 MiB, mounted from a file, fills up under the daemon: the source is paused in time, nothing is lost, a SIGKILL and a start on
the full disk change nothing, a stop waits for no room, and with room again everything goes on by itself. Needs root, for mount.

    tests/crash/full_disk_test.py [--build build/release]
"""
import argparse
import base64
import json
import os
import random
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request

from tests.crash.world import CrashDaemon
from tests.integration.storage.storage_fixture import pause
from tests.support.waiting import wait_for

FILE_SYSTEM_BYTES = 96 << 20
BALLAST_BYTES = 50 << 20
LOW_BYTES = 3 << 20  # too little for records, and enough for offsets
LINES = 30_000
FIRST_LINES = 1000
LINE_BYTES = 1000


def mount(image, place):
    with open(image, "wb") as file:
        file.truncate(FILE_SYSTEM_BYTES)
    subprocess.run(["mkfs.ext4", "-q", "-m", "0", image], check=True)
    os.mkdir(place)
    subprocess.run(["mount", "-o", "loop", image, place], check=True)


def configure(daemon, root):
    topic = '[[streams]]\nstream = "full"\ntopic = "lines"\nsegment_bytes = "4MiB"\n'
    daemon.write("connectors.d/lines_in.toml",
                 f'key = "lines_in"\ntype = "source"\nplugin = "file_source"\n{topic}[plugin_config]\npaths = ["{root}/in.log"]\n')
    daemon.write("connectors.d/file_out.toml",
                 f'key = "file_out"\ntype = "sink"\nplugin = "file_sink"\n{topic}[plugin_config]\npath = "{root}/out/lines.ndjson"\nformat = "ndjson"\n')


def filler(seed, stored_bytes):
    """Text that LZ4 shrinks by a third, to about stored_bytes."""
    return base64.b64encode(random.Random(seed).randbytes(stored_bytes * 3 // 4)).decode() + "x" * (stored_bytes // 2)


def line(number):
    return f"{number}:{filler(number, LINE_BYTES + 100)}"


def append_lines(root, numbers):
    with open(os.path.join(root, "in.log"), "a", encoding="ascii") as file:
        file.writelines(line(number) + "\n" for number in numbers)


def delivered(root):
    path = os.path.join(root, "out/lines.ndjson")
    if not os.path.exists(path):
        return []
    with open(path, "rb") as file:
        return [json.loads(raw)["payload"] for raw in file.read().split(b"\n")[:-1]]  # not one that is being written


def told(daemon, *words):
    """A warning of the daemon has these words."""
    if daemon.process.poll() is not None:
        raise AssertionError(f"the daemon left with {daemon.process.returncode}")
    with open(daemon.log_path, encoding="utf-8", errors="replace") as file:
        return any("warn" in line and all(word in line for word in words) for line in file)


def metric(daemon, name):
    with urllib.request.urlopen(f"http://127.0.0.1:{daemon.port()}/metrics", timeout=20) as answer:
        return next(float(line.split()[-1]) for line in answer.read().decode().splitlines() if line.startswith(name + " "))


def fill(path):
    """To the last byte: others use the disk too."""
    with open(path, "wb", buffering=0) as file:
        for size in (1 << 20, 4096):
            try:
                while True:
                    file.write(bytes(size))
            except OSError:
                pass


class Producer(threading.Thread):
    """Sends records to a topic without a sync, one request at a time, until told to end; keeps what it is told and how long that takes."""

    def __init__(self, daemon, topic):
        super().__init__(name="producer", daemon=True)
        self.daemon_world, self.topic = daemon, topic
        self.statuses, self.slowest = [], 0.0
        self.ending = threading.Event()

    def run(self):
        body = (json.dumps({"payload": filler(0, 100_000)}) + "\n").encode()
        while not self.ending.is_set():
            request = urllib.request.Request(f"http://127.0.0.1:{self.daemon_world.port()}/api/v1/topics/{self.topic}/records", method="POST",
                                             data=body, headers={"Content-Type": "application/x-ndjson", "X-Sluice-Request": "1"})
            began = time.monotonic()
            try:
                with urllib.request.urlopen(request, timeout=40) as answer:
                    self.statuses.append(answer.status)
            except urllib.error.HTTPError as error:
                self.statuses.append(error.code)
            except (OSError, urllib.error.URLError):
                self.statuses.append(0)  # the daemon is leaving
            self.slowest = max(self.slowest, time.monotonic() - began)
            if self.statuses[-1] != 200:
                self.ending.wait(0.05)

    def end(self):
        self.ending.set()
        self.join()


def stop_on_a_disk_that_others_fill(daemon, disk):
    """An append that is under way meets it and waits; who comes behind it is refused soon, and a stop waits for no room."""
    daemon.post("topics", name="full/waiting", enforce_fsync=False)
    producers = [Producer(daemon, "full/waiting") for _ in range(2)]
    for producer in producers:
        producer.start()
    wait_for(lambda: all(producer.statuses.count(200) > 5 for producer in producers), "answers to the producers", 20)
    ballast = os.path.join(disk, "others")
    fill(ballast)
    # Both appends may be in the write that waits, so only a later one is sure to be refused.
    wait_for(lambda: metric(daemon, "sluice_storage_low") > 0, "sluice_storage_low", 10)
    producers.append(Producer(daemon, "full/waiting"))
    producers[-1].start()
    wait_for(lambda: any(503 in producer.statuses for producer in producers), "refused record", 10)
    waits = told(daemon, "log.storage_full", "full/waiting/0")
    began = time.monotonic()
    status = daemon.stop()
    took = time.monotonic() - began
    for producer in producers:
        producer.end()
    slowest = max(producer.slowest for producer in producers)
    print(f"full disk: a stop{' with an append that waits' if waits else ''} took {took:.1f} s, exit {status}; "
          f"the slowest answer to a producer {slowest:.1f} s", flush=True)
    if status not in (0, 1) or took > 10 or slowest > 20:
        raise AssertionError(f"a stop on the full disk: exit {status} after {took:.1f} s, an answer after {slowest:.1f} s")
    os.unlink(ballast)


def run(build, root):
    image, disk = os.path.join(root, "disk.img"), os.path.join(root, "disk")
    mount(image, disk)
    daemon = CrashDaemon(build, root)
    try:
        ballast = os.path.join(disk, "ballast")
        with open(ballast, "wb") as file:
            file.write(bytes(BALLAST_BYTES))
        append_lines(root, range(FIRST_LINES))
        os.mkdir(os.path.join(root, "out"))
        daemon.write("sluice.toml", f"""data_dir = "{disk}/data"
connectors_dir = "connectors.d"
[http]
address = "127.0.0.1:0"
[plugins]
path = ["{os.path.abspath(build)}/plugins"]
""")
        os.symlink(os.path.join(disk, "data"), os.path.join(root, "data"))
        configure(daemon, root)
        daemon.start()
        wait_for(lambda: len(delivered(root)) == FIRST_LINES, "the first lines", 60)
        # If the sink kept up, the daemon would free the delivered records and have no need to pause the source.
        pause(daemon, "file_out")
        append_lines(root, range(FIRST_LINES, LINES))
        wait_for(lambda: told(daemon, "pipeline.disk_budget"), "a paused source", 120)
        with open(ballast, "ab") as file:
            file.write(bytes(max(shutil.disk_usage(disk).free - LOW_BYTES, 0)))
        wait_for(lambda: told(daemon, "log.storage_full"), "log.storage_full in the daemon's log", 120)
        before = len(delivered(root))
        print(f"full disk: admission stopped after {before} delivered lines; {shutil.disk_usage(disk).free} bytes are free", flush=True)
        # A write can run out of space before the next sample of the free space sets the gauge.
        wait_for(lambda: metric(daemon, "sluice_storage_low") > 0, "sluice_storage_low", 10)
        if not 0 < before < LINES:
            raise AssertionError(f"{before} of {LINES} lines before the disk was full")

        daemon.post("connectors/file_out/resume")
        daemon.kill()
        daemon.start()
        # The log of the partition has no room for the sink's claim of it either: until there is some, the sink may be at its next attempt.
        wait_for(lambda: daemon.serving(["lines_in", "file_out"], also=("retrying",)), "connectors at work after a start on the full disk", 60)
        if len(delivered(root)) < before:
            raise AssertionError("lines are gone after SIGKILL and start on the full disk")

        os.unlink(ballast)
        wait_for(lambda: len(delivered(root)) >= LINES, "the remaining lines once there is room", 120)
        if delivered(root) != [line(number) for number in range(LINES)]:
            raise AssertionError("the lines that came out are not those that went in, each once and in order")
        audit = daemon.get("connectors/file_out/audit")["partitions"]
        if not all(partition["consistent"] for partition in audit):
            raise AssertionError(f"audit: {audit}")
        wait_for(lambda: os.path.exists(os.path.join(disk, "data/reserve")), "reserve", 20)
        stop_on_a_disk_that_others_fill(daemon, disk)
        daemon.start()
        wait_for(lambda: daemon.serving(["lines_in", "file_out"]), "connectors at work after the stop on the full disk", 60)
        status = daemon.stop()
        if status != 0:
            raise AssertionError(f"SIGTERM: exit {status}\n{daemon.log_tail()}")
        if delivered(root) != [line(number) for number in range(LINES)]:
            raise AssertionError("the lines are not the same after the stop on the full disk")
        print(f"full disk: all {LINES} lines came out once, in order, by themselves once there was room")
    except BaseException:
        log = os.path.join(root, "daemon.log")
        if os.path.exists(log):
            with open(log, "rb") as file:
                sys.stderr.write(file.read()[-6000:].decode("utf-8", "replace"))
        raise
    finally:
        if daemon.running():
            daemon.kill()
        subprocess.run(["umount", disk], check=True)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--build", default="build/release")
    arguments = parser.parse_args()
    root = tempfile.mkdtemp(prefix="sluice-full-")
    try:
        run(arguments.build, root)
    finally:
        shutil.rmtree(root, ignore_errors=True)


if __name__ == "__main__":
    main()
