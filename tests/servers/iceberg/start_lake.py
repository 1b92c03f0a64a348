# SPDX-License-Identifier: Apache-2.0
"""Starts MinIO and the catalog for the post, and prints the shell commands that complete its environment. The servers end with the post's sandbox."""
import os
import shlex
import subprocess
import tempfile
from pathlib import Path

from tests.servers.iceberg.servers import INSTALLED, Catalog
from tests.support.minio_server import SECRET, USER, Minio, isolate_from_aws
from tests.support.waiting import wait_for

if __name__ == "__main__":
    isolate_from_aws()
    directory = Path(tempfile.mkdtemp())
    minio = Minio(directory)
    minio.port, minio.endpoint = 9000, "http://127.0.0.1:9000"
    minio.s3 = minio.client("s3")
    minio.start()
    minio.s3.create_bucket(Bucket="lake")
    catalog = Catalog(directory, minio)
    catalog.port = 8181
    with (directory / "server.log").open("wb") as log:  # Server.start would end it with this process
        subprocess.Popen(list(map(str, catalog.command())), cwd=directory, stdout=log, stderr=log)
    wait_for(lambda: catalog.probe() is None, "the catalog", tolerate=(OSError,))
    catalog.provision()
    (Path.home() / "venv").symlink_to(INSTALLED / "python")
    packages = next(INSTALLED.glob("python/lib/*/site-packages"))
    for extension in packages.glob("duckdb_extension_*/extensions/*/*.duckdb_extension"):
        link = Path.home() / ".duckdb/extensions" / extension.parent.name / f"linux_{'amd64' if os.uname().machine == 'x86_64' else 'arm64'}" / extension.name
        link.parent.mkdir(parents=True, exist_ok=True)
        link.symlink_to(extension)
    print(f"export AWS_ACCESS_KEY_ID={USER} AWS_SECRET_ACCESS_KEY={SECRET} AWS_EC2_METADATA_DISABLED=true PATH=$PATH:{shlex.quote(str(packages / 'duckdb_cli'))}")
