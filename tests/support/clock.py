# SPDX-License-Identifier: Apache-2.0
"""Sets the wall clock of one daemon without touching the machine's."""
import os
import struct
import subprocess
from pathlib import Path

from tests.support.daemon import Daemon

LIBRARY = r"""
#include <fcntl.h>
#include <stdint.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec *time) {
  if (syscall(SYS_clock_gettime, clock, time) != 0) return -1;
  if (clock != CLOCK_REALTIME) return 0;
  int64_t seconds = 0;
  long file = syscall(SYS_openat, AT_FDCWD, CONTROL_FILE, O_RDONLY | O_CLOEXEC);
  if (file < 0) return 0;
  syscall(SYS_read, file, &seconds, sizeof seconds);
  syscall(SYS_close, file);
  time->tv_sec += seconds;
  return 0;
}
"""


def preload(daemon: Daemon, source: str, control_file: Path) -> None:
    """Compiles the C source, which can use the macro CONTROL_FILE, as the one library that the daemon preloads."""
    library = control_file.with_suffix(".so")
    subprocess.run(["cc", "-shared", "-fPIC", f'-DCONTROL_FILE="{control_file}"', "-o", library, "-xc", "-"], input=source.encode(), check=True)
    daemon.prefix += ["env", f"LD_PRELOAD={library}", f"ASAN_OPTIONS={os.environ.get('ASAN_OPTIONS', '')}:verify_asan_link_order=0"]


class WallClock:
    """Takes effect at the daemon's next start. Its command line tools keep the true time."""

    def __init__(self, daemon: Daemon) -> None:
        self.file = daemon.root / "clock.offset"
        self.set(0)
        preload(daemon, LIBRARY, self.file)

    def set(self, seconds: int) -> None:
        """The offset from the true time."""
        staged = self.file.with_suffix(".new")
        staged.write_bytes(struct.pack("q", seconds))
        staged.replace(self.file)
