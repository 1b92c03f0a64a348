# SPDX-License-Identifier: Apache-2.0
"""Apache Iceberg's REST catalog on MinIO, and a proxy that disturbs commits."""
import atexit
import contextlib
import functools
import http.client
import http.server
import json
import os
import shutil
import socket
import socketserver
import tempfile
import threading
import urllib.parse
from pathlib import Path

from tests.support.minio_server import SECRET, USER, Minio, isolate_from_aws
from tests.support.server import Server
from tests.support.toolchains import JAVA

INSTALLED = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "sluice/iceberg"
PYTHON = INSTALLED / "python/bin/python"


def send(port, method, path, body=None):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=120)
    try:
        connection.request(method, path, body, {"Content-Type": "application/json"})
        response = connection.getresponse()
        return response.status, response.read()
    finally:
        connection.close()


class Catalog(Server):
    def __init__(self, directory, minio):
        if not PYTHON.exists():
            raise RuntimeError("Iceberg is not installed; run tests/servers/iceberg/install.sh")
        super().__init__(directory)
        self.minio = minio

    def command(self):
        return [JAVA, "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx1g", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-Daws.region=us-east-1",
                f"-Daws.accessKeyId={USER}", f"-Daws.secretAccessKey={SECRET}", "-cp", f"{INSTALLED}/classes:{INSTALLED}/jars/*", "Catalog", self.port,
                self.minio.endpoint]

    def request(self, method, path, body=None):
        status, text = send(self.port, method, path, body and json.dumps(body))
        if status >= 300:
            raise LookupError(f"{method} {path}: {status} {text[:1500]}")
        return text.decode()

    def provision(self):
        """On a busy machine, loading the classes for the first table can take longer than a client waits."""
        self.request("POST", "/v1/namespaces", {"namespace": ["warm_up"]})
        self.request("POST", "/v1/namespaces/warm_up/tables", {"name": "first", "schema": {"type": "struct", "fields": []}})

    def settings(self, namespace):
        """The [plugin_config] of a sink."""
        return {"url": f"http://127.0.0.1:{self.port}", "namespace": namespace, "s3.endpoint": self.minio.endpoint, "s3.region": "us-east-1",
                "s3.access_key_id": USER, "s3.secret_access_key": SECRET}


@functools.cache
def shared_catalog():
    isolate_from_aws()
    directory = Path(tempfile.mkdtemp(prefix="sluice-iceberg-"))
    atexit.register(shutil.rmtree, directory)
    minio = Minio(directory)
    catalog = Catalog(directory, minio)
    atexit.register(minio.kill)
    atexit.register(catalog.stop)
    minio.start()
    minio.s3.create_bucket(Bucket="lake")
    catalog.start()
    catalog.provision()
    return catalog


class LakeTable:
    """A table, as Iceberg's Java library sees it. Its methods raise LookupError while it does not exist."""

    def __init__(self, namespace, name):
        self.catalog, self.namespace, self.name = shared_catalog(), namespace, name
        self.path = f"/v1/namespaces/{namespace}/tables/{urllib.parse.quote(name)}"

    def engine(self, operation, argument=""):
        """Returns the JSON text of an operation of Engine.java."""
        query = urllib.parse.urlencode({"namespace": self.namespace, "table": self.name, "argument": argument})
        return self.catalog.request("POST", f"/engine/{operation}?{query}")

    def rows(self):
        return json.loads(self.engine("read"))

    def values(self, column):
        return sorted(row[column] for row in self.rows())

    def metadata(self):
        return json.loads(self.catalog.request("GET", self.path))["metadata"]

    def snapshot(self):
        metadata = self.metadata()
        return {snapshot["snapshot-id"]: snapshot for snapshot in metadata["snapshots"]}[metadata["current-snapshot-id"]]

    def columns(self):
        metadata = self.metadata()
        schema = next(schema for schema in metadata["schemas"] if schema["schema-id"] == metadata["current-schema-id"])
        return {field["name"]: field["type"] for field in schema["fields"]}

    def create(self, fields):
        self.catalog.request("POST", "/v1/namespaces", {"namespace": [self.namespace]})
        self.catalog.request("POST", f"/v1/namespaces/{self.namespace}/tables", {"name": self.name, "schema": {"type": "struct", "fields": fields}})

    def drop(self):
        self.catalog.request("DELETE", self.path)

    def forget_metadata(self):
        """Deletes the earlier metadata files, which list the expired snapshots."""
        for entry in self.metadata()["metadata-log"]:
            self.catalog.minio.s3.delete_object(Bucket="lake", Key=entry["metadata-file"].removeprefix("s3://lake/"))

    def data_objects(self):
        listed = self.catalog.minio.s3.list_objects_v2(Bucket="lake", Prefix=f"{self.namespace}/{self.name}/data/")["Contents"]
        return sum(entry["Key"].endswith(".parquet") for entry in listed)


class SlowLink(socketserver.ThreadingTCPServer):
    """Passes connections to a server while `flowing` is set."""

    daemon_threads = True

    def __init__(self, url):
        super().__init__(("127.0.0.1", 0), None)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        self.url, self.target = f"http://127.0.0.1:{self.server_address[1]}", ("127.0.0.1", urllib.parse.urlsplit(url).port)
        self.flowing, self.fast = threading.Event(), threading.Event()
        self.flowing.set()
        self.fast.set()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def crawl_for(self, seconds):
        """Passes 10 kB a second."""
        self.fast.clear()
        threading.Timer(seconds, self.fast.set).start()

    def finish_request(self, client, _):
        with socket.create_connection(self.target) as server:
            threading.Thread(target=self.pump, args=(server, client), daemon=True).start()
            self.pump(client, server)

    def pump(self, source, sink):
        with contextlib.suppress(OSError):
            while self.flowing.wait() and (data := source.recv(1000)):
                self.fast.wait(0.1)
                sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)

    def __exit__(self, *_):
        self.flowing.set()
        self.shutdown()
        self.server_close()


class CommitProxy(http.server.ThreadingHTTPServer):
    """Passes requests to the catalog. Each commit with new rows takes the next entry of `faults`.

    A fault gets the function that forwards the request, and returns the response. None closes the connection instead.
    """

    def __init__(self, tls=None, token=None):
        """`tls` is an SSLContext."""
        super().__init__(("127.0.0.1", 0), _ProxyHandler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        self.token = token
        self.guard = lambda request, body: None  # may return the response to any request
        self.faults = []
        self.properties = {}  # added to the catalog's configuration, and to that of each table
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class _ProxyHandler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        forward = functools.partial(send, shared_catalog().port, self.command, self.path, body or None)
        if self.server.token and self.headers["Authorization"] != f"Bearer {self.server.token}":
            response = 401, b"{}"
        elif not (response := self.server.guard(self, body)):
            response = self.server.faults.pop(0)(forward) if b'"added-records"' in body and self.server.faults else forward()
        if self.server.properties and response[0] == 200 and response[1]:
            document = json.loads(response[1])
            document.setdefault("overrides" if "/config" in self.path else "config", {}).update(self.server.properties)
            response = 200, json.dumps(document).encode()
        if response:
            self.send_response(response[0])
            self.send_header("Content-Length", str(len(response[1])))
            self.end_headers()
            self.wfile.write(response[1])

    do_POST = do_HEAD = do_GET

    def log_message(self, *_):
        pass
