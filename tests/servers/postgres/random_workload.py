# SPDX-License-Identifier: Apache-2.0
"""Random changes and migrations for random_migrations.py. Each statement is chosen from the catalog as it is at that moment."""
import itertools
from dataclasses import dataclass

import psycopg2

from tests.servers.postgres.database import TOASTED

WIDER = {"integer": "bigint", "bigint": "numeric(24,2)", "numeric(8,2)": "numeric(12,4)", "character varying(12)": "character varying(40)",
         "character varying(40)": "text", "timestamp(0) without time zone": "timestamp(6) without time zone"}
TYPES = ["integer", "numeric(8,2)", "character varying(12)", "text", "text", "boolean", "timestamp(0) without time zone", "jsonb"]
SHAPES = {
    "keyed": "CREATE TABLE {0} (id int PRIMARY KEY, n int, price numeric(8,2), body text)",
    "composite": "CREATE TABLE {0} (region int, label varchar(12), id int, body text, n int, PRIMARY KEY (id, region))",
    "keyless": "CREATE TABLE {0} (n int, flag boolean, body text); ALTER TABLE {0} REPLICA IDENTITY FULL",
    "partitioned": "CREATE TABLE {0} (id int PRIMARY KEY, n int, body text) PARTITION BY RANGE (id)",
}
KEYS = 1000
RANGES = [f"FOR VALUES FROM ({start}) TO ({start + 250})" for start in range(0, KEYS, 250)]
# A random statement may collide with a key, miss a partition, meet a changed publication, or deadlock with the connector's DDL.
EXPECTED_ERRORS = ("22", "23", "40P01", "42704", "42710")


@dataclass
class Table:
    name: str
    partitioned: bool
    columns: dict[str, str]
    key: list[str]
    key_constraint: str | None

    @property
    def plain_columns(self):
        return [name for name in self.columns if name not in self.key]


