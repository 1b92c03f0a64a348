# SPDX-License-Identifier: Apache-2.0
"""Freezes what a release stores into the folder RELEASE. Usage: record.py BUILD_DIR RELEASE [SYSTEM...]"""
import sys
from pathlib import Path

from tests.compat.states import sample
from tests.compat.states.frozen_log import record_log

if __name__ == "__main__":
    build, release = Path(sys.argv[1]), sample.HERE / sys.argv[2]
    release.mkdir(exist_ok=True)
    if not (release / "log.json").exists():  # the samples of the sinks depend on this log's cluster id
        record_log(build, release)
    passed = [sample.run(system, build, release, "record") for system in sys.argv[3:] or sample.systems()]
    sys.exit(0 if all(passed) else 1)
