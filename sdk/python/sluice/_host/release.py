# SPDX-License-Identifier: Apache-2.0
"""Fills a release directory for `sluice plugin install` with a project's files and a virtual environment."""
import importlib.util
import json
import os
import re
import shutil
import stat
import subprocess
import sys
import venv
from pathlib import Path
from typing import Any

from .. import __version__
from .project import BadProject, Project

_SDK_REQUIREMENT = re.compile(r"\s*sluice([-_.]+sdk)?(?![\w.-])\s*(?P<extras>\[.*?\])?", re.IGNORECASE)
_OMITTED_FILES_SHOWN = 5


def _requirements(project: Project, files: list[Path]) -> list[str]:
    """The daemon supplies the SDK, so only its extras are installed."""
    wanted = []
    for dependency in project.dependencies:
        if not (sdk := _SDK_REQUIREMENT.match(dependency)):
            wanted.append(dependency)
        elif sdk["extras"]:
            wanted.append("sluice-sdk" + sdk["extras"])
    if any(re.search(rb"\bHttpApi\(", file.read_bytes()) for file in files if file.suffix == ".py"):
        wanted.append("sluice-sdk[http]")
    return wanted


def _install_packages(environment: Path, requirements: list[str], sdk_metadata: str) -> None:
    python = str(environment / "bin/python")
    # pip would count the packages on PYTHONPATH as installed.
    variables = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    if importlib.util.find_spec("pip"):
        pip = [sys.executable, "-P", "-m", "pip", "--python", python]
    elif subprocess.run([python, "-I", "-m", "ensurepip"], check=False).returncode == 0:
        pip = [python, "-P", "-m", "pip"]
    else:
        raise BadProject(f"the project has dependencies, but {sys.executable} has neither pip nor ensurepip; on Debian, install python3-venv")
    # On PyPI, `sluice` is an unrelated project. Not even a dependency's own requirement may fetch it, or a package named like the SDK.
    record = next(environment.glob("lib/*/site-packages")) / f"sluice_sdk-{__version__}.dist-info"
    record.mkdir()
    (record / "METADATA").write_text(sdk_metadata)
    constraints = environment / "constraints.txt"
    constraints.write_text(f"sluice<0\nsluice-sdk=={__version__}\n")
    options = ["--no-input", "--disable-pip-version-check", "--constraint", str(constraints)]
    if subprocess.run([*pip, "install", *options, "--", *requirements], env=variables, check=False).returncode != 0:
        sys.exit(1)  # The caller shows pip's output.


def _is_public(path: Path) -> bool:
    return all(parent.stat().st_mode & stat.S_IXOTH for parent in path.resolve().parents)


def _build(project: Project, target: Path, sdk_metadata: str) -> dict[str, Any]:
    files, omitted = project.files()
    usual_mode = (project.directory / "pyproject.toml").stat().st_mode
    for file in files:
        copy = target / file.relative_to(project.directory)
        copy.parent.mkdir(parents=True, exist_ok=True)
        mode = file.stat().st_mode
        is_private = usual_mode & ~mode & (stat.S_IRGRP | stat.S_IROTH)  # on purpose, and not by the author's umask
        copy.touch(0o600)
        shutil.copyfile(file, copy)
        copy.chmod((0o755 if mode & stat.S_IXUSR else 0o644) & (0o700 if is_private else 0o777))
    environment = target / ".venv"
    venv.create(environment, symlinks=True)
    for script in environment.glob("bin/[Aa]ctivate*"):
        script.chmod(0o644)  # venv copies the mode of the interpreter's files, which conda-forge makes group-writable
    if requirements := _requirements(project, files):
        _install_packages(environment, requirements, sdk_metadata)
    warnings = []
    if omitted:
        names = ", ".join(str(file.relative_to(project.directory)) for file in omitted[:_OMITTED_FILES_SHOWN])
        more = f" and {len(omitted) - _OMITTED_FILES_SHOWN} more" if len(omitted) > _OMITTED_FILES_SHOWN else ""
        warnings.append(f"not installed: {names}{more}; list the files that the plugin reads in [tool.sluice] include in pyproject.toml")
    if _is_public(target) and not _is_public(environment / "bin/python"):
        warnings.append(f"a daemon of another user cannot run {sys.executable}, because its directory is private; "
                        "if the daemon runs as another user, set [plugins] python and install again")
    return {"plugins": [{"file": file.name} for file in project.plugins()], "version": project.version, "warnings": [{"text": each} for each in warnings]}


def main(arguments: list[str], sdk_metadata: str) -> None:
    """The arguments are the project, the empty release directory, and a file for the result."""
    project, target, report_file = map(Path, arguments)
    try:
        report = _build(Project(project), target, sdk_metadata)
    except BadProject as error:
        report = {"error": str(error)}
    except (OSError, ValueError) as error:
        report = {"error": f"cannot install {project}: {error}"}
    report_file.write_bytes(json.dumps(report, ensure_ascii=False, default=str).encode(errors="replace"))