class Workload:
    """`selection` is how the source finds its tables: "listed", "pattern", "schema" or "all".

    With `routine`, the migrations are those that can become bulk changes, so that few snapshots hide a misplaced one.
    """

    def __init__(self, database, chance, selection, routine=False):
        self.database, self.chance, self.selection, self.routine = database, chance, selection, routine
        self.publication = "own" if selection in ("schema", "all") else "sluice_capture"
        self.history = []
        self.numbers = itertools.count(1)
        self.in_transaction = False

    def create_schema(self):
        self.database("SET lock_timeout = '30s'; CREATE SCHEMA away")
        for shape in SHAPES:
            self.create_table(shape, shape)
        if self.publication == "own":
            what = "TABLES IN SCHEMA public" if self.selection == "schema" else "ALL TABLES"
            self.run(f"CREATE PUBLICATION own FOR {what} WITH (publish_via_partition_root)")

    def run(self, statement):
        """Returns whether the statement succeeded. A failure leaves an open transaction usable."""
        self.history.append(statement.replace(TOASTED, "TOASTED") + ";")
        try:
            self.database(f"SAVEPOINT step; {statement}; RELEASE step" if self.in_transaction else statement)
        except psycopg2.Error as error:
            if not (error.pgcode or "").startswith(EXPECTED_ERRORS):
                raise
            self.history[-1] = f"-- failed with {error.pgcode}: {self.history[-1]}"
            if self.in_transaction:
                self.database("ROLLBACK TO step; RELEASE step")
            return False
        return True

    def transaction(self, steps, end="COMMIT"):
        self.run("BEGIN")
        self.in_transaction = True
        for step in steps:
            step()
        self.in_transaction = False
        self.run(end)

    # The catalog

    def names(self, where="true"):
        """The tables that the mirror must have."""
        found = self.database(f"""SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'p')
                                  AND NOT relispartition AND {where} ORDER BY relname""")
        return [name for name, in found if self.selection != "listed" or name in SHAPES]

    def describe(self, name):
        [(kind, constraint)] = self.database(f"""SELECT relkind, conname FROM pg_class c LEFT JOIN pg_constraint
                                                 ON conrelid = c.oid AND contype = 'p' WHERE c.oid = '{name}'::regclass""")
        return Table(name, kind == "p", self.database.columns(name), self.database.key(name), constraint)

    def fresh(self, prefix):
        return f"{prefix}{next(self.numbers)}"

    # Changes

    def value(self, kind):
        chance, number = self.chance, self.chance.randrange(4)
        if chance.random() < 0.15:
            return "NULL"
        if kind == "text" and chance.random() < 0.3:
            return f"{number} || {TOASTED}"
        choices = {"integer": [number, 2_000_000], "bigint": [number, 3_000_000_000], "numeric": [number, "0.0049", "12.5"],
                   "boolean": ["true", "false"], "timestamp": [f"'2024-01-01 10:00:0{number}.25'"], "jsonb": [f"'[{number}]'", "'null'"],
                   "character varying(40)": [f"repeat('{number}', 40)"]}
        return str(chance.choice(choices.get(kind) or choices.get(kind.split("(")[0]) or [f"'v{number}'", "''", "'it''s é'"]))

    def some_rows(self):
        return f"hashtext(r::text) & {self.chance.choice([1, 3, 7])} = {self.chance.randrange(2)}"

    def insert(self, table, first=None, count=None):
        first = self.chance.randrange(KEYS - 10) if first is None else first
        rows = [", ".join(str(first + row) if name in table.key else self.value(kind) for name, kind in table.columns.items())
                for row in range(count or self.chance.randint(1, 6))]
        twins = [] if table.key else rows[:1]
        self.run(f"INSERT INTO {table.name} VALUES ({'), ('.join(rows + twins)}) ON CONFLICT DO NOTHING")

    def update(self, table):
        name = self.chance.choice(table.plain_columns or table.key)
        value = name if name in table.key else self.value(table.columns[name])
        self.run(f"UPDATE {table.name} r SET {name} = {value} WHERE {self.some_rows()}")

    def move_keys(self, table):
        if table.key:
            name = self.chance.choice(table.key)
            self.run(f"UPDATE {table.name} r SET {name} = ({name} + {self.chance.randrange(KEYS)}) % {KEYS} WHERE {self.some_rows()}")

    def delete(self, table):
        rows = self.some_rows()
        if not table.key and self.chance.random() < 0.5:
            rows = f"ctid = (SELECT ctid FROM {table.name} r ORDER BY r::text LIMIT 1)"  # one of several equal rows
        self.run(f"DELETE FROM {table.name} r WHERE {rows}")

    def truncate(self, table):
        self.run(f"TRUNCATE {table.name}")

    def change(self, name=None):
        [action] = self.chance.choices([self.insert, self.update, self.move_keys, self.delete, self.truncate], [40, 30, 14, 14, 2])
        action(self.describe(name or self.chance.choice(self.names())))

    # Migrations of columns and keys

    def add_column(self, table):
        kind = self.chance.choice(TYPES)
        default = self.chance.choice(["", f"DEFAULT {self.value(kind).replace(TOASTED, 'md5(1::text)')}"])
        unused = [name for name in ("n", "body", "price") if name not in table.columns]
        self.run(f"ALTER TABLE {table.name} ADD {self.chance.choice([*unused, self.fresh('c')])} {kind} {default}")

    def drop_column(self, table):
        if len(table.plain_columns) > 1:
            self.run(f"ALTER TABLE {table.name} DROP {self.chance.choice(table.plain_columns)}")

    def rename_column(self, table):
        self.run(f"ALTER TABLE {table.name} RENAME {self.chance.choice(list(table.columns))} TO {self.fresh('c')}")

    def swap_columns(self, table):
        if len(table.columns) > 1:
            one, two = self.chance.sample(list(table.columns), 2)
            self.run("; ".join(f"ALTER TABLE {table.name} RENAME {old} TO {new}" for old, new in ((one, "spare"), (two, one), ("spare", two))))

    def widen(self, table):
        names = [name for name in (table.plain_columns if table.partitioned else table.columns) if table.columns[name] in WIDER]
        if names:
            name = self.chance.choice(names)
            self.run(f"ALTER TABLE {table.name} ALTER {name} TYPE {WIDER[table.columns[name]]}")

    def rewrite(self, table):
        if table.plain_columns:
            name = self.chance.choice(table.plain_columns)
            target = self.chance.choice([f"text USING 'x' || {name}::text", f"integer USING length({name}::text)",
                                         f"{table.columns[name]} USING {self.value(table.columns[name]).replace(TOASTED, 'md5(1::text)')}"])
            self.run(f"ALTER TABLE {table.name} ALTER {name} DROP DEFAULT, ALTER {name} TYPE {target}")

    def change_key(self, table):
        column = self.fresh("k")
        drop = f"DROP CONSTRAINT {table.key_constraint}, " if table.key else ""
        choices = [f"{drop}ADD {column} serial, ADD PRIMARY KEY ({', '.join([*table.key, column])})"]
        if not table.partitioned:
            drop += "".join(f"ALTER {name} DROP NOT NULL, " for name in table.key)
            choices += [f"{drop}ADD {column} serial PRIMARY KEY, REPLICA IDENTITY DEFAULT", f"{drop}REPLICA IDENTITY FULL", "REPLICA IDENTITY FULL"]
        self.run(f"ALTER TABLE {table.name} {self.chance.choice(choices)}")

    # Migrations of tables

    def create_table(self, name, shape):
        self.run(SHAPES[shape].format(name))
        for bounds in RANGES if shape == "partitioned" else []:
            self.run(f"CREATE TABLE {self.fresh('p')} PARTITION OF {name} {bounds}")
        table = self.describe(name)
        for _ in range(3):
            self.insert(table)

    def add_table(self, _):
        if self.selection != "listed":
            unused = [name for name in SHAPES if name not in self.names()]
            self.create_table(self.chance.choice([*unused, self.fresh("t")]), self.chance.choice(list(SHAPES)))

    def drop_table(self, table):
        if self.run(f"DROP TABLE {table.name}") and (self.selection == "listed" or len(self.names()) < 3 or self.chance.random() < 0.3):
            self.create_table(table.name, self.chance.choice(list(SHAPES)))

    def rename_table(self, table):
        name = self.fresh("t")
        if self.run(f"ALTER TABLE {table.name} RENAME TO {name}"):
            self.change(name)
            if self.selection == "listed" or self.chance.random() < 0.3:
                self.run(f"ALTER TABLE {name} RENAME TO {table.name}")

    def swap_tables(self, table):
        if others := [name for name in self.names() if name != table.name]:
            one, two = table.name, self.chance.choice(others)
            self.run("; ".join(f"ALTER TABLE {old} RENAME TO {new}" for old, new in ((one, "spare"), (two, one), ("spare", two))))

    def change_partitions(self, _):
        if not (parents := self.names("relkind = 'p'")):
            return
        parent, bounds = self.describe(self.chance.choice(parents)), self.chance.choice(RANGES)
        first = RANGES.index(bounds) * 250 + self.chance.randrange(240)
        found = self.database(f"""SELECT relname FROM pg_inherits JOIN pg_class ON oid = inhrelid
                                  WHERE inhparent = '{parent.name}'::regclass AND pg_get_expr(relpartbound, oid) = '{bounds}'""")
        name = found[0][0] if found else self.fresh("p")
        action = self.chance.choice(["truncate", "drop", "detach", "return"] if found else ["create", "attach"])
        if action in ("truncate", "drop"):
            self.run(f"{action.upper()} TABLE {name}")
        elif action == "create":
            self.run(f"CREATE TABLE {name} PARTITION OF {parent.name} {bounds}")
            self.insert(parent, first)
        elif self.run(f"ALTER TABLE {parent.name} DETACH PARTITION {name}" if found else
                      f"CREATE TABLE {name} (LIKE {parent.name} INCLUDING INDEXES)"):
            self.insert(self.describe(name), first)
            if action != "detach":
                self.run(f"ALTER TABLE {parent.name} ATTACH PARTITION {name} {bounds}")

    def rotate_partition(self, _):
        """Removes a partition. Its rows' successors go to a new partition, or to the default one."""
        parent = self.describe("partitioned")
        found = self.database("""SELECT relname, pg_get_expr(relpartbound, oid) FROM pg_inherits JOIN pg_class ON oid = inhrelid
                                 WHERE inhparent = 'partitioned'::regclass ORDER BY 1""")
        bounds = self.chance.choice(RANGES)
        for name in [name for name, existing in found if existing == bounds]:
            self.run(self.chance.choice([f"DROP TABLE {name}", f"ALTER TABLE partitioned DETACH PARTITION {name}"]))
        successor = self.chance.choice([bounds, bounds, bounds, "DEFAULT", None])
        if successor and (successor == bounds or successor not in [existing for _, existing in found]):
            self.run(f"CREATE TABLE {self.fresh('p')} PARTITION OF partitioned {successor}")
        self.insert(parent, RANGES.index(bounds) * 250 + self.chance.randrange(240))

    def leave_publication(self, table):
        alter, name = f"ALTER PUBLICATION {self.publication}", table.name
        ways = [(f"{alter} SET (publish = 'insert')", name, f"{alter} SET (publish = 'insert, update, delete, truncate')")]
        if self.selection == "schema":
            ways += [(f"{alter} DROP TABLES IN SCHEMA public", name, f"{alter} ADD TABLES IN SCHEMA public"),
                     (f"ALTER TABLE {name} SET SCHEMA away", f"away.{name}", f"ALTER TABLE away.{name} SET SCHEMA public")]
        if self.publication != "own":
            ways += 2 * [(f"{alter} DROP TABLE {name}", name, f"{alter} ADD TABLE {name}")]
        elif not table.partitioned:
            ways += [(f"ALTER TABLE {name} SET UNLOGGED", name, f"ALTER TABLE {name} SET LOGGED")]
        leave, name_meanwhile, rejoin = self.chance.choice(ways)
        if self.run(leave):
            self.change(name_meanwhile)
            self.change(name_meanwhile)
            self.run(rejoin)

    def vacuum(self, table):
        if not self.in_transaction:
            self.run(f"VACUUM FULL {table.name}")

    def migrate(self):
        weights = {self.add_column: 4, self.drop_column: 2, self.rename_column: 2, self.swap_columns: 2, self.widen: 3, self.rewrite: 2,
                   self.change_key: 2, self.add_table: 1, self.drop_table: 1, self.rename_table: 2, self.swap_tables: 1,
                   self.change_partitions: 5, self.leave_publication: 2, self.vacuum: 1}
        if self.routine:
            weights = {self.add_column: 4, self.rename_column: 1, self.rotate_partition: 4}
        [action] = self.chance.choices(list(weights), list(weights.values()))
        action(self.describe(self.chance.choice(self.names())))
