# SPDX-License-Identifier: Apache-2.0
"""Reads and lowers the symbol versions that programs and libraries require. ADR 88 gives the reasons."""
import os
import re
import subprocess
from pathlib import Path

COMPAT_LIBRARY = "libsluice_archive_compat.so"
# The versions that glibc 2.34 and GCC 11's libstdc++ lack, each with the symbols that work without it. compat.c defines those of 2.36.
AVOIDABLE_VERSIONS = {
    "GLIBC_2.35": {"hypot"},
    "GLIBC_2.36": {"arc4random", "arc4random_buf"},
    "GLIBCXX_3.4.30": {"_ZNSt18condition_variable4waitERSt11unique_lockISt5mutexE"},
}


def run(*command: str | Path, **environment: str) -> str:
    # The scripts download with Debian's pip. A wheel's build environment can hide it through PATH and PYTHONPATH.
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("LD_") and name != "PYTHONPATH"}
    # Debian's CMake is too old, so the one that runs the packaging comes first.
    path = f"{Path(os.environ['SLUICE_CMAKE']).parent}:/usr/bin:{os.environ['PATH']}"
    return subprocess.check_output(command, text=True, env=inherited | {"LC_ALL": "C", "PATH": path} | environment)


def programs(root: Path) -> list[Path]:
    return [file for file in root.glob("bin/*") if file.name != "sluice-librdkafka"]


def elf_files(root: Path) -> list[Path]:
    return [*programs(root), *(file for file in root.glob("lib/sluice/**/*.so*") if not file.is_symlink())]


def needed_glibc(root: Path) -> str:
    minors = re.findall(r"GLIBC_2\.(\d+)", run("objdump", "--private-headers", *elf_files(root)))
    return f"2.{max(map(int, minors))}"


def drop_requirement(file: Path, version: str) -> None:
    """The loader checks a version even if no symbol uses it, so its Elf64_Vernaux becomes a repetition of another one of that library."""
    section = run("readelf", "--version-info", file).partition("Version needs section")[2]
    start = int(re.findall(r"Offset: (0x\w+)", section)[0], 16)
    data = bytearray(file.read_bytes())
    for library in section.split("File: ")[1:]:
        entries = {name: start + int(offset, 16) for offset, name in re.findall(r"(0x\w+): +Name: (\S+)", library)}
        if version in entries:
            unused, kept = entries[version], next(offset for name, offset in entries.items() if name not in AVOIDABLE_VERSIONS)
            for field in (0, 8):  # vna_hash and vna_name
                data[unused + field:unused + field + 4] = data[kept + field:kept + field + 4]
    file.write_bytes(data)


def lower_versions(file: Path) -> None:
    """A version stays required if the file uses any other symbol of it."""
    imports = re.findall(r"(\S+)@(\S+)", run("nm", "--dynamic", "--undefined-only", file))
    for version, avoidable in AVOIDABLE_VERSIONS.items():
        symbols = {symbol for symbol, needed in imports if needed == version}
        if not symbols or not symbols <= avoidable:
            continue
        for symbol in symbols:
            run("patchelf", "--clear-symbol-version", symbol, file)
        drop_requirement(file, version)
        if version == "GLIBC_2.36":
            run("patchelf", "--add-needed", COMPAT_LIBRARY, file)
