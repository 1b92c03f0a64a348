# SPDX-License-Identifier: Apache-2.0
"""elasticsearch_sink against OpenSearch. The minimal distribution has no security plugin, so nginx adds TLS and authentication."""
import json
import os
import shutil
import sys

from tests.support import catalogue, server
from tests.support.catalogue import WRONG_PASSWORD, ndjson, run, timed
from tests.support.catalogue_http import Nginx, installed, login, request
from tests.support.ports import reserve_port


class Server(server.Server):
    def prepare(self):
        self.url = f"http://127.0.0.1:{self.port}"
        for name in ("config", "nginx", "tmp"):
            (self.directory / name).mkdir()
        (self.directory / "config/log4j2.properties").write_text(
            "appender.out.type = Console\nappender.out.name = out\nrootLogger.level = warn\nrootLogger.appenderRef.out.ref = out\n")
        (self.directory / "config/opensearch.yml").write_text(json.dumps({
            "network.host": "127.0.0.1", "http.port": self.port, "transport.port": reserve_port(), "discovery.type": "single-node",
            "path.data": str(self.directory / "data"), "path.logs": str(self.directory / "logs"), "http.max_content_length": "6mb",
            "cluster.routing.allocation.disk.threshold_enabled": False, "bootstrap.system_call_filter": False,
            "indices.breaker.total.use_real_memory": False}))
        self.proxy = Nginx(self.directory / "nginx")
        self.proxy.tls = self.tls
        self.proxy.locations = f"location / {{ proxy_pass {self.url}; }}"
        self.proxy.prepare()
        shutil.copytree(installed("opensearch-2.19.1", "opensearch"), self.directory / "home")
        self.as_user = []
        if os.geteuid() == 0:  # OpenSearch does not run as root
            run("chown", "-R", "nobody", self.directory)
            self.as_user = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "--pdeathsig=KILL"]

    def command(self):
        home = self.directory / "home"
        quick_start = ["-XX:TieredStopAtLevel=1"] if sys.argv[0].endswith("_test.py") else []
        return [*self.as_user, "java", "-Xms512m", "-Xmx512m", "-XX:+UseSerialGC", "-Xverify:none", *quick_start, "-Djava.security.manager=allow",
                "-Dlog4j2.disable.jmx=true", f"-Djava.io.tmpdir={self.directory}/tmp", f"-Dopensearch.path.home={home}",
                f"-Dopensearch.path.conf={self.directory}/config", "-Dopensearch.distribution.type=zip", "-cp", f"{home}/lib/*",
                "org.opensearch.bootstrap.OpenSearch"]

    def probe(self):
        request("GET", f"{self.url}/_cluster/health?wait_for_status=yellow")

    def start(self):
        super().start()
        self.proxy.start()

    def stop(self, how=None):
        super().stop(how)
        self.proxy.stop(how)


class Sink(catalogue.SinkCase):
    plugin, bulk_client, bench_rows = "elasticsearch_sink", "`curl` to `_bulk`, 5,000 documents each", 200_000
    duplicates = False
    poison = {"payload": '{"id": "not a number"}'}

    def create(self):
        index = {"settings": {"max_result_window": 10_000_000}, "mappings": {"properties": {"id": {"type": "long"}, "text": {"type": "text"}}}}
        request("PUT", f"{self.server.url}/{self.name}", json.dumps(index))
        return {"url": self.server.url, "index": self.name}

    def read(self):
        request("POST", f"{self.server.url}/{self.name}/_refresh")
        found = request("GET", f"{self.server.url}/{self.name}/_search?size=10000000&filter_path=hits.total,hits.hits._source")
        return [hit["_source"] for hit in json.loads(found)["hits"].get("hits", [])]

    def wrong_credentials(self, settings):
        return settings | login(f"http://127.0.0.1:{self.server.proxy.port}") | {"password": WRONG_PASSWORD}

    def with_tls(self, settings, ca):
        return settings | self.server.proxy.tls_settings(ca)

    def bulk(self, rows):
        arguments = []
        for first in range(0, len(rows), 5000):
            body = self.server.directory / f"bulk-{first}"
            body.write_text(ndjson(line for row in rows[first:first + 5000] for line in ({"index": {"_id": str(row["id"])}}, row)))
            arguments += ["--next", "-sSf", "--noproxy", "*", "-H", "Content-Type: application/x-ndjson", "--data-binary", f"@{body}",
                          f"{self.server.url}/{self.name}/_bulk?filter_path=errors"]
        return timed(lambda: self.assertNotIn("true", run("curl", *arguments[1:])))

    def test_plugin(self):
        self.gtest("http_connectors_test", "--gtest_filter=*Elasticsearch*")
