# SPDX-License-Identifier: Apache-2.0
"""Runs every ```sh block of README.md, CONTRIBUTING.md and docs/**/*.md, except those whose preceding line is `<!-- not run: why -->`.

The blocks of one file run in order, in one shell with `set -euo pipefail`, in the root of the tree, with build/release/bin first on PATH and
$SCRATCH naming an empty directory that is deleted afterwards. The pages of docs/tutorials/ are checked by sdk/blog/check_post.py, on an
installation of build/release. Usage: scripts/run-docs [--screenshots] [FILE…]; exits 1 if a command failed, or printed anything else than a
tutorial shows. --screenshots also retakes the tutorials' pictures of the console.
"""
import glob
import os
import subprocess
import sys
import tempfile
import time

from sdk.blog.check_post import Failed
from tests.docs import tutorial

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "../.."))
TIMEOUT_S = 600
POSTS_OF_SUITES = ["compose-logs.md", "leave-connect.md", "meilisearch-sink.md", "mirror-sink.md", "postgres-to-iceberg.md",
                   "rabbitmq.md"]  # slow, or in need of servers; .ci/suites.toml runs them


def blocks(path):
    """Yields (line, text, reason not to run or None) of each sh block."""
    previous, inside, text, start, reason = "", False, [], 0, None
    for number, line in enumerate(open(path, encoding="utf-8"), 1):
        stripped = line.strip()
        if not inside and stripped == "```sh":
            inside, text, start = True, [], number + 1
            reason = previous[len("<!-- not run:"):-len("-->")].strip() if previous.startswith("<!-- not run:") else None
        elif inside and stripped == "```":
            inside = False
            yield start, "".join(text), reason
        elif inside:
            text.append(line)
        if stripped:
            previous = stripped


def run_file(path):
    name = os.path.relpath(path, ROOT)
    script, ran, skipped = ["set -euo pipefail\n"], 0, 0
    for line, text, reason in blocks(path):
        if reason is not None:
            skipped += 1
            print(f"run-docs: {name}:{line}: not run: {reason}")
            continue
        ran += 1
        script.append(f"echo '--- {name}:{line}' >&2\n{text}\n")
    if ran == 0:
        return 0, skipped, True
    environment = dict(os.environ, PATH=os.path.join(ROOT, "build/release/bin") + ":" + os.environ["PATH"])
    with tempfile.TemporaryDirectory(prefix="sluice-docs-") as scratch:
        environment["SCRATCH"] = scratch
        try:
            done = subprocess.run(["bash", "-c", "".join(script)], cwd=ROOT, env=environment, stdin=subprocess.DEVNULL,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=TIMEOUT_S, text=True)
            ok, output = done.returncode == 0, done.stdout
        except subprocess.TimeoutExpired as expired:
            ok, output = False, f"{expired.stdout}\nrun-docs: timed out after {TIMEOUT_S} s"
    if not ok:
        print(output)
        print(f"run-docs: {name}: FAILED")
    return ran, skipped, ok


def play(path, screenshots):
    name = os.path.relpath(path, ROOT)
    started = time.monotonic()
    try:
        ran, skipped = tutorial.play(path, os.path.join(ROOT, "build/release"), screenshots)
    except Failed as failed:
        print(f"run-docs: {name}: FAILED: {failed}")
        return 0, 0, False
    print(f"run-docs: {name}: {ran} commands ran, {time.monotonic() - started:.0f} s")
    return ran, skipped, True


def is_tutorial(path):
    return os.path.basename(os.path.dirname(path)) == "tutorials" and os.path.basename(path) != "README.md"


def main():
    files = [os.path.abspath(f) for f in sys.argv[1:] if f != "--screenshots"]
    if not files:
        files = [os.path.join(ROOT, n) for n in ("README.md", "CONTRIBUTING.md")]
        files += sorted(glob.glob(os.path.join(ROOT, "docs/**/*.md"), recursive=True))
        files = [f for f in files if os.path.basename(f) not in POSTS_OF_SUITES]
    failed, total, total_skipped = [], 0, 0
    for path in files:
        ran, skipped, ok = play(path, "--screenshots" in sys.argv) if is_tutorial(path) else run_file(path)
        total, total_skipped = total + ran, total_skipped + skipped
        if not ok:
            failed.append(path)
    print(f"run-docs: {total} blocks and commands run, {total_skipped} marked not run, {len(failed)} files failed")
    return 1 if failed or total == 0 else 0


if __name__ == "__main__":
    sys.exit(main())
