# SPDX-License-Identifier: Apache-2.0
"""Jobs from influxdb_source into PostgreSQL and into InfluxDB. The destination's own queries judge them."""
import functools
import json
import os
import time
import unittest
from typing import Any

from tests.servers.influxdb.adapter import Server
from tests.servers.mirror_conformance.servers import shared
from tests.support.catalogue import PASSWORD, run
from tests.support.command_line import BUILD, PROGRAM, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.postgres_server import Postgres

SECOND = 10**9
WEEK = 7 * 86400 * SECOND


@functools.cache
def postgres() -> Postgres:
    return unittest.enterModuleContext(Postgres())


class Job(unittest.TestCase):
    maxDiff = None

    def setUp(self) -> None:
        self.daemon, self.name = self.enterContext(Daemon(BUILD)), "t" + os.urandom(6).hex()
        self.server = shared(Server)
        self.source = job_section("source", "influxdb_source", **self.server.create_database(self.name), measurement="m")
        self.recently = (int(time.time()) - 120) * SECOND

    def write(self, *lines: str) -> None:
        self.server.write(self.name, lines)

    def drain(self, sink: str, edition: int = 4, steps: str = "", warning: str = "") -> None:
        self.daemon.deploy("m", f"edition = {edition}\n{steps}\n{self.source}{sink}")
        code, _, log = self.daemon.run("run", "--until-drained", "--strict")
        self.assertEqual(code != 0, bool(warning), log)
        self.assertIn(warning, log)


