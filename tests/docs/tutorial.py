# SPDX-License-Identifier: Apache-2.0
"""Checks a post of docs/tutorials/ against an installation of a build."""
import contextlib
import functools
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from sdk.blog import check_post
from tests.servers.docker import compose
from tests.support import installation, kafka_broker, python_wheels

TESTS = Path(__file__).resolve().parents[1]


def take_screenshot(folder: Path, pid: int, comment: str) -> None:
    """`comment` is `FILE URL_PATH HEIGHT`. The browser joins the network of the post's process `pid`."""
    file, url_path, height = comment.split()
    user = [] if os.geteuid() == 0 else ["--user", "--preserve-credentials"]
    subprocess.run(["nsenter", "--target", str(pid), "--net", *user, "/usr/bin/python3", "-m", "tests.docs.screenshot",
                    "http://127.0.0.1:8090" + url_path, height, folder / file], check=True)


def module_command(module: str, prefix: str) -> str:
    """Returns the command with which a post runs a module of `tests`. The post cannot see /home and /tmp, so it gets a copy of the modules."""
    cache = kafka_broker.JARS.parents[1]
    if any(cache.resolve().is_relative_to(hidden) for hidden in ("/home", "/opt", "/tmp")):
        raise check_post.Failed(f"the post cannot see the servers in {cache}; install them with XDG_CACHE_HOME outside /home, /opt and /tmp")
    package = Path(prefix, "share/sluice/checks/tests")
    for folder in "docs", "servers", "support":
        shutil.copytree(TESTS / folder, package / folder, dirs_exist_ok=True)
    shutil.copy(TESTS / "__init__.py", package)
    return f"env PYTHONPATH=/opt/sluice/share/sluice/checks XDG_CACHE_HOME={cache} /usr/bin/python3 -m tests.{module}"


def kafka_variables(post: Path, prefix: str) -> list[str]:
    """Installs Apache Kafka if the post starts it with a hidden `$START_KAFKA`."""
    if "$START_KAFKA" not in post.read_text():
        return []
    command = module_command("docs.start_kafka", prefix)
    subprocess.run([TESTS / "servers/kafka/install.sh"], check=True, stdout=subprocess.DEVNULL)
    return [f"START_KAFKA={command}"]


def pip_variables(post: Path, prefix: str) -> list[str]:
    """Downloads pytest if the post installs it, because the post has no network."""
    if "share/sluice/python pytest" not in post.read_text():
        return []
    subprocess.run([TESTS / "servers/python/install.sh"], check=True, stdout=subprocess.DEVNULL)
    # The post cannot see a cache under /home or /tmp.
    shutil.copytree(python_wheels.WHEELS, Path(prefix, "share/sluice/wheels"))
    return [f"{name}={value}" for name, value in (python_wheels.PIP_VARIABLES | {"PIP_FIND_LINKS": "/opt/sluice/share/sluice/wheels"}).items()]


def server_variables(post: Path, prefix: str) -> list[str]:
    """A post that has a hidden command such as `$START_LAKE` needs the installations of that server's suite."""
    modules = {"START_LAKE": "iceberg.start_lake", "START_DEBEZIUM": "connect.start_debezium", "START_RABBITMQ": "rabbitmq.start_broker",
               "FIND_MEILISEARCH": "meilisearch.find_program"}
    return [f"{name}={module_command(f'servers.{module}', prefix)}" for name, module in modules.items() if f"${name}" in post.read_text()]


def play(path: str, build: str, screenshots: bool) -> tuple[int, int]:
    """Returns the number of commands run and of blocks marked `not run`. Raises check_post.Failed."""
    with tempfile.TemporaryDirectory(prefix="sluice-tutorial-") as prefix, contextlib.ExitStack() as servers:
        compiler = installation.install(build, prefix)
        camera = functools.partial(take_screenshot, Path(path).parent) if screenshots else None
        variables = [f"CXX={compiler}"] if compiler else []
        for variables_of in kafka_variables, pip_variables, server_variables:
            variables += variables_of(Path(path), prefix)
        if "$DOCKER_CONFIG" in Path(path).read_text():
            variables += servers.enter_context(compose.engine())
        return check_post.check(Path(path), check_post.Options(Path(prefix), variables=variables, camera=camera))
