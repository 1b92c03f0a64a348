# SPDX-License-Identifier: Apache-2.0
"""Installs the JavaScript linters that scripts/lint-js pins, outside the checkout."""
import fcntl
import hashlib
import os
import shutil
import subprocess
import sys
from pathlib import Path

MANIFESTS = Path(__file__).resolve().parents[1] / "lint-js"


def require_node() -> None:
    """Puts a recent enough Node.js on PATH, or exits after toolchains.sh has printed the reason."""
    script = 'source "$0" && require_toolchain node && printf %s "$PATH"'
    done = subprocess.run(["bash", "-c", script, Path(__file__).with_name("toolchains.sh")], stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode:
        sys.exit("lint: cannot check JavaScript without Node.js")
    os.environ["PATH"] = done.stdout


def install(cache: Path) -> Path:
    """Returns their node_modules directory."""
    require_node()
    target = cache / f"node-{hashlib.sha256((MANIFESTS / 'package-lock.json').read_bytes()).hexdigest()[:12]}"
    target.mkdir(parents=True, exist_ok=True)
    with (target / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (target / "installed").exists():
            for name in ("package.json", "package-lock.json"):
                shutil.copy(MANIFESTS / name, target)
            subprocess.run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier"], cwd=target, check=True)
            (target / "installed").touch()
    return target / "node_modules"
