# SPDX-License-Identifier: Apache-2.0
"""The minimal distributions of OpenSearch and Elasticsearch. `Server` is Elasticsearch if SLUICE_TEST_SEARCH is "elasticsearch"."""
import json
import os
import shutil
import sys
from pathlib import Path

from tests.support import server
from tests.support.catalogue import run
from tests.support.catalogue_http import Nginx, installed, request
from tests.support.ports import reserve_port
from tests.support.toolchains import JAVA

JAVA_OPTIONS = ["-Xms512m", "-Xmx512m", "-XX:+UseSerialGC", "-Xverify:none", *(["-XX:TieredStopAtLevel=1"] if sys.argv[0].endswith("_test.py") else [])]


class SearchServer(server.Server):
    """`url` needs no login. `proxy` adds TLS and authentication."""

    product: str
    version: str
    request_limit = "6mb"

    def own_settings(self):
        raise NotImplementedError

    def prepare(self):
        self.url, self.home = f"http://127.0.0.1:{self.port}", self.directory / "home"
        for name in ("config", "nginx", "tmp"):
            (self.directory / name).mkdir()
        self.proxy = Nginx(self.directory / "nginx")
        self.proxy.tls = self.tls
        self.proxy.locations = f"location / {{ proxy_pass {self.url}; }}"
        (self.directory / "config/log4j2.properties").write_text(
            "appender.out.type = Console\nappender.out.name = out\nrootLogger.level = warn\nrootLogger.appenderRef.out.ref = out\n")
        (self.directory / f"config/{self.product}.yml").write_text(json.dumps({
            "network.host": "127.0.0.1", "transport.port": reserve_port(), "discovery.type": "single-node",
            "path.data": str(self.directory / "data"), "path.logs": str(self.directory / "logs"), "http.max_content_length": self.request_limit,
            "cluster.routing.allocation.disk.threshold_enabled": False, "indices.breaker.total.use_real_memory": False, **self.own_settings()}))
        self.prepare_proxy()
        shutil.copytree(installed(f"{self.product}-{self.version}", "opensearch"), self.home)
        self.as_user = []
        if os.geteuid() == 0:  # neither server runs as root
            run("chown", "-R", "nobody", self.directory)
            self.as_user = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "--pdeathsig=KILL"]

    def prepare_proxy(self):
        self.proxy.prepare()

    def probe(self):
        request("GET", f"{self.url}/_cluster/health?wait_for_status=yellow")

    def start(self):
        self.proxy.start()
        super().start()

    def stop(self, how=None):
        super().stop(how)
        self.proxy.stop(how)


class OpenSearch(SearchServer):
    product, version = "opensearch", "3.6.0"

    def own_settings(self):
        return {"http.port": self.port, "bootstrap.system_call_filter": False}

    def command(self):
        return [*self.as_user, JAVA, *JAVA_OPTIONS, f"-javaagent:{self.home}/agent/opensearch-agent.jar",
                "-Dlog4j2.disable.jmx=true", f"-Djava.io.tmpdir={self.directory}/tmp", f"-Dopensearch.path.home={self.home}",
                f"-Dopensearch.path.conf={self.directory}/config", "-Dopensearch.distribution.type=zip", "-cp", f"{self.home}/lib/*",
                "org.opensearch.bootstrap.OpenSearch"]


class Elasticsearch(SearchServer):
    """The distribution lacks the modules for `unsigned_long`, data streams and `GET /`. nginx serves `url`, and answers that request."""

    product, version = "elasticsearch", "8.19.21"

    def __init__(self, directory):
        super().__init__(directory)
        self.node_port = reserve_port()

    def own_settings(self):
        return {"http.port": self.node_port, "xpack.security.enabled": False}

    def prepare_proxy(self):
        root = json.dumps({"version": {"number": self.version, "build_flavor": "default"}, "tagline": "You Know, for Search"})
        self.proxy.other_servers = f"""server {{
            listen 127.0.0.1:{self.port};
            location = / {{ default_type application/json; add_header X-Elastic-Product Elasticsearch; return 200 '{root}'; }}
            location / {{ proxy_pass http://127.0.0.1:{self.node_port}; proxy_http_version 1.1; proxy_read_timeout 10m; }}
        }}"""
        self.proxy.prepare()

    def command(self):
        (self.directory / "config/jvm.options").write_text("\n".join([*JAVA_OPTIONS, f"-Djava.io.tmpdir={self.directory}/tmp"]))
        return [*self.as_user, "env", f"ES_JAVA_HOME={Path(shutil.which(JAVA)).resolve().parents[1]}", f"ES_PATH_CONF={self.directory}/config",
                f"ES_TMPDIR={self.directory}/tmp", "CLI_JAVA_OPTS=-XX:TieredStopAtLevel=1", "bash", self.home / "bin/elasticsearch"]


Server = {"opensearch": OpenSearch, "elasticsearch": Elasticsearch}[os.environ.get("SLUICE_TEST_SEARCH", "opensearch")]
