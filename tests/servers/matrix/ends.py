# SPDX-License-Identifier: Apache-2.0
"""What the matrix knows about the two ends of a job."""
import importlib
import os
from pathlib import Path

from tests.servers.mirror_conformance.servers import shared
from tests.support.catalogue import CACHE, run
from tests.support.connector_files import job_section

TABLE = "data"
PARQUET_LIBRARIES = Path(__file__).resolve().parents[3] / "build/parquet/prefix/lib/sluice/lib"


class End:
    plugin: str  # without _source or _sink

    def __init__(self, daemon, cleanup):
        self.daemon, self.cleanup, self.name = daemon, cleanup, "m" + os.urandom(6).hex()

    def addresses(self):
        """The settings that say where the data is, and how to log in."""
        return {}

    def section(self, table):
        return job_section(table, self.plugin + ("_source" if table == "source" else "_sink"), **self.addresses())

    def reroute(self, proxy, settings):
        """Puts the proxy between the connector and its peer, and returns the connector's settings."""
        return proxy.reroute(settings)

    def directory(self, name):
        (self.daemon.root / name).mkdir()
        return self.daemon.root / name


class Origin(End):
    finishes = True  # under `run --until-drained`; otherwise the test sends rows to a running daemon
    routes = False  # writes a topic for each table
    can_edit = False  # has `edit`
    is_typed = True  # `id` arrives as a number
    init_options = ()

    def add(self, rows):
        raise NotImplementedError

    def edit(self, updated, deleted):
        """Returns the rows whose deletion the source cannot see, if any."""
        raise NotImplementedError

    def row(self, stored):
        """The row that the origin was given, from the one that a destination has."""
        return stored


class Destination(End):
    has_columns = False

    def rows(self):
        raise NotImplementedError


def catalogue_case(system, kind, name, server_class=None):
    """The Source or Sink case of tests/servers/SYSTEM/adapter.py, as a client of its server."""
    adapter = importlib.import_module(f"tests.servers.{system}.adapter")
    case = getattr(adapter, kind)()
    case.server, case.name = shared(server_class or adapter.Server), name
    return case


def with_arrow(script, *arguments, stdin=""):
    """Runs Python with DuckDB and pyarrow."""
    return run(CACHE / "parquet-tools/bin/python", "-c", script, *arguments, stdin=stdin)


class KafkaServer:
    """Gives a broker the interface that `shared` needs."""

    options = {}  # of the Broker; set them before its first use

    def __init__(self, directory):
        self.broker = importlib.import_module("tests.support.kafka_broker").Broker(directory, **self.options)
        self.stop = self.broker.kill
        self.prepare = self.start = self.provision = lambda: None


class S3Server:
    def __init__(self, directory):
        self.module = importlib.import_module("tests.support.minio_server")
        self.minio = self.module.Minio(directory)
        self.prepare, self.start, self.stop, self.provision = self.module.isolate_from_aws, self.minio.start, self.minio.kill, lambda: None

    def new_bucket(self, name):
        self.minio.s3.create_bucket(Bucket=name)
        return {"url": self.minio.endpoint, "bucket": name, "aws": {"access_key_id": self.module.USER, "secret_access_key": self.module.SECRET}}
