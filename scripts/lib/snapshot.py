# SPDX-License-Identifier: Apache-2.0
"""snapshot.py FILE SNAPSHOT: makes SNAPSHOT hold the whole lines of FILE. If FILE has only grown, the new lines are appended in place.

A last line without an end is left for the next run if somebody has just written to FILE; else it is the end of FILE, and gets one."""
import os
import sys
import time

WRITTEN_LATELY = 10  # seconds

source, target = sys.argv[1], sys.argv[2]
with open(source, "rb") as file:
    wanted = file.read()
if wanted and not wanted.endswith(b"\n"):
    if b"\n" in wanted and time.time() - os.stat(source).st_mtime < WRITTEN_LATELY:
        wanted = wanted[:wanted.rindex(b"\n") + 1]
    else:
        wanted += b"\n"
have = b""
if os.path.exists(target):
    with open(target, "rb") as file:
        have = file.read()
if not wanted.startswith(have):
    sys.exit(f"quickstart: {source} was modified, not just appended to, since the last run; remove {os.path.dirname(target)} and run again")
if len(wanted) > len(have):
    with open(target, "ab") as file:
        file.write(wanted[len(have):])
print(f"quickstart: {wanted.count(10)} lines of {source}")
