# SPDX-License-Identifier: Apache-2.0
"""Mirrors into PostgreSQL and into a MySQL server under load, through cuts, kills and a crash of the source. SLUICE_TEST_SEED repeats the statements."""
import contextlib
import random
import threading

import pymysql

from tests.servers.mysql_cdc.job import CaptureCase, into_mysql_too, separate_mysql
from tests.support.command_line import main
from tests.support.seed import choose_seed

ACCOUNTS = 2000
TABLES = ("accounts", "transfers", "notes")
SCHEMA = """CREATE TABLE accounts (id INT PRIMARY KEY, balance DECIMAL(20,2) NOT NULL, owner VARCHAR(20) CHARSET latin1);
    CREATE TABLE transfers (id BIGINT UNSIGNED AUTO_INCREMENT, account INT, at DATETIME, memo TEXT, PRIMARY KEY (id, account));
    CREATE TABLE notes (n INT, kind ENUM('a', 'b'));
    INSERT INTO accounts VALUES """ + ", ".join(f"({number}, 0, 'é{number}')" for number in range(ACCOUNTS))
DEADLOCK = 1213


def transaction(draw):
    account = draw(ACCOUNTS)
    return (f"BEGIN; UPDATE accounts SET balance = balance + {draw(999)}.25 WHERE id >= {account} ORDER BY id LIMIT {draw(1, 6)};"
            f"UPDATE IGNORE accounts SET id = -id WHERE id IN ({draw(ACCOUNTS)}, -{draw(ACCOUNTS)}); DELETE FROM accounts WHERE id = {draw(ACCOUNTS * 9)};"
            f"INSERT INTO transfers (account, at, memo) VALUES ({account}, NOW(), {('NULL', repr('😀 paid'))[draw(2)]});"
            f"INSERT INTO notes VALUES ({draw(9)}, {draw(1, 3)}); DELETE FROM notes WHERE n = {draw(10)} LIMIT 1;"
            + ("ROLLBACK" if draw(10) == 0 else "COMMIT"))


@contextlib.contextmanager
def load(database, seed):
    """Two sessions write all the time, and reconnect. Yields the list of their transactions."""
    written, errors, done = [], [], threading.Event()

    def write(draw):
        while not done.wait(0.02):
            try:
                with database.server.connect(database.name) as connection, connection.cursor() as cursor:
                    while not done.wait(0.04):
                        cursor.execute(script := transaction(draw))
                        while cursor.nextset():
                            pass
                        written.append(script)
            except pymysql.Error as error:
                if 0 < error.args[0] < 2000 and error.args[0] != DEADLOCK:  # the client's own errors start at 2000
                    errors.append(error)

    threads = [threading.Thread(target=write, args=[random.Random(seed + number).randrange]) for number in range(2)]
    for thread in threads:
        thread.start()
    try:
        yield written
    finally:
        done.set()
        for thread in threads:
            thread.join()
    assert not errors, errors


@into_mysql_too
class Kills(CaptureCase):
    mysql_target = staticmethod(separate_mysql)

    def test_twenty_kills_and_a_server_restart(self):
        seed = choose_seed()
        chance = random.Random(seed)
        job = self.job(SCHEMA, snapshot_chunk_rows=20).use_unreliable_network(chance)

        def progress():
            applied = sum(partition["committed_next"] or 0 for partition in job.daemon.status(job.sink_key)["partitions"])
            return len(written), job.records(), applied

        def flows():
            """Waits until the load, the source and the sink have each advanced, so that the next fault hits a moving stream."""
            job.wait(lambda: job.daemon.serving([job.source_key, job.sink_key]), "both connectors to run")
            start, steps = progress(), (chance.randrange(5, 30), 0, 0)
            job.wait(lambda: all(now > then + step for now, then, step in zip(progress(), start, steps, strict=True)), "the stream to flow")

        with load(job.source, seed) as written:
            job.start()
            for kill in range(20):
                if kill == 5:
                    job.snapshot("*")
                if kill == 10:
                    job.wait(lambda: job.act("position") and all(job.state(job.source_key, t) == "streaming" for t in TABLES), "the snapshots")
                    snapshots = [job.snapshots(table) for table in TABLES]
                if kill == 14:
                    flows()
                    job.source.server.stop()
                    job.source.server.start()
                if kill % 3 == 0:
                    flows()
                    job.network.cut()
                flows()
                job.crash()
            flows()
        job.converges(*TABLES)
        self.assertEqual([job.snapshots(table) for table in TABLES], snapshots, "a later snapshot would hide a lost change")
        print(f"{len(written)} transactions\n{job.verify()}")
        for table in TABLES:
            source, target = job.printed(f"SELECT * FROM {table}")
            self.assertTrue(source)
            self.assertEqual(source, target)


if __name__ == "__main__":
    main()