class IntoPostgres(Job):
    def setUp(self) -> None:
        super().setUp()
        postgres().sql("postgres", f"CREATE DATABASE {self.name}")
        self.sink = job_section("sink", "postgres_sink", url=postgres().uri(self.name))

    def sql(self, script: str) -> list[str]:
        return postgres().sql(self.name, f"SET TimeZone = 'UTC'; {script}").splitlines()

    def test_the_copy_command_loads_a_measurement(self) -> None:
        self.write(*(f"m,meter=m{n} kwh=1.5 {self.recently}" for n in range(4)))
        source = f"influxdb+https://sluice:{PASSWORD}@127.0.0.1:{self.server.port}/{self.name}?measurement=m"
        run("env", f"XDG_STATE_HOME={self.daemon.root}", PROGRAM, "copy", source, postgres().uri(self.name), "--table", "power",
            f"--source-option=tls.ca_file={self.server.tls.ca}")
        self.assertEqual(self.sql("SELECT count(*), sum(kwh) FROM power"), ["4|6"])

    def test_a_late_point_is_counted_once(self) -> None:
        self.write(*(f"m,meter=m{n} kwh=1 {self.recently}" for n in range(100)))
        self.drain(self.sink)
        self.write(f"m,meter=slow kwh=1 {self.recently}", f"m,meter=m0 volts=230i {self.recently}")
        self.drain(self.sink)
        self.assertEqual(self.sql("SELECT count(*), sum(kwh), sum(volts) FROM m"), ["101|101|230"])

    def test_a_new_tag_makes_a_new_series(self) -> None:
        self.write(f"m,host=a v=1 {self.recently}")
        self.drain(self.sink)
        self.write(*(f"m{tags} v=1 {self.recently}" for tags in (",host=a,disk=1", ",host=a,disk=2", ",disk=a", "")))
        self.drain(self.sink)
        self.assertCountEqual(self.sql("SELECT host, disk FROM m"), ["a|", "a|1", "a|2", "|a", "|"])

    def test_columns_have_the_types_of_the_server_and_nanoseconds_stay_apart(self) -> None:
        self.write(*(f'm,zip=10115 day="2026-03-01",price=10,n={2**53 + 1}i,ok=true {at}' for at in (-1, 0, 1, 1001)))
        self.drain(self.sink)
        self.assertEqual(self.sql("SELECT DISTINCT pg_typeof(time), pg_typeof(zip), pg_typeof(day), pg_typeof(price), pg_typeof(ok), n FROM m"),
                         [f"timestamp with time zone|text|text|double precision|boolean|{2**53 + 1}"])
        self.assertEqual(self.sql("SELECT time, _nanos FROM m ORDER BY 1, 2"),
                         ["1969-12-31 23:59:59.999999+00|999", "1970-01-01 00:00:00+00|0", "1970-01-01 00:00:00+00|1", "1970-01-01 00:00:00.000001+00|1"])

    def test_the_id_of_a_series_never_changes(self) -> None:
        self.write("m,host=a,disk=1 v=1 1")
        self.drain(self.sink)
        self.assertEqual(self.sql("SELECT _series FROM m"), ["fed01a67d3891e2d221f12892e8e9141"])

    def test_a_field_may_change_its_type(self) -> None:
        self.write('m state="on" 1', f"m price=10i,state=1i {self.recently - 2 * WEEK}")
        self.drain(self.sink)
        self.write(f'm price=19.99,state="off" {self.recently}')
        self.drain(self.sink)
        self.assertEqual(self.sql("SELECT price, state FROM m ORDER BY time"), ["|on", "10|1", "19.99|off"])

    def test_names_that_collide_get_their_own_columns(self) -> None:
        self.write('m host="field",_series="own" 1', f"m,host=a v=1 {WEEK}", f"m,host=b v=2 {WEEK}")
        self.drain(self.sink)
        self.assertCountEqual(self.sql("SELECT host, host_1, _series_1, v FROM m"), ["field||own|", "|a||1", "|b||2"])

    def test_a_field_that_takes_the_column_of_a_tag_is_reported(self) -> None:
        self.write("m,host=a v=1 1")
        self.drain(self.sink)
        self.write(f'm host="field" {self.recently}')
        self.drain(self.sink, warning="influxdb.renamed_tag")
        self.daemon.command("state", "reset", "m_source")
        self.daemon.run("run", "--until-drained")
        self.assertEqual(self.sql("SELECT host, host_1 FROM m ORDER BY time"), ["|a", "field|"])

    def test_two_measurements_can_share_a_table(self) -> None:
        self.write("m,host=a v=1 1", "other,host=a v=2 1")
        sink = self.sink + 'table = "m"\n'
        self.daemon.deploy("other", "edition = 4\n" + self.source.replace('measurement = "m"', 'measurement = "other"') + sink)
        self.drain(sink)
        self.assertEqual(self.sql("SELECT v FROM m ORDER BY v"), ["1", "2"])

    def test_tags_that_differ_only_in_invalid_utf_8_stay_apart(self) -> None:
        self.write(f"m,name=M\udcfcller v=1 {self.recently}", f"m,name=M\udcf6ller v=2 {self.recently}")
        self.drain(self.sink)
        self.write(f"m,name=late v=4 {self.recently}")
        self.drain(self.sink)
        self.assertEqual(self.sql("SELECT v FROM m ORDER BY v"), ["1", "2", "4"])

    def test_edition_3_does_not_repeat_a_growing_forecast(self) -> None:
        for weeks in (1, 2):
            self.write(f"m v={weeks} {self.recently + weeks * WEEK}")
            self.drain(self.sink, edition=3)
        self.assertEqual(self.sql("SELECT v::int FROM m"), ["1"])

    def test_edition_3_keeps_its_columns_and_warns_once_it_repeats_a_point(self) -> None:
        for age in (0, 60):
            self.write(f"m,meter=a kwh=1 {self.recently - age * SECOND}")
            self.drain(self.sink, edition=3)
        self.assertEqual(self.sql("SELECT DISTINCT json_object_keys(to_json(m)) FROM m ORDER BY 1"), ["kwh", "meter", "time"])
        self.write(f"m,meter=slow kwh=1 {self.recently}")
        self.drain(self.sink, edition=3, warning="may count them twice")


