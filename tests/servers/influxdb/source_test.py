# SPDX-License-Identifier: Apache-2.0
"""influxdb_source against Debian's InfluxDB."""
import json
import time

from tests.servers import polling_source
from tests.servers.influxdb.adapter import Server
from tests.servers.mirror_conformance.servers import shared
from tests.support.command_line import main
from tests.support.waiting import wait_for


class CappedServer(Server):
    def prepare(self):
        super().prepare()
        with (self.directory / "influxdb.conf").open("a") as file:
            file.write("max-row-limit = 10\n")


def ago(seconds):
    return (int(time.time()) - seconds) * 10**9


class Source(polling_source.PollingCase):
    plugin = "influxdb_source"

    @classmethod
    def setUpClass(cls):
        cls.server = shared(CappedServer)

    def setUp(self):
        super().setUp()
        self.settings = self.server.create_database(self.name) | {"measurement": "m"}

    def write(self, lines):
        self.server.write(self.name, lines)

    def test_loses_nothing_through_kills(self):
        def stored():
            return [int(line.split(",")[2]) for line in self.server.influx("-database", self.name, "-format", "csv", "-execute", "SELECT id FROM m").split()[1:]]

        self.check_kills(lambda ids, chance: self.write(f"m,host=h{n} id={n}i {ago(chance.randrange(40, 140))}" for n in ids), stored)

    def test_a_page_may_end_among_equal_times(self):
        times = [-5, 1, 2, *[3] * 5, 4, *[5] * 12_000, 6]
        self.write(f"m,host=h{n} id={n}i {at}" for n, at in enumerate(times))
        for _ in range(2):
            self.drain(page_size=5)
        self.assertEqual(self.ids(), list(range(len(times))))

    def test_a_page_shrinks_to_the_size_of_a_response(self):
        self.write(f'm id={n}i,text="{"x" * 4000}" {n}' for n in range(100))
        self.drain(max_response_size="64KiB")
        self.assertEqual(self.ids(), list(range(100)))

    def test_finds_a_late_point_and_is_not_misled_by_a_future_one(self):
        self.write([f"m id=0i {ago(0)}", f"m id=9i {ago(-86400)}"])
        self.drain()
        self.write([f"m id=1i {ago(600)}"])
        self.drain()
        self.assertEqual(self.ids(), [0, 1, 9])

    def test_a_one_off_run_reads_future_points_again_only_if_they_change(self):
        self.write(f"m id={n}i {ago(-3600 * 10**n)}" for n in range(4))
        for _ in range(2):
            self.drain(page_size=2, rows=True)
        self.assertEqual(self.ids(), [0, 1, 2, 3])
        self.write([f"m id=4i {ago(-7200)}"])
        self.drain(rows=True)
        self.assertEqual(set(self.ids()), {0, 1, 2, 3, 4})

    def test_a_one_off_run_warns_of_a_misspelt_measurement(self):
        self.write(["m id=0i 1"])
        self.deploy(measurement="M")
        self.assertIn("no points in the measurement M", self.daemon.cli("run", "--until-drained", "--strict", code=1))

    def test_a_one_off_run_looks_back_over_the_delay_too(self):
        for n, age in enumerate([0, 1800]):
            self.write([f"m id={n}i {ago(age)}"])
            self.drain(delay="1h", lookback="10s")
        self.assertEqual(self.ids(), [0, 1])

    def test_warns_of_an_old_backfill_but_not_of_a_deletion(self):
        self.write(f"m id={n}i {n}" for n in range(3))
        self.drain()
        self.server.influx("-database", self.name, "-execute", "DELETE FROM m WHERE time < 2")
        self.write([f"m id=3i {ago(100)}"])
        self.daemon.start()
        wait_for(lambda: 3 in self.ids(), "the recent point")
        self.assertEqual(self.daemon.status("job_source")["conditions"], [])
        self.daemon.stop()
        self.write([f"m id=4i {ago(86400)}"])
        self.daemon.start()
        self.expect_error("new values: 1")

    def test_a_whole_float_stays_a_float(self):
        self.write(["m f=20,i=20i,large=1e300 1"])
        self.drain()
        self.assertIn('"f":20.0,"i":20,"large":1e+300}', self.lines()[0])

    def test_keeps_values_exact_if_a_field_changes_its_type(self):
        values = ["1.5", '"text"', "9007199254740993i", "true", "-9223372036854775808i", "1e+300"]
        self.write(f"m v={value} {n * 10**16 + 1}" for n, value in enumerate(values))
        self.drain()
        self.assertEqual([line.partition('.000000001Z","v":')[2] for line in self.lines()], [value.rstrip("i") + "}" for value in values])

    def test_names_stay_text_and_since_omits_older_points(self):
        self.write(rf"""a";\ DROP'x,the\ tag=é id={n}i {n * 86400 * 10**9}""" for n in range(2))
        self.drain(measurement="""a"; DROP'x""", retention_policy="autogen", since="1970-01-02")
        self.assertEqual(list(map(json.loads, self.lines())), [{"time": "1970-01-02T00:00:00Z", "id": 1, "the tag": "é"}])

    def test_an_oversized_point_becomes_a_dead_letter(self):
        self.write([*(f'm f{n}="{"x" * 60_000}" 1' for n in range(160)), "m id=1i 2"])
        self.deploy()
        self.daemon.start()
        self.expect_dead_letter("record.too_large")
        wait_for(lambda: self.ids() == [1], "the next point")

    def test_reports_an_error_that_has_status_200(self):
        self.deploy(database="missing")
        self.daemon.start()
        self.expect_error("database not found")


if __name__ == "__main__":
    main()
