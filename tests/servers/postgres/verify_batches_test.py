# SPDX-License-Identifier: Apache-2.0
"""`sluice mirror verify` of many tables: its round trips, its verdicts, and servers that refuse connections."""
from tests.servers.postgres.mirror_case import ITEMS
from tests.servers.postgres.verify_test import VerifyCase, started
from tests.support.command_line import main
from tests.support.faulty_proxy import FaultyProxy


def small_tables(count):
    return "".join(f"CREATE TABLE t{n} (id int PRIMARY KEY, v text); INSERT INTO t{n} SELECT generate_series(1, {n * 7});" for n in range(count))


class Batches(VerifyCase):
    whole_transactions = True

    def distant(self, source, *tables):
        """Returns the running job, and the proxy before both its databases."""
        proxy = self.enterContext(FaultyProxy(round_trip_ms=10, chunk_bytes=1 << 18))
        job = self.job(source, ("public.*",), idle_interval="10s")
        port = int(job.source.server.env["PGPORT"])
        for settings in (job.capture, job.sink):
            settings["connection"] = settings["connection"].replace(f":{port}/", f":{proxy.route(port)}/")
        return started(job, *tables), proxy

    def assert_equal_within(self, job, proxy, *words, trips, connections):
        proxy.trips, before = 0, len(proxy.links)
        reports = self.verify(job, *words, code=0)
        print(f"{proxy.trips} round trips on {len(proxy.links) - before} connections")
        self.assertLessEqual(len(proxy.links) - before, connections)
        self.assertLessEqual(proxy.trips, trips)
        return {name: report["rows"] for name, report in reports.items()}

    def test_round_trips_follow_batches(self):
        rows = {f"t{n}": n * 7 for n in range(50)}
        job, proxy = self.distant(small_tables(50), *rows)
        self.assertEqual(self.assert_equal_within(job, proxy, trips=300, connections=12), rows | {"other": 0})
        job.target("UPDATE t1 SET v = '' WHERE id = 1; DELETE FROM t49 WHERE id = 343; INSERT INTO t0 VALUES (1); ALTER TABLE t2 DROP v")
        self.assert_finds(job, t0=["extra 1"], t1=["changed 1"], t2=[], t49=["missing 343"])

    def test_chunks_of_a_large_table_grow(self):
        job, proxy = self.distant(f"{ITEMS} INSERT INTO items SELECT generate_series(1, 110000)", "items")
        self.assertEqual(self.assert_equal_within(job, proxy, "items", trips=500, connections=23), {"items": 110_000})
        job.target("DELETE FROM items WHERE id IN (30001, 49999)")
        self.assert_finds(job, items=["missing 30001", "missing 49999"])

    def test_a_batch_responds_as_single_requests_do(self):
        """The rows of `wide` exceed what a batch stores, and a read of `t1` fails in the middle of the pipeline."""
        job = started(self.job(small_tables(3) + """CREATE TABLE wide (id int PRIMARY KEY, v json);
            INSERT INTO wide SELECT n, to_json(repeat('x', 50000)) FROM generate_series(1, 100) n""", ("public.*",)), "wide", "t2")
        columns = [{"name": "id", "form": "number", "key": True}, {"name": "v", "form": "json"}]
        requests = [{"schema": "public", "name": name, "output": "checksum", "columns": columns} for name in ("none", "t1", "t0", "t2", "wide")]
        requests[1]["after"] = ["not a number"]
        for key in (job.source_key, job.sink_key):
            action = f"connectors/{key}/actions/compare_scan"
            self.assertEqual(job.daemon.post(action, requests=requests)["responses"],
                             [None, None, *(job.daemon.post(action, **request) for request in requests[2:])])

    def test_goes_on_with_fewer_connections(self):
        names = [f"t{n}" for n in range(4)]
        job = self.job(small_tables(4), names)
        user = job.role("")
        job.target(f"GRANT ALL ON SCHEMA public TO {user}")
        job.sink["connection"] = job.target.uri(user)
        started(job, *names).target("".join(f"INSERT INTO {name} VALUES (0);" for name in names))
        used = job.target.value(f"SELECT count(*) FROM pg_stat_activity WHERE usename = '{user}'")
        # A closed session counts until its process has ended.
        job.target(f"ALTER ROLE {user} CONNECTION LIMIT {used + 2}")
        self.assert_finds(job, "--jobs", "8", **{name: ["extra 0"] for name in names})


if __name__ == "__main__":
    main()
