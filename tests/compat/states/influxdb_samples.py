# SPDX-License-Identifier: Apache-2.0
"""The times and tags that influxdb_sink derives from a record's position, and the position of influxdb_source."""
import http.client
import json
import ssl

from tests.compat.states.postgres_mirror_samples import StagedTarget
from tests.compat.states.sample import SinkSample
from tests.compat.states.staged_job import RECORDED_AT, URL, StagedJob, forward
from tests.support.catalogue import PASSWORD
from tests.support.catalogue_http import login

USES_ADAPTER = True


class Points(SinkSample):
    plugin, file = "influxdb_sink", "influxdb_sink.json"

    def create(self):
        self.server.influx("-execute", f"CREATE DATABASE {self.target}")
        return login(f"https://127.0.0.1:{self.server.port}") | {"ca_file": self.server.tls.ca, "database": self.target}

    def points(self):
        output = self.server.influx("-database", self.target, "-format", "json", "-precision", "ns", "-execute", "SELECT * FROM data GROUP BY *")
        return [{"tags": series["tags"], **dict(zip(series["columns"], values, strict=True))}
                for result in json.loads(output)["results"] for series in result["series"] for values in series["values"]]

    def record(self):
        self.deliver(self.create(), early=True)
        self.freeze(points=self.points())

    def test_repeated_points_overwrite_the_frozen_ones(self):
        settings, frozen = self.create(), self.thaw()["points"]
        for point in frozen:
            tags = "".join(f",{name}={value}" for name, value in point["tags"].items())
            self.server.influx("-database", self.target, "-execute", f'INSERT data{tags} id={point["id"]},text="{point["text"]}" {point["time"]}')
        self.assertCountEqual(self.points(), frozen)
        self.deliver(settings)
        self.assertCountEqual([{"id": point["id"], "text": point["text"]} for point in self.points()], self.ALL)


class Source(StagedTarget, StagedJob):
    """Each stage adds two points with one time. The last also adds a late point, which only the stored counts of the windows reveal."""

    file, order = "job-influxdb-source.json.xz", "n"
    jobs = {"shop.toml": f'edition = 3\n[source]\nplugin = "influxdb_source"\nurl = "{URL}"\nusername = "sluice"\npassword = "${{env:PASSWORD}}"\n'
                         f'database = "plant"\nmeasurement = "cpu"\n[sink]\n{StagedTarget.SINK}\n'}

    def setUp(self):
        super().setUp()
        self.server.create_database("plant")
        self.addCleanup(self.server.influx, "-execute", "DROP DATABASE plant")
        forward(self, lambda: http.client.HTTPSConnection("127.0.0.1", self.server.port, context=ssl.create_default_context(cafile=self.server.tls.ca)))

    def variables(self):
        return super().variables() | {"PASSWORD": PASSWORD}

    def add(self, stage):
        second = [-30, 30, 150, 3600][stage]  # after the previous run, and before the one that reads it
        points = [(2 * stage, "a", second), (2 * stage + 1, "b", second)] + [(8, "a", 90)] * (stage == 3)
        self.server.write("plant", [f'cpu,host={host} n={n}i,load=20,zip="01067",ok=true {RECORDED_AT + at}000000001' for n, host, at in points])

    def output(self):
        self.assertEqual(self.sql("SELECT n FROM shop ORDER BY 1").split(), list("012345678"))
        self.assertEqual(self.sql("SELECT host, sum(load) FROM shop WHERE zip = '01067' AND ok GROUP BY 1 ORDER BY 1").replace(".0", ""), "a|100\nb|80")
        late = self.sql(f"SELECT n FROM shop WHERE time::timestamptz BETWEEN to_timestamp({RECORDED_AT + 89}) AND to_timestamp({RECORDED_AT + 91})")
        self.assertEqual(late, "8")
        return self.described_tables()
