# SPDX-License-Identifier: Apache-2.0
"""What a build installs, for tests that use nothing else."""
import glob
import os
import re
import shutil
import subprocess
import tempfile


def _cache_entry(build, name):
    with open(os.path.join(build, "CMakeCache.txt"), encoding="utf-8") as file:
        text = file.read()
    found = re.search(rf"^{name}:\w+=(.*)$", text, re.MULTILINE)
    return found.group(1) if found else ""


def _packages(build):
    """Those that cpack has made of what is built now."""
    built = os.path.getmtime(os.path.join(build, "bin/sluice"))
    return [package for package in glob.glob(os.path.join(build, "packages/*.deb")) if os.path.getmtime(package) >= built]


def install(build, prefix):
    """Installs to the prefix: the contents of the packages if there are some, else what `cmake --install` does. Answers the one compiler that its
    SDK goes with, None if any does: a library with sanitizers needs the compiler that made it."""
    packages = _packages(build)
    if not packages:
        subprocess.run(["cmake", "--install", build, "--prefix", prefix], check=True, stdout=subprocess.DEVNULL)
    with tempfile.TemporaryDirectory(prefix="sluice-packages-") as root:
        for package in packages:
            subprocess.run(["dpkg-deb", "--extract", package, root], check=True)
        if packages:
            shutil.copytree(os.path.join(root, "usr"), prefix, symlinks=True, dirs_exist_ok=True)
            print(f"installed from {', '.join(os.path.basename(package) for package in sorted(packages))}", flush=True)
    return _cache_entry(build, "CMAKE_CXX_COMPILER") if _cache_entry(build, "SLUICE_SANITIZE") else None
