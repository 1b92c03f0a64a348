# SPDX-License-Identifier: Apache-2.0
"""Random writes to tables with cascading foreign keys, through snapshots and kills. SLUICE_TEST_SEED repeats the statements."""
import contextlib
import random
import threading
from collections.abc import Callable, Iterator

import pymysql

from tests.servers.mysql_cdc.job import CaptureCase, MysqlDatabase, into_mysql_too
from tests.support.command_line import main
from tests.support.seed import choose_seed

BOTH = "ON DELETE CASCADE ON UPDATE CASCADE"
NULLS = "ON DELETE SET NULL ON UPDATE CASCADE"
SCHEMA = f"""CREATE TABLE orgs (id TINYINT PRIMARY KEY);
    CREATE TABLE teams (id INT PRIMARY KEY, org TINYINT, owner INT, FOREIGN KEY (org) REFERENCES orgs (id) {BOTH});
    CREATE TABLE users (id INT PRIMARY KEY, team INT, boss INT, FOREIGN KEY (team) REFERENCES teams (id) {BOTH},
        FOREIGN KEY (boss) REFERENCES users (id) ON DELETE SET NULL);
    ALTER TABLE teams ADD FOREIGN KEY (owner) REFERENCES users (id) {NULLS};
    CREATE TABLE posts (id INT PRIMARY KEY, author INT, up INT, FOREIGN KEY (author) REFERENCES users (id) {BOTH},
        FOREIGN KEY (up) REFERENCES posts (id) ON DELETE CASCADE);
    CREATE TABLE tags (code VARCHAR(9) PRIMARY KEY, team INT, FOREIGN KEY (team) REFERENCES teams (id) {BOTH});
    CREATE TABLE labels (id INT PRIMARY KEY, tag VARCHAR(9), post INT, FOREIGN KEY (tag) REFERENCES tags (code) {BOTH},
        FOREIGN KEY (post) REFERENCES posts (id) {NULLS});
    CREATE TABLE seats (member INT, day DATE, PRIMARY KEY (member, day), FOREIGN KEY (member) REFERENCES users (id) {BOTH});
    CREATE TABLE meals (id INT PRIMARY KEY, member INT, day DATE, FOREIGN KEY (member, day) REFERENCES seats (member, day) {NULLS});
    CREATE TABLE notes (n INT, author INT, FOREIGN KEY (author) REFERENCES users (id) ON DELETE CASCADE ON UPDATE SET NULL)"""
TABLES = ("teams", "users", "posts", "tags", "labels", "seats", "meals", "notes")  # `orgs` is not captured
REFUSALS = {1062, 1213, 1451, 1452, 1761, 1762}  # duplicates, deadlocks and foreign keys


def statement(chance: random.Random, grows: bool = False) -> str:
    def some(count: int) -> Callable[[], str]:
        return lambda: str(chance.randrange(count))

    def maybe(value: Callable[[], str]) -> str:
        return chance.choice(["NULL", value(), value()])

    def tag() -> str:
        return f"'{chance.choice('aA')}{chance.choice('bcdBCD')}'"

    def day() -> str:
        return f"'2024-01-0{chance.randint(1, 2)}'"

    def rows(make: Callable[[], str]) -> str:
        return ", ".join(f"({make()})" for _ in range(6))

    org, team, user, post, other = some(4), some(8), some(16), some(30), some(60)
    inserts = [f"orgs VALUES {rows(org)}", f"teams VALUES {rows(lambda: f'{team()}, {org()}, {maybe(user)}')}",
               f"users VALUES {rows(lambda: f'{user()}, {maybe(team)}, {maybe(user)}')}",
               f"posts VALUES {rows(lambda: f'{post()}, {user()}, {maybe(post)}')}", f"tags VALUES {rows(lambda: f'{tag()}, {team()}')}",
               f"labels VALUES {rows(lambda: f'{other()}, {tag()}, {maybe(post)}')}", f"seats VALUES {rows(lambda: f'{user()}, {day()}')}",
               f"meals VALUES {rows(lambda: f'{other()}, {user()}, {maybe(day)}')}", f"notes VALUES ({team()}, {user()})"]
    if grows or chance.random() < 0.7:
        return "INSERT IGNORE INTO " + chance.choice(inserts)
    table, key, value = chance.choice([("orgs", "id", org), ("teams", "id", team), ("users", "id", user), ("users", "id", user),
                                       ("posts", "id", post), ("posts", "id", post), ("tags", "code", tag), ("seats", "day", day)])
    where = f"WHERE {key} IN ({value()}, {value()}) LIMIT {chance.randint(1, 2)}"
    return chance.choice([f"DELETE FROM {table} {where}", f"UPDATE {table} SET {key} = {value()} {where}",
                          f"UPDATE IGNORE {table} SET {key} = {value()} {where}", f"REPLACE INTO teams VALUES ({team()}, {org()}, NULL)",
                          f"UPDATE posts SET up = {post()}, author = {user()} WHERE id = {post()}",
                          f"UPDATE users SET boss = {user()} WHERE id = {user()}"])


def attempt(cursor: pymysql.cursors.Cursor, text: str) -> None:
    try:
        cursor.execute(text)
    except pymysql.Error as error:
        if error.args[0] not in REFUSALS and "exceeds max depth" not in str(error) and "cascaded" not in str(error):
            raise


@contextlib.contextmanager
def load(database: MysqlDatabase, chance: random.Random) -> Iterator[list[int]]:
    """Yields a list that grows with each transaction."""
    written: list[int] = []
    errors: list[pymysql.Error] = []
    done = threading.Event()

    def write() -> None:
        with database.server.connect(database.name) as connection, connection.cursor() as cursor:
            while not done.wait(0.03):
                try:
                    cursor.execute("BEGIN")
                    for _ in range(chance.randint(1, 6)):
                        attempt(cursor, statement(chance))
                    cursor.execute("ROLLBACK" if chance.random() < 0.05 else "COMMIT")
                except pymysql.Error as error:
                    errors.append(error)
                written.append(0)

    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield written
    finally:
        done.set()
        thread.join()
    assert not errors, errors


@into_mysql_too
class RandomCascades(CaptureCase):
    whole_transactions = True

    def test_the_copy_stays_equal_without_another_snapshot(self) -> None:
        chance = random.Random(choose_seed())
        job = self.job(SCHEMA, mirror_protocol=3, exclude_tables=["orgs"], snapshot_chunk_rows=5)
        with job.source.server.connect(job.name) as connection, connection.cursor() as cursor:
            for _ in range(200):
                attempt(cursor, statement(chance, grows=True))
        job.start().converges(*TABLES)
        wanted = dict.fromkeys(TABLES, 1)

        def write_some(written: list[int]) -> None:
            goal = len(written) + chance.randint(10, 30)
            job.wait(lambda: len(written) > goal, "more transactions")

        # The comparison after each round catches a row that a later statement would repair.
        for round_ in range(4 if self.into_mysql else 10):
            with load(job.source, chance) as written:
                write_some(written)
                if round_ % 2 == 0:
                    job.crash()
                else:
                    leaf = chance.choice(["labels", "meals"])
                    job.snapshot(leaf)
                    wanted[leaf] += 1
                    job.wait(lambda leaf=leaf: job.snapshots(leaf) == wanted[leaf] and job.state(job.source_key, leaf) == "streaming", "the snapshot")
                write_some(written)
            job.settle()
            self.assertEqual(job.differences(*TABLES), "", job.report())
            self.assertEqual({table: job.snapshots(table) for table in TABLES}, wanted, job.report())
        job.verify()
        job.no_complaints()


if __name__ == "__main__":
    main()
