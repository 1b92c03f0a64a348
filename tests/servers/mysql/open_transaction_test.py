# SPDX-License-Identifier: Apache-2.0
"""mysql_sink keeps one transaction open for many batches, and sends their statements ahead. SLUICE_TEST_MYSQL selects the server."""
import atexit
import functools
import types

from tests.servers.mysql.mirror_case import MysqlCase, MysqlJob
from tests.servers.open_transaction_cases import ROWS, CsvLoadCases, FirstCopyCases, KillLoopCases
from tests.servers.postgres.mirror_case import both_ways
from tests.support.command_line import main
from tests.support.mysql_server import MysqlServer

REQUEST_BYTES = 1 << 20
SAMPLED_ROWS = 10
UNCOMMITTED = "SET SESSION TRANSACTION ISOLATION LEVEL READ UNCOMMITTED"


@functools.cache
def shared_server():
    return MysqlServer.launch(atexit.register)


class Job(MysqlJob):
    @staticmethod
    def mariadb():
        return types.SimpleNamespace(port=shared_server().port, sql=lambda script: shared_server().client(script, "mysql").splitlines())


class OpenTransactionCase(MysqlCase):
    plugin = "mysql_sink"

    def job(self, *arguments, **options):
        return super().job(*arguments, job_class=Job, **options)

    def url(self, job):
        return "mysql://{user}:{password}@{host}:{port}/{database}".format_map(job.sink)

    def count(self, job, expression):
        return job.target.select(expression, "items")[0][0]

    def watch_transactions(self, job):
        """The stored offset changes only at the end of a transaction."""
        job.target(f"""CREATE TABLE IF NOT EXISTS items (id int PRIMARY KEY, v longtext) COLLATE utf8mb4_bin; CREATE TABLE samples (start bigint);
                       CREATE TRIGGER sample AFTER INSERT ON items FOR EACH ROW INSERT INTO samples
                       SELECT (SELECT sum(next_offset) FROM sluice_offsets) FROM DUAL WHERE NEW.id % {SAMPLED_ROWS} = 0""")
        return lambda: SAMPLED_ROWS * max(job.target.select("count(*)", "samples GROUP BY start"))[0]

    def slow_down(self, job, rows, seconds):
        job.target(f"CREATE TRIGGER pause BEFORE INSERT ON items FOR EACH ROW SET @paused = IF(NEW.id % {rows} = 0, SLEEP({seconds}), 0)")

    def has_uncommitted(self, job, rows):
        written = shared_server().sql(f"{UNCOMMITTED}; SELECT count(*) FROM items", job.name)[0][0]
        return written - shared_server().sql("SELECT count(*) FROM items", job.name)[0][0] > rows

    def rejection(self, _key):
        return "picky"


class CsvLoad(OpenTransactionCase, CsvLoadCases):
    def test_over_tls(self):
        job = self.prepare()
        job.sink["tls.mode"] = "required"
        self.has_each_row_once(self.start_sink_late(job, ROWS), ROWS)

    def test_requests_behind_a_deadlock_do_not_commit(self):
        # The server ends the sink's transaction, because the rival's is larger, and then runs the requests that it already has.
        job = self.prepare(batches="batching.max_bytes = '4MiB'")
        job.target(f"""CREATE TABLE gate (id int PRIMARY KEY, n int); INSERT INTO gate VALUES (1, 0); CREATE TABLE ballast (n int);
                       INSERT INTO ballast VALUES (1); {'INSERT INTO ballast SELECT n FROM ballast;' * ROWS.bit_length()}""")
        shared_server().sql("""CREATE TRIGGER gate BEFORE INSERT ON items FOR EACH ROW
                               IF NEW.id = 0 THEN UPDATE gate SET n = n + 1; END IF""", job.name)
        with shared_server().connect(job.name) as rival, rival.cursor() as cursor:
            for statement in "BEGIN", "UPDATE ballast SET n = 2", "UPDATE gate SET n = 0":
                cursor.execute(statement)
            proxy = self.delay_target(job)
            self.start_sink_late(job, ROWS)
            job.wait(lambda: job.target("SELECT 1 FROM information_schema.processlist WHERE info LIKE 'UPDATE gate%'"), "the gate")
            job.wait(lambda: proxy.forwarded > 2 * REQUEST_BYTES, "further requests")
            cursor.execute("SELECT * FROM sluice_offsets FOR UPDATE")
            cursor.execute("COMMIT")
        self.has_each_row_once(job, ROWS)
        self.assertIn("(error 1213)", job.daemon.latest_log())


@both_ways
class FirstCopy(OpenTransactionCase, FirstCopyCases):
    pass


class KillLoop(OpenTransactionCase, KillLoopCases):
    pass


if __name__ == "__main__":
    main()
