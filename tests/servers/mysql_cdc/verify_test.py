# SPDX-License-Identifier: Apache-2.0
"""`sluice mirror verify` and its schedule find what the binary log and the connector's own lists do not show."""
import json

from tests.servers.mysql_cdc.job import THREE_ITEMS, CaptureCase, CaptureJob, shared_mysql
from tests.servers.postgres.verify_schedule_test import EVERY_SECOND, found_equal_again
from tests.support.command_line import main
from tests.support.faulty_proxy import FaultyProxy
from tests.support.mysql_server import PASSWORD, MysqlServer


def verify(job, *words):
    code, out, err = job.daemon.run("mirror", "verify", job.source_key, job.sink_key, "--json", *words)
    assert out, err
    report = json.loads(out)
    assert code == (0 if report["equal"] else 1), out
    return report


def results(report):
    return {table["table"]: table["result"] for table in report["tables"]}


class Verify(CaptureCase):
    whole_transactions = True

    def test_the_schedule_finds_and_repairs_an_unlogged_write(self):
        job = self.job(THREE_ITEMS + r"""CREATE TABLE odd (id INT PRIMARY KEY, t TEXT, j JSON, twice INT AS (id * 2));
            INSERT INTO odd (id, t, j) VALUES (1, 'a\0b', JSON_ARRAY('\0', '\\u0000')), (2, CONCAT(REPEAT('x', 70), '\0'), NULL)""")
        job.sink["replace_nul"] = True
        job.sink_options = EVERY_SECOND
        found_equal_again(job.start(), "odd")
        job.source("SET sql_log_bin = 0; DELETE FROM items WHERE id = 1")
        job.complains("table_differs table items.*1 extra", "sql_log_bin")
        job.sink_options += "\nverify.repair = true"
        job.reload()
        job.converges("items")
        job.no_complaints()

    def test_round_trips_follow_batches(self):
        proxy = self.enterContext(FaultyProxy(round_trip_ms=2, chunk_bytes=1 << 18))
        job = self.enterContext(CaptureJob(whole_transactions=True, target_server=shared_mysql()))
        names = [f"t{n}" for n in range(30)]
        job.source("".join(f"CREATE TABLE {name} (id INT PRIMARY KEY, v TEXT); INSERT INTO {name} VALUES (1, '{name}');" for name in names))
        job.capture["idle_interval"] = "10s"
        job.capture["port"] = job.sink["port"] = proxy.route(shared_mysql().port)
        job.start().wait(lambda: all(job.state(job.sink_key, name) == "streaming" for name in names), "the tables to arrive")
        proxy.trips, before = 0, len(proxy.links)
        self.assertEqual(results(verify(job)), dict.fromkeys(names, "equal"))
        print(f"{proxy.trips} round trips on {len(proxy.links) - before} connections")
        self.assertLessEqual(len(proxy.links) - before, 12)
        self.assertLessEqual(proxy.trips, 250)
        job.target("UPDATE t1 SET v = 't2'; ALTER TABLE t3 DROP v")
        self.assertEqual(results(verify(job)), dict.fromkeys(names, "equal") | {"t1": "differs", "t3": "not_compared"})

    def test_grants_that_hide_tables_or_columns(self):
        job = self.job(THREE_ITEMS + "CREATE TABLE hidden (id INT PRIMARY KEY)", exclude_columns=["items.v"])
        user = job.capture["username"] = job.name
        job.source(f"""CREATE USER {user} IDENTIFIED BY '{PASSWORD}'; GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {user};
                       GRANT SELECT ON other TO {user}; GRANT SELECT (id) ON items TO {user}""")
        if job.source.server.is_mariadb:
            job.source(f"GRANT REFERENCES ON items TO {user}")
        job.start().arrives("items", "other", without=["v"])
        job.settle()
        report = verify(job)
        self.assertEqual((report["equal"], results(report)), (False, {"items": "equal", "other": "equal"}), report)
        self.assertIn(f"GRANT SELECT ON `{job.name}`.* TO", report["problems"][0]["hint"])
        self.assertTrue(verify(job, "items")["equal"])

        job.capture["tables"] = ["items", "other", "hidden"]
        job.reload()
        job.settle()
        report = verify(job)
        self.assertEqual((report["problems"], results(report)["hidden"]), ([], "not_compared"), report)
        self.assertIn("SELECT", report["tables"][0]["problem"]["hint"])

    def test_a_replica_that_lags_or_has_stopped(self):
        """The captured server replicates a primary of its own."""
        replica, primary = shared_mysql(), MysqlServer.launch(self.addCleanup)
        word = "MASTER" if replica.is_mariadb else "SOURCE"
        change = "CHANGE MASTER TO" if replica.is_mariadb else "CHANGE REPLICATION SOURCE TO"
        job = self.mirror()
        primary.sql(f"SET sql_log_bin = 0; CREATE DATABASE {job.name}; USE {job.name}; {THREE_ITEMS}")
        self.addCleanup(replica.sql, "STOP REPLICA; RESET REPLICA ALL")
        log, position = primary.sql("SHOW MASTER STATUS" if primary.is_mariadb else "SHOW BINARY LOG STATUS")[0][:2]
        replica.sql(f"""{change} {word}_HOST = '127.0.0.1', {word}_PORT = {primary.port}, {word}_USER = 'sluice', {word}_PASSWORD = '{PASSWORD}',
                        {word}_SSL = 1, {word}_LOG_FILE = '{log}', {word}_LOG_POS = {position}; START REPLICA""")
        job.wait(lambda: verify(job)["equal"], "a healthy replica to pass")

        replica.sql(f"STOP REPLICA; {change} {word}_DELAY = 3600")
        self.assertIn("replica", verify(job)["problems"][0]["text"])
        replica.sql("START REPLICA")
        primary.sql("SET timestamp = UNIX_TIMESTAMP() - 600; DELETE FROM items", job.name)
        job.wait(lambda: "s behind its primary" in json.dumps(verify(job, "--timeout", "1")["problems"]), "the lag")


if __name__ == "__main__":
    main()
