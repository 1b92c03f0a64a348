# SPDX-License-Identifier: Apache-2.0
"""Reports progress to the daemon while bytes move between the sink and its servers.

One upload can outlast `process.call_timeout`, and pyarrow tells nothing until it ends. The kernel's counters do.
"""
import contextlib
import os
import socket
import struct
import threading

from sluice import Context

_SAMPLE_SECONDS = 0.25
_TCP_INFO = struct.Struct("120xQQ")  # Linux's tcp_info up to tcpi_bytes_acked and tcpi_bytes_received


def _transferred() -> dict[str, int]:
    """The bytes of each TCP connection of this process."""
    counts = {}
    for descriptor in os.listdir("/proc/self/fd"):
        with contextlib.suppress(OSError, struct.error):  # it was closed meanwhile, or has another protocol
            if (name := os.readlink(f"/proc/self/fd/{descriptor}")).startswith("socket:"):
                with socket.fromfd(int(descriptor), socket.AF_INET, socket.SOCK_STREAM) as duplicate:
                    counts[name] = sum(_TCP_INFO.unpack(duplicate.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _TCP_INFO.size)))
    return counts


class TrafficMonitor:
    def __init__(self, context: Context) -> None:
        self._context = context
        self._closing = threading.Event()
        threading.Thread(target=self._run, name="traffic", daemon=True).start()

    def close(self) -> None:
        self._closing.set()

    def _run(self) -> None:
        before: dict[str, int] = {}
        while not self._closing.wait(_SAMPLE_SECONDS):
            now = _transferred()
            if any(count > before.get(name, 0) for name, count in now.items()):
                self._context.report_progress()
            before = now
