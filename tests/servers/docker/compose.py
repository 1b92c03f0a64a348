# SPDX-License-Identifier: Apache-2.0
"""Docker and Compose for a post. The engine needs root, so it runs outside the post's sandbox."""
import contextlib
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

from tests.servers.docker.server import IMAGE, ROOT, Docker
from tests.support.catalogue import CACHE


@contextlib.contextmanager
def engine() -> Iterator[list[str]]:
    """Yields the variables that point a post's clients at a new engine with the image `busybox`."""
    subprocess.run([Path(__file__).with_name("install.sh")], check=True, stdout=subprocess.DEVNULL)
    with tempfile.TemporaryDirectory(prefix="sluice-docker-", dir="/var/tmp") as directory, contextlib.ExitStack() as stack:  # a post cannot see /tmp
        docker, client = Docker(Path(directory)), Path(directory, "post")
        (client / "cli-plugins").mkdir(parents=True)
        shutil.copy(ROOT / "usr/bin/docker", client)
        shutil.copy(CACHE / "compose/bin/docker-compose", client / "cli-plugins")
        docker.prepare()
        stack.callback(docker.stop)
        docker.start()
        docker.provision()
        docker.cli("tag", IMAGE, "busybox")
        yield [f"DOCKER_HOST={docker.host}", f"DOCKER_CONFIG={client}"]
