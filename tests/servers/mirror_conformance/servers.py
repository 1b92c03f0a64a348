# SPDX-License-Identifier: Apache-2.0
"""The destination servers, which start on first use and last for the run."""
import atexit
import functools
import shutil
import tempfile
from pathlib import Path


@functools.cache
def shared(server_class):
    directory = Path(tempfile.mkdtemp(prefix="sluice-destination-"))
    atexit.register(shutil.rmtree, directory)
    server = server_class(directory)
    server.prepare()
    atexit.register(server.stop)
    server.start()
    server.provision()
    return server
