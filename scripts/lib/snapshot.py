# SPDX-License-Identifier: Apache-2.0
"""snapshot.py FILE SNAPSHOT: makes SNAPSHOT hold the whole lines of FILE. If FILE has only grown, the new lines are appended in place.

A last line without an end is left for the next run if somebody has just written to FILE; else it is the end of FILE, and gets one."""
import io
import os
import re
import sys
import time

WRITTEN_LATELY = 10  # seconds
LINE_BYTES_MAX = 1 << 20

source, target = sys.argv[1], sys.argv[2]
with open(source, "rb") as file:
    wanted = file.read()
# file_source converts such input, so the comparison of input and output could not hold.
for is_unsuitable, cause in (
    (not wanted, "is empty"),
    (wanted.startswith((b"\x1f\x8b", b"\x28\xb5\x2f\xfd")), "is compressed"),
    (wanted.startswith((b"\xff\xfe", b"\xfe\xff", b"\0\0\xfe\xff")), "is UTF-16 or UTF-32"),
    (re.match(rb"[^\r\n]*\r[^\n]", wanted), "ends its lines with CR alone"),
    (max(map(len, io.BytesIO(wanted)), default=0) > LINE_BYTES_MAX, "has a line of over 1 MiB"),
):
    if is_unsuitable:
        sys.exit(f"quickstart: {source} {cause}; the quickstart compares plain lines of text, so choose another file")
if not wanted.endswith(b"\n"):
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
