# SPDX-License-Identifier: Apache-2.0
"""Checks the format of all C++ files and lints the files added since the first release. A file that only moved counts as old."""
import argparse
import os
import re
import subprocess
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import node_tools
import tidy

ROOT = Path(__file__).resolve().parents[2]
FIRST_RELEASE = "c36166b"
OLDEST_PYTHON = "3.11"  # Debian 12's, which runs the shipped code and the test kit
NEEDS_ARROW = "connectors/lib/parquet/arrow"  # clang-tidy cannot parse it without Arrow's headers, which are optional
NEEDS_PYICEBERG = "connectors/sinks/iceberg_sink"  # the check `iceberg` runs mypy on it


def git_paths(command: str, *arguments: str) -> set[Path]:
    output = subprocess.run(["git", command, "-z", *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout
    return {Path(name) for name in output.split("\0") if os.path.isfile(name)}


def git_lines(*arguments: str) -> list[str]:
    return subprocess.run(["git", *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout.splitlines()


def moved_files() -> set[Path]:
    """Follows the first release's files through each commit, because one diff loses track of a file that has also changed a lot."""
    names = set(git_lines("ls-tree", "-r", "--name-only", FIRST_RELEASE))
    renames = ["--name-status", "--find-renames", "-l0", "--diff-filter=R"]
    for line in git_lines("log", "--reverse", "--format=", *renames, f"{FIRST_RELEASE}..HEAD") + git_lines("diff", *renames, "HEAD"):
        _, before, after = line.split("\t")
        if before in names:
            names.remove(before)
            names.add(after)
    return {Path(name) for name in names}


def new_files() -> set[Path]:
    if subprocess.run(["git", "cat-file", "-e", FIRST_RELEASE], capture_output=True).returncode != 0:
        sys.exit(f"lint: commit {FIRST_RELEASE} is needed to tell new files from old ones; run `git fetch --unshallow`")
    added = git_paths("diff", "--name-only", "--find-renames", "-l0", "--diff-filter=A", FIRST_RELEASE)
    return (added - moved_files()) | git_paths("ls-files", "--others", "--exclude-standard")


def scripts_in(files: list[Path], suffix: str, interpreter: bytes) -> list[Path]:
    return [file for file in files if file.suffix == suffix or (not file.suffix and re.match(rb"#!.*\b" + interpreter, file.read_bytes()))]


def run(command: list[str], files: list[Path]) -> bool:
    print(f"lint: {command[0]} on {len(files)} files", flush=True)
    return not files or subprocess.run([*command, *files]).returncode == 0


def check_format(files: list[Path]) -> bool:
    sources = [file for file in files if file.suffix in (".cpp", ".hpp", ".h") and not file.is_relative_to("sdk/include/sluice/abi")]
    return run(["clang-format-19", "--dry-run", "--Werror"], sources)


def check_types(scripts: list[Path], *options: str) -> bool:
    # Older modules have no annotations: mypy follows imports into them without reporting, and allows calls to them.
    mypy = ["mypy", "--strict", "--allow-untyped-calls", "--follow-imports=silent", "--scripts-are-modules", f"--python-version={OLDEST_PYTHON}", *options]
    os.environ["MYPYPATH"] = "scripts/lib:sdk/python"
    return run(mypy, scripts)


def check_python(files: list[Path]) -> bool:
    scripts = scripts_in(files, ".py", rb"python")
    typed = [file for file in scripts if "tests" not in file.parts or file.parts[:2] in (("tests", "support"), ("tests", "bench"))]
    typed = [file for file in typed if not file.is_relative_to(NEEDS_PYICEBERG)]
    return all([run(["ruff", "check", "--quiet"], scripts), check_types(typed, "--cache-dir=build/lint/mypy")])


def check_iceberg(files: list[Path]) -> bool:
    """Type-checks the Iceberg sink against the libraries that its tests use."""
    python = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "sluice/iceberg/python/bin/python")
    if not python.exists():
        sys.exit(f"lint: {python} is missing; run tests/servers/iceberg/install.sh")
    modules = [file for file in files if file.suffix == ".py" and file.is_relative_to(NEEDS_PYICEBERG)]
    return check_types(modules, f"--python-executable={python}", "--config-file=tests/servers/iceberg/mypy.ini", "--cache-dir=build/lint/mypy-iceberg")


def check_shell(files: list[Path]) -> bool:
    return run(["shellcheck", "--external-sources"], scripts_in(files, ".sh", rb"(ba)?sh\b"))


def check_javascript(files: list[Path]) -> bool:
    if not any(file.suffix in (".js", ".ts") for file in files):
        return True
    modules = node_tools.install(Path(os.environ["SLUICE_LINT_CACHE"]))
    os.environ["NODE_PATH"] = str(modules)
    os.environ["PATH"] = f"{modules}/.bin:{os.environ['PATH']}"
    eslint = ["eslint", "--config", "scripts/lint-js/eslint.config.js", "--max-warnings=0"]
    return all([run(eslint, [file for file in files if file.suffix == ".js"]), run(["tsc", "--project"], [Path("runtime/api/console/jsconfig.json")])])


def check_headers(files: list[Path]) -> bool:
    """Compiles each library header on its own, because unity builds hide a missing include."""
    command = ["clang++-19", "-std=c++23", "-fsyntax-only", "-DFMT_SHARED", "-I.", "-Isdk/include", "-Isdk/testing/include", "-xc++-header"]
    headers = [file for file in files if file.suffix == ".hpp" and file.parts[0] in ("core", "codec", "runtime", "sdk")]
    print(f"lint: compiling {len(headers)} headers on their own", flush=True)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        return not any(list(pool.map(lambda header: subprocess.run([*command, header]).returncode, headers)))


def check_cpp(files: list[Path]) -> bool:
    files = [file for file in files if not file.is_relative_to(NEEDS_ARROW)]
    return tidy.check(ROOT, [ROOT / file for file in files if file.suffix in (".cpp", ".hpp")], Path(os.environ["SLUICE_LINT_CACHE"]) / "tidy")


CHECKS: dict[str, Callable[[list[Path]], bool]] = {
    "format": check_format, "python": check_python, "shell": check_shell, "javascript": check_javascript, "tidy": check_cpp, "headers": check_headers,
    "iceberg": check_iceberg,
}


def main() -> int:
    parser = argparse.ArgumentParser(prog="scripts/lint.sh", description=__doc__)
    parser.add_argument("paths", nargs="*", type=Path, metavar="PATH", help="limit the run to these files and folders")
    parser.add_argument("--only", action="append", choices=CHECKS, help="run this check; repeatable (default: all but headers and iceberg)")
    parser.add_argument("--format-only", action="append_const", const="format", dest="only", help="same as --only format")
    arguments = parser.parse_args()
    paths = [path.resolve() for path in arguments.paths]
    for path in paths:
        if not path.exists() or not path.is_relative_to(ROOT):
            parser.error(f"{path} is not a file or folder of this repository")
    os.chdir(ROOT)
    selected = git_paths("ls-files", "--cached", "--others", "--exclude-standard", "--", *map(str, paths))
    failed = [name for name in arguments.only or ("format", "python", "shell", "javascript", "tidy")
              if not CHECKS[name](sorted(selected if name == "format" else selected & new_files()))]
    print(f"lint: FAILED: {', '.join(failed)}" if failed else "lint: passed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
