# SPDX-License-Identifier: Apache-2.0
"""Delays the syncs of one daemon."""
from tests.support.clock import preload
from tests.support.daemon import Daemon

LIBRARY = r"""
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
static void delay(void) {
  struct stat file;
  for (long ms = 0; stat(CONTROL_FILE, &file) == 0 && ms < file.st_size; ms += 20) usleep(20000);
}
int fsync(int file) { delay(); return syscall(SYS_fsync, file); }
int fdatasync(int file) { delay(); return syscall(SYS_fdatasync, file); }
"""


class SlowDisk:
    """Create it before the daemon starts."""

    def __init__(self, daemon: Daemon) -> None:
        self.file = daemon.root / "disk.delay"  # its size is the delay in milliseconds
        preload(daemon, LIBRARY, self.file)

    def set(self, seconds: float) -> None:
        """The time that each sync takes, including those in progress."""
        with self.file.open("ab") as file:
            file.truncate(int(seconds * 1000))
