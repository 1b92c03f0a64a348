# SPDX-License-Identifier: Apache-2.0
"""Debian's Prometheus with the shipped alert rules, and the queries of the shipped dashboard."""
import json
import re
import tempfile
import unittest
import urllib.parse
import urllib.request
from pathlib import Path

from tests.support.catalogue_http import installed
from tests.support.command_line import SOURCE
from tests.support.server import Server
from tests.support.waiting import wait_for

RULES = (SOURCE / "deploy/prometheus/alerts.yml").read_text()
PANELS = json.loads((SOURCE / "deploy/grafana/dashboard.json").read_text())["panels"]


def program(name):
    return installed(f"debian-prometheus/usr/bin/{name}", "prometheus")


def panel_queries(panel):
    """The queries as Grafana sends them for all instances and connectors."""
    return [re.sub(r"\$(instance|connector)", ".*", target["expr"]).replace("$__rate_interval", "5m") for target in panel["targets"]]


def shortened(rules):
    """Turns each minute of a `for` clause into a second."""
    return re.sub(r"(?m)^( +for: \d+)([mh])$", lambda match: match[1] + {"m": "s", "h": "m"}[match[2]], rules)


def start_server(test: unittest.TestCase, kind, *arguments):
    server = kind(Path(test.enterContext(tempfile.TemporaryDirectory())), *arguments)
    test.addCleanup(server.stop)
    server.prepare()
    server.start()
    return server


class Prometheus(Server):
    """Scrapes one running daemon."""

    def __init__(self, directory, daemon, rules=None):
        super().__init__(directory)
        job = {"job_name": "sluice", "static_configs": [{"targets": [f"127.0.0.1:{daemon.port()}"]}]}
        config = {"global": {"scrape_interval": "1s", "evaluation_interval": "500ms"}, "rule_files": ["alerts.yml"], "scrape_configs": [job]}
        (directory / "prometheus.yml").write_text(json.dumps(config))
        (directory / "alerts.yml").write_text(rules or shortened(RULES))

    def command(self):
        return [program("prometheus"), "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb", f"--web.listen-address=127.0.0.1:{self.port}"]

    def probe(self):
        self.query("up")

    def get(self, path):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.port}/api/v1/{path}", timeout=45) as response:
            return json.load(response)["data"]

    def query(self, expression):
        """The labels of each series in the result."""
        return [series["metric"] for series in self.get("query?" + urllib.parse.urlencode({"query": expression}))["result"]]

    def wait_for_series(self, expression):
        return wait_for(lambda: self.query(expression), expression, interval=0.2)

    def wait_for_alerts(self, health, *expected):
        """Waits until the connectors have this health, exactly the expected (name, connector) alerts fire and no other is pending.

        A failed scrape also ends alerts, so the same query must show the health.
        """
        def check():
            # Other programs on the test's disk decide whether it is filling.
            found = self.query('ALERTS{alertname!="SluiceDiskFilling"} or sluice_connector_health > 0')
            shown = {series["connector"]: series["health"] for series in found if "health" in series}
            alerts = {(series["alertname"], series.get("connector"), series["alertstate"]) for series in found if "alertname" in series}
            assert (shown, alerts) == (health, {(*alert, "firing") for alert in expected}), (shown, alerts)
            return True

        wait_for(check, f"{health} with the alerts {expected}", interval=0.2, tolerate=(AssertionError,))
        for rule in self.get("rules")["groups"][0]["rules"]:
            assert not rule.get("lastError"), rule

    def panel(self, title):
        """Waits until the dashboard's panel has data, and returns the labels of its series."""
        [query] = panel_queries(next(panel for panel in PANELS if panel["title"] == title))
        return self.wait_for_series(query)
