# SPDX-License-Identifier: Apache-2.0
"""Assembles an installation that has its own libraries. The archive and the wheel are made of it."""
import re
import shutil
import sys
import sysconfig
from pathlib import Path

from elf_files import elf_files, lower_versions, programs, run

SOURCE = Path(__file__).resolve().parents[2]
PREFIX = "/opt/sluice"  # only the systemd unit names it
LIBRARIES = "lib/sluice/lib"
MIRROR = "lib/sluice/libsluice_mirror.so"  # a Python interpreter loads it, so no program's RPATH applies
NOTICES = "share/doc/sluice/third-party"
SYSTEM_FOLDER = Path("/usr/lib") / sysconfig.get_config_var("MULTIARCH")
# These come from the user's system. A bundled libstdc++ would break plugins that were built with a newer compiler.
SYSTEM_LIBRARY = re.compile(r"(ld-linux.*|lib(c|m|dl|rt|pthread|resolv|gcc_s|stdc\+\+))\.so")
# The archive has Confluent's current build. Debian's is for Kerberos; `sluice-librdkafka remove` selects it.
RDKAFKA = "librdkafka.so.1"
# file_source loads it with dlopen for an .xls workbook.
GSF = "libgsf-1.so.114"
# Loaded with dlopen, so ldd does not list them. paths.c names the folders.
MODULES = {"mariadb": "libmariadb3/plugin/*.so", "openssl": "ossl-modules/legacy.so", "sasl": "sasl2/libgssapiv2.so"}


def needed_libraries(files: list[Path]) -> dict[str, Path]:
    """Maps the soname of every direct and indirect dependency to its file."""
    listing = run("ldd", *files)
    if missing := re.findall(r"(\S+) => not found", listing):
        sys.exit(f"archive: {', '.join(sorted(set(missing)))} not found; run scripts/setup.sh --build")
    return {name: Path(path) for name, path in re.findall(r"\t(\S+) => (.+) \(0x", listing) if not SYSTEM_LIBRARY.match(name)}


def files_to_bundle(root: Path) -> dict[str, Path]:
    """Maps each name under LIBRARIES to the system's file."""
    files = {f"debian/{RDKAFKA}": SYSTEM_FOLDER / RDKAFKA, GSF: SYSTEM_FOLDER / GSF}
    for folder, pattern in MODULES.items():
        modules = sorted(SYSTEM_FOLDER.glob(pattern))
        if not modules:
            sys.exit(f"archive: {SYSTEM_FOLDER / pattern} not found; run scripts/setup.sh --build")
        files |= {f"{folder}/{module.name}": module for module in modules}
    files |= needed_libraries([*elf_files(root), *files.values()])
    return {name: file for name, file in files.items() if name != RDKAFKA and not file.is_relative_to(root)}


def bundle(root: Path, files: dict[str, Path]) -> None:
    for name, source in files.items():
        copy = root / LIBRARIES / name
        copy.parent.mkdir(exist_ok=True)
        shutil.copyfile(source, copy)
        if run("patchelf", "--print-rpath", copy).strip():
            run("patchelf", "--remove-rpath", copy)  # it would hide the program's RPATH
    # Unlike RUNPATH, a program's RPATH applies to everything that it loads. Plugins cannot have their own, because the daemon loads copies.
    for program in programs(root):
        if program.name != "sluice-jq":  # jq programs must see an empty environment
            run("patchelf", "--add-needed", "libsluice_archive_paths.so", program)
        run("patchelf", "--force-rpath", "--set-rpath", f"$ORIGIN/../{LIBRARIES}", program)
    run("patchelf", "--force-rpath", "--set-rpath", f"$ORIGIN/../../{LIBRARIES}", root / MIRROR)


def owning_packages(files: dict[str, Path]) -> dict[str, str]:
    """Maps each name to the Debian package of its file."""
    # Debian 12 records some files of /usr/lib under /lib.
    paths = {name: str(file.resolve()).removeprefix("/usr") for name, file in files.items()}
    owners = {}
    for line in run("dpkg-query", "--search", *(f"*{path}" for path in paths.values())).splitlines():
        package, _, path = line.partition(": ")
        owners[path.removeprefix("/usr")] = package
    return {name: owners[path] for name, path in paths.items()}


def add_licences(root: Path, files: dict[str, Path]) -> None:
    notices = root / NOTICES
    packages = owning_packages(files)
    sources = dict(line.split(" ", 1) for line in run(
        "dpkg-query", "--show", "--showformat=${binary:Package} ${source:Package} ${source:Version}\n", *set(packages.values())).splitlines())
    rows = ["# File in lib/sluice/lib, its licence file in this folder, and the Debian source package and version that it was built from.",
            "# The licence files refer to /usr/share/common-licenses, which is copied here."]
    for name, package in sorted(packages.items()):
        short_name = package.partition(":")[0]
        shutil.copyfile(f"/usr/share/doc/{short_name}/copyright", notices / f"{short_name}.copyright")
        rows.append(f"{name} {short_name}.copyright {sources[package]}")
    included = ", ".join(f"{packages[name].partition(':')[0]}.copyright"
                         for name in (f"debian/{RDKAFKA}", "libssl.so.3", "libcurl.so.4", "libz.so.1", "libzstd.so.1"))
    rows += [f"# Confluent's build of librdkafka is not from Debian. These files also apply to the code in it: {included}.",
             f"{RDKAFKA} confluent-kafka.copyright"]
    if (arrow := root / "share/doc/sluice-parquet/arrow").exists():
        arrow.rename(notices / "arrow")
        rows.append("# Apache Arrow's libraries are from the pyarrow wheel.")
        rows += [f"{file.name} arrow/LICENSE.txt" for name in ("arrow", "parquet") for file in root.glob(f"{LIBRARIES}/lib{name}.so.*")]
    (notices / "libraries.txt").write_text("\n".join(rows) + "\n")
    shutil.copytree("/usr/share/common-licenses", notices / "common-licenses", symlinks=True)


def add_time_zones(root: Path) -> None:
    """Copies the time zone database, which paths.c selects on a system that has none."""
    # localtime is the builder's own zone. The other two folders repeat the database.
    shutil.copytree("/usr/share/zoneinfo", root / "share/sluice/zoneinfo", symlinks=True,
                    ignore=shutil.ignore_patterns("localtime", "posix", "right"))
    shutil.copyfile("/usr/share/doc/tzdata/copyright", root / NOTICES / "tzdata.copyright")


def assemble(build: Path, components: list[str], stage: Path) -> Path:
    """Returns the installation's root, which is below `stage`."""
    for component in components:
        run("cmake", "--install", build, "--component", component, "--prefix", PREFIX, "--strip", DESTDIR=str(stage))
    root = Path(f"{stage}{PREFIX}").resolve()
    run(SOURCE / "scripts/build-parquet.sh", root)
    files = files_to_bundle(root)
    bundle(root, files)
    run(SOURCE / "packaging/sluice-librdkafka.sh", "install", root)
    for file in elf_files(root):
        lower_versions(file)
    add_licences(root, files)
    add_time_zones(root)
    return root
