# SPDX-License-Identifier: Apache-2.0
"""Waits until the job has delivered every line of its input, then compares the lines that came out with those that went in."""
import argparse
import codecs
import hashlib
import json
import subprocess
import sys
import time

WAIT_S = 300
SINK = "lines_sink"


def sluice(arguments, *words):
    done = subprocess.run([arguments.sluice, *words, "--config", arguments.config, "--json"], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"quickstart: sluice {' '.join(words)}: {done.stderr.strip()}")
    return json.loads(done.stdout)


def main():
    parser = argparse.ArgumentParser()
    for name in ("sluice", "config", "snapshot", "output"):
        parser.add_argument("--" + name, required=True)
    arguments = parser.parse_args()
    with open(arguments.snapshot, "rb") as file:
        went_in = file.read().removeprefix(codecs.BOM_UTF8).replace(b"\r\n", b"\n")  # file_source takes both line ends
    lines = went_in.count(b"\n")

    deadline, shown = time.monotonic() + WAIT_S, -1
    while True:
        status = sluice(arguments, "connector", "status", SINK)
        delivered = sum(p["accounting"]["delivered"] for p in status["partitions"])
        if delivered != shown and sys.stdout.isatty():
            print(f"\rquickstart: {delivered} of {lines} lines delivered", end="", flush=True)
            shown = delivered
        if delivered >= lines and status["partitions"]:
            break
        if status["state"] == "error" or time.monotonic() > deadline:
            sys.exit(f"quickstart: {delivered} of {lines} lines delivered, the sink is {status['state']}; for the cause, run: {arguments.sluice} connector why {SINK} "
                     f"--config {arguments.config}")
        time.sleep(0.1)
    if sys.stdout.isatty():
        print()

    with open(arguments.output, "rb") as file:
        came_out = file.read()
    print(f"quickstart: {lines} lines went in, sha256 {hashlib.sha256(went_in).hexdigest()}")
    print(f"quickstart: {came_out.count(10)} lines came out, sha256 {hashlib.sha256(came_out).hexdigest()}")
    if went_in != came_out:
        sys.exit("quickstart: the output differs from the input")
    print("quickstart: input and output are equal")


if __name__ == "__main__":
    main()
