# SPDX-License-Identifier: Apache-2.0
"""A migration that changes values without row events is noticed as soon as a cut-over asks for the source's position."""
import time

from tests.servers.postgres.mirror_case import PARTITIONS, MirrorCase, since
from tests.servers.postgres.prepared_schema_test import PreparedCase
from tests.support.command_line import main
from tests.support.postgres_server import VERSION

SCHEMA = PARTITIONS + """INSERT INTO items VALUES (1, 'a'), (1001, 'b'); CREATE TYPE mood AS ENUM ('ok');
    CREATE TABLE plain (id int PRIMARY KEY, n int, m mood); INSERT INTO plain VALUES (1, 1, 'ok');
    CREATE TABLE heir (PRIMARY KEY (id)) INHERITS (plain); INSERT INTO heir VALUES (2, 2, 'ok');
    CREATE TABLE high (LIKE items); INSERT INTO high VALUES (2001, 'c');"""
MIGRATIONS = [
    "ALTER TABLE plain ALTER n TYPE int USING n + 1",
    "ALTER TABLE items ALTER v TYPE text USING upper(v)",
    "ALTER TABLE plain ADD r float8 DEFAULT random()",
    "ALTER TABLE items ADD number serial",
    "ALTER TABLE plain ALTER n TYPE int USING n + 1; ALTER TABLE plain DROP r",
    "ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'",
    "ALTER TABLE items DROP number; ALTER TABLE items ATTACH PARTITION high FOR VALUES FROM (2000) TO (3000)",
    "ALTER TABLE items DETACH PARTITION middle",
    "TRUNCATE low",
]
COMPUTED = "CREATE TABLE items (id int PRIMARY KEY, g int GENERATED ALWAYS AS (id * 2) STORED); INSERT INTO items VALUES (1);"
RECREATE = "ALTER TABLE items DROP g, ADD g int GENERATED ALWAYS AS ({}) STORED"


def catch_up(job):
    """Waits as a cut-over does. Returns the seconds until the source had compared its catalog."""
    start = time.monotonic()
    current = job.act("position")["current"]
    job.wait(lambda: job.act("position")["compared"] >= current, "the source to compare its catalog")
    seconds = time.monotonic() - start
    job.settle()
    return seconds


class Followed(MirrorCase):
    def test_each_kind_is_followed_without_a_later_change(self):
        tables = ("items", "plain", "heir")
        job = self.job(SCHEMA, tables[:2], idle_interval="1h", mirror_protocol=3)
        job.start().converges(*tables, as_text=["m"])
        waits = []
        for migration in MIGRATIONS:
            job.source(migration)
            waits.append(catch_up(job))
            self.assertEqual(job.differences(*tables, as_text=["m"]), "", migration)
        print("seconds until compared:", " ".join(f"{wait:.2f}" for wait in waits))

    @since(18)
    def test_new_expression(self):
        job = self.mirror(COMPUTED, idle_interval="1h", mirror_protocol=3)
        job.source("ALTER TABLE items ALTER g SET EXPRESSION AS (id * 3)")
        catch_up(job)
        self.assertEqual(job.target("SELECT g FROM items"), [(3,)])


class Reported(PreparedCase):
    def test_renamed_label_of_a_prepared_enum(self):
        job = self.prepared(SCHEMA + "DROP TABLE high")
        job.start().converges("plain")
        job.source("ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'")
        job.follow(job.complains("plain.*fine", "ALTER TYPE"))
        job.converges("plain")

    @since(17)
    def test_new_expression_of_a_column_that_the_target_computes(self):
        job = self.prepared(COMPUTED)
        job.start().converges("items")
        job.target("ALTER TABLE items ALTER g SET EXPRESSION AS (id*2)")
        job.source("ALTER TABLE items ALTER g SET EXPRESSION AS (id * 3)")
        job.holds("items", 'expression of the generated column "g"', "same migration")
        job.target(RECREATE.format("id * 3"))
        job.converges("items")

    @since(18)
    def test_new_expression_under_a_new_name(self):
        job = self.prepared(COMPUTED)
        job.start().converges("items")
        job.source("ALTER TABLE items RENAME g TO h; ALTER TABLE items ALTER h SET EXPRESSION AS (id + id)")
        job.holds("items", 'expression of the generated column "h"', "ordinary column")
        job.target("ALTER TABLE items ALTER g DROP EXPRESSION")
        job.converges("items")

    def test_a_computed_column_that_is_added_again(self):
        job = self.prepared(COMPUTED)
        job.start().converges("items")
        with job.down():
            job.source(RECREATE.format("id * 3"))
        if VERSION < 18:  # later versions publish the new column, and the sink stores its values
            job.holds("items", 'expression of the generated column "g"', "same migration")
            job.target(RECREATE.format("3 * id"))
        job.converges("items")

    def test_migrations_that_keep_the_computed_values_equal_hold_nothing(self):
        job = self.prepared(COMPUTED)
        job.start().converges("items")
        job.target(RECREATE.format("3 * id"))
        for n, migration in enumerate((RECREATE.format("id * 3"), "ALTER TABLE items RENAME id TO number", RECREATE.format("number*3")), 2):
            job.source(migration, f"INSERT INTO items VALUES ({n})")
            catch_up(job)
            job.converges("items")


if __name__ == "__main__":
    main()