class IntoInfluxdb(Job):
    def setUp(self) -> None:
        super().setUp()
        self.copy = self.name + "_copy"
        self.sink = job_section("sink", "influxdb_sink", **self.server.create_database(self.copy))

    def query(self, database: str, statement: str) -> Any:
        return json.loads(self.server.influx("-database", database, "-format", "json", "-execute", statement))["results"][0]["series"]

    def assert_copied(self) -> None:
        for statement in ("SELECT * FROM m GROUP BY *", "SHOW FIELD KEYS", "SHOW SERIES"):
            self.assertEqual(self.query(self.copy, statement), self.query(self.name, statement))

    def test_a_copy_has_the_same_series_types_and_times(self) -> None:
        self.write(*(f'm,host=h{n},zip=01067 f=20,i={2**63 - 1}i,ok=true,text="7" {self.recently + 1}' for n in range(5)),
                   f"m,host=h0,zip=01067 f=1.5 {self.recently + 2}", r"m,a\ b=c\,d\=é f=1e300 -1", "m i=0i 0", f"m,f=tag f=2 {WEEK}")
        self.drain(self.sink)
        self.assert_copied()
        self.write(f"m,host=late,rack=1 added=1i {self.recently + 1}")
        self.drain(self.sink)
        self.assert_copied()

    def test_a_copy_in_another_measurement_gets_no_added_tag(self) -> None:
        self.write("m,host=a v=1 1")
        self.drain(self.sink + 'measurement = "renamed"\n')
        self.assertEqual(self.query(self.copy, "SHOW SERIES")[0]["values"], [["renamed,host=a"]])

    def test_series_stay_apart_if_a_step_removes_their_tag(self) -> None:
        self.write(*(f"m,host=h{n} v=1 1" for n in range(5)))
        self.drain(self.sink, steps='transforms = [{ type = "delete_fields", fields = ["host"] }]')
        self.assertEqual(self.query(self.copy, "SELECT sum(v) FROM m")[0]["values"], [[0, 5]])
        self.assertEqual(self.query(self.copy, "SHOW TAG KEYS")[0]["values"], [["sluice_series"]])

    def test_series_stay_apart_if_a_step_also_removes_their_id(self) -> None:
        self.write(*(f"m,host=h{n} v=1 1" for n in range(5)))
        self.drain(self.sink, steps='transforms = [{ type = "delete_fields", fields = ["host", "_series"] }]')
        self.assertEqual(self.query(self.copy, "SELECT sum(v) FROM m")[0]["values"], [[0, 5]])

    def test_edition_3_warns_if_it_merges_series(self) -> None:
        self.write(*(f"m,host=h{n} v=1 1" for n in range(5)))
        self.drain(self.sink.replace("\n", '\ntime_field = "time"\n', 1), edition=3, warning="records that differ in host")

    def url(self, database: str) -> str:
        return f"influxdb+https://sluice:{PASSWORD}@127.0.0.1:{self.server.port}/{database}"

    def test_a_url_can_hold_the_whole_address(self) -> None:
        self.write("m,host=a v=1i 1")
        tls = {"ca_file": str(self.server.tls.ca)}
        self.source = job_section("source", "influxdb_source", url=self.url(self.name) + "?measurement=m", tls=tls)
        self.drain(job_section("sink", "influxdb_sink", url=self.url(self.copy), tls=tls))
        self.assert_copied()

    def test_sluice_copy_appends_a_file(self) -> None:
        self.daemon.write("m.csv", "at,v\n2026-03-01T00:00:00Z,1.5\n")
        run("env", f"XDG_STATE_HOME={self.daemon.root}", f"SLUICE__PLUGINS__PATH__0={BUILD}/plugins", PROGRAM, "copy", self.daemon.root / "m.csv", self.url(self.copy),
            "--append", "--destination-option", "time_field=at", "--destination-option", f"tls.ca_file={self.server.tls.ca}")
        self.assertEqual(self.query(self.copy, "SELECT * FROM m")[0]["values"], [[1772323200 * SECOND, 1.5]])


if __name__ == "__main__":
    main()
