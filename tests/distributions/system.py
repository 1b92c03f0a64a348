# SPDX-License-Identifier: Apache-2.0
"""A disposable, minimal Debian system: an overlay on a cached debootstrap. The caller must be in a private mount namespace."""
import fcntl
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "sluice/distributions"
ENVIRONMENT = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LANG": "C.UTF-8", "DEBIAN_FRONTEND": "noninteractive"}
ENVIRONMENT |= {name: os.environ[name] for name in ("http_proxy", "https_proxy", "no_proxy") if name in os.environ}


def output_of(*command: str | Path) -> str:
    return subprocess.check_output(command, text=True).strip()


def package_source(label: str, variable: str) -> str:
    """The address in the variable, else that of this machine's apt source with the label. Empty if there is none."""
    configured = output_of("apt-get", "indextargets", "--format", "$(REPO_URI)", f"Label: {label}")
    return os.environ.get(variable) or configured.partition("\n")[0]


def main_source() -> str:
    if source := package_source("Debian", "SLUICE_DEBIAN_MIRROR"):
        return source
    raise SystemExit("distributions: apt lists no Debian source; run apt-get update, or set SLUICE_DEBIAN_MIRROR")


def base_system(suite: str) -> Path:
    CACHE.mkdir(parents=True, exist_ok=True)
    base, partial = CACHE / suite, CACHE / f"{suite}.partial"
    with (CACHE / f"{suite}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not base.exists():
            print(f"distributions: bootstrapping {suite} into {base}", flush=True)
            shutil.rmtree(partial, ignore_errors=True)
            subprocess.run(["unshare", "--mount", "debootstrap", "--variant=minbase", suite, partial, main_source()], check=True)
            partial.rename(base)
    return base


class System:
    def __init__(self, suite: str) -> None:
        base = base_system(suite)
        self.environment = dict(ENVIRONMENT)
        self.downloads = CACHE / f"{suite}-packages"
        self.scratch = Path(tempfile.mkdtemp(prefix="run-", dir=CACHE))
        self.root = self.scratch / "root"
        for folder in ("upper", "work", "root"):
            (self.scratch / folder).mkdir()
        output_of("mount", "-t", "overlay", "-o", f"lowerdir={base},upperdir={self.scratch}/upper,workdir={self.scratch}/work", "overlay", self.root)
        output_of("mount", "-t", "proc", "proc", self.root / "proc")
        for folder, options in (("dev/shm", "tmpfs"), ("dev/pts", "devpts")):
            (self.root / folder).mkdir(exist_ok=True)
            output_of("mount", "-t", options, options, self.root / folder)
        for name in ("etc/resolv.conf", "etc/hosts"):
            shutil.copyfile(Path("/") / name, self.root / name)
        self.configure_apt(suite)

    def configure_apt(self, suite: str) -> None:
        sources = [f"{main_source()} {suite}"]
        if security := package_source("Debian-Security", "SLUICE_DEBIAN_SECURITY_MIRROR"):
            sources.append(f"{security} {suite}-security")
        self.write("/etc/apt/sources.list", "".join(f"deb {source} main\n" for source in sources))
        self.write("/etc/dpkg/dpkg.cfg.d/no-fsync", "force-unsafe-io\n")
        self.write("/usr/sbin/policy-rc.d", "#!/bin/sh\nexit 101\n").chmod(0o755)  # packages start no services
        # Each system gets its own links to the downloads, because apt locks that folder.
        self.downloads.mkdir(exist_ok=True)
        (self.scratch / "archives/partial").mkdir(parents=True)
        for package in self.downloads.glob("*.deb"):
            os.link(package, self.scratch / "archives" / package.name)
        self.share(self.scratch / "archives", "/var/cache/apt/archives")

    def close(self) -> None:
        for package in self.scratch.glob("archives/*.deb"):
            package.replace(self.downloads / package.name)
        output_of("umount", "--lazy", self.root)
        shutil.rmtree(self.scratch)

    def path(self, inside: str) -> Path:
        return self.root / inside.lstrip("/")

    def write(self, inside: str, text: str) -> Path:
        path = self.path(inside)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def share(self, folder: Path, inside: str, mode: str = "rw") -> None:
        self.path(inside).mkdir(parents=True, exist_ok=True)
        output_of("mount", "--bind", "-o", mode, folder, self.path(inside))

    def share_compiler_cache(self) -> None:
        folder = Path(output_of("ccache", "--get-config", "cache_dir"))
        folder.mkdir(parents=True, exist_ok=True)
        self.share(folder, "/ccache")
        self.environment |= {"CCACHE_DIR": "/ccache", "CCACHE_MAXSIZE": output_of("ccache", "--get-config", "max_size")}

    def share_python(self) -> str:
        """Adds this interpreter, because Debian's is too old for the wheel. Returns its path."""
        prefix = Path(sys.base_prefix)
        self.share(prefix, str(prefix), "ro")
        for parent in prefix.parents:
            self.path(str(parent)).chmod(0o755)
        return f"{prefix}/bin/python3"

    def offer_wheels(self, *requirements: str, python: str = "/usr/bin/python3") -> None:
        """Downloads these from PyPI for that interpreter's pip. The system itself is set up for apt alone."""
        output_of(python, "-m", "pip", "download", "--quiet", "--dest", self.path("/wheels"), *requirements)
        self.environment |= {"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": "/wheels"}

    def install(self, *packages: str) -> None:
        self.run(f"apt-get update -qq; apt-get install -y -qq --no-install-recommends {' '.join(packages)}")

    def start(self, script: str, user: str = "root", output: int | None = None) -> subprocess.Popen[str]:
        home = {"HOME": "/root" if user == "root" else "/nonexistent"}
        return subprocess.Popen(["chroot", f"--userspec={user}", self.root, "bash", "-eo", "pipefail", "-c", script], text=True,
                                env=self.environment | home, stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT)

    def show(self, script: str) -> None:
        """Runs a long script as root, with its output on ours."""
        print(f"\n$ {script}", flush=True)
        if status := self.start(script).wait():
            raise AssertionError(f"exit status {status}: {script}")

    def run(self, script: str, user: str = "root", seconds: int = 1200) -> str:
        process = self.start(script, user, subprocess.PIPE)
        output = process.communicate(timeout=seconds)[0]
        if process.returncode != 0:
            raise AssertionError(f"exit status {process.returncode}: {script}\n{output[-6000:]}")
        return output
