# SPDX-License-Identifier: Apache-2.0
"""Limits the memory that the libraries and glibc's allocator hold."""
import ctypes
import os
import sys

_LIBC = ctypes.CDLL(None)
_M_TRIM_THRESHOLD, _M_MMAP_THRESHOLD, _M_ARENA_MAX = -1, -3, -8
_MAPPED_BYTES_MIN = 4 << 20  # a batch is smaller, and a part of an upload is larger
_OTHER_FILE_SYSTEMS = ("pyarrow._azurefs", "pyarrow._gcsfs", "pyarrow._hdfs")  # pyarrow treats them as optional


def limit_libraries() -> None:
    """Call it before importing pyarrow. Arrow's own allocator and a thread per core would reserve more than the process's memory limit."""
    for name, value in (("ARROW_DEFAULT_MEMORY_POOL", "system"), ("OMP_NUM_THREADS", "2"), ("PYICEBERG_MAX_WORKERS", "2")):
        os.environ.setdefault(name, value)
    for name in _OTHER_FILE_SYSTEMS:
        sys.modules.setdefault(name, None)  # type: ignore[arg-type]  # None makes the import fail
    _LIBC.mallopt(_M_ARENA_MAX, 1)  # each thread would keep its own peak
    _LIBC.mallopt(_M_MMAP_THRESHOLD, _MAPPED_BYTES_MIN)  # glibc would raise it, and the parts would fragment the heap
    _LIBC.mallopt(_M_TRIM_THRESHOLD, 4 * _MAPPED_BYTES_MIN)


def release_free_memory() -> None:
    _LIBC.malloc_trim(ctypes.c_size_t(0))
