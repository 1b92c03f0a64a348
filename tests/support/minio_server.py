# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-defs, no-check-untyped-defs, disable-error-code="import-not-found"
"""A throw-away MinIO on loopback, and boto3 clients for it."""
import os
import subprocess
from pathlib import Path

import boto3
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError

from tests.support.certificates import write_certificate
from tests.support.ports import reserve_port
from tests.support.waiting import wait_for

PROGRAM = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "sluice/minio-2025.01.20/bin/minio"
USER, SECRET = "sluice-test", "test/only+secret"  # also in test_bucket.hpp


def isolate_from_aws():
    """Keeps the developer's own AWS settings away from boto3 and the daemon."""
    for name in [name for name in os.environ if name.startswith("AWS_")]:
        del os.environ[name]
    os.environ.update(AWS_EC2_METADATA_DISABLED="true", AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.devnull)


class Minio:
    def __init__(self, root, tls=False):
        if not PROGRAM.exists():
            raise RuntimeError("MinIO is not installed; run tests/servers/s3/install.sh")
        self.root = Path(root)
        self.certificate = str(self.root / "certs/public.crt") if tls else None
        (self.root / "certs").mkdir()
        if tls:
            write_certificate(self.certificate, self.root / "certs/private.key", "test")
        self.port = reserve_port()
        self.endpoint = f"{'https' if tls else 'http'}://127.0.0.1:{self.port}"
        self.s3 = self.client("s3")
        self.process = None

    def client(self, service):
        return boto3.client(service, endpoint_url=self.endpoint, region_name="us-east-1", aws_access_key_id=USER, aws_secret_access_key=SECRET,
                            verify=self.certificate, config=Config(proxies={}, retries={"max_attempts": 0}, s3={"addressing_style": "path"}))

    def start(self):
        environment = {"HOME": str(self.root), "MINIO_ROOT_USER": USER, "MINIO_ROOT_PASSWORD": SECRET, "MINIO_UPDATE": "off",
                       "MINIO_CALLHOME_ENABLE": "off", "MINIO_BROWSER": "off", "MINIO_KMS_SECRET_KEY": f"test-key:{'A' * 43}="}
        with open(self.root / "log", "ab") as log:
            self.process = subprocess.Popen([PROGRAM, "server", "--quiet", "--address", f"127.0.0.1:{self.port}", "--certs-dir", self.root / "certs",
                                             self.root / "data"], env=environment, stdout=log, stderr=log)
        wait_for(self.is_ready, "ready MinIO", 90)

    def is_ready(self):
        if self.process.poll() is not None:
            raise RuntimeError((self.root / "log").read_text())
        try:
            return self.s3.list_buckets()
        except (BotoCoreError, ClientError):
            return False

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()
