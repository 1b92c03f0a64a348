# SPDX-License-Identifier: Apache-2.0
"""The times and tags that influxdb_sink derives from a record's position."""
import json

from tests.compat.states.sample import SinkSample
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
