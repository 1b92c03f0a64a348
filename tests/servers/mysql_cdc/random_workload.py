# SPDX-License-Identifier: Apache-2.0
"""Random changes and migrations for random_migrations.py. Each statement is chosen from the catalog as it is at that moment."""
import itertools
import re
from dataclasses import dataclass

import pymysql

WIDER = {"int": "bigint", "smallint": "int unsigned", "bigint": "decimal(24,2)", "decimal(8,2)": "decimal(12,2)", "decimal(12,2)": "decimal(14,4)",
         "varchar(12)": "varchar(40)", "varchar(40)": "text", "enum('v0','v1')": "enum('v0','v1','v2')", "date": "datetime"}
TYPES = ["int", "smallint", "decimal(8,2)", "varchar(12)", "varchar(12) CHARSET latin1", "text", "enum('v0','v1')", "date", "datetime"]
KEYS = 1000
SHAPES = {
    "keyed": "(id int PRIMARY KEY, n int, price decimal(8,2), body text)",
    "composite": "(region int, label varchar(12), id int, body text, n int, PRIMARY KEY (id, region))",
    "keyless": "(n int, kind enum('v0','v1'), body text)",
    "partitioned": "(id int PRIMARY KEY, n int, body text) PARTITION BY RANGE (id) ("
                   + ", ".join(f"PARTITION p{end} VALUES LESS THAN ({end})" for end in range(250, KEYS + 1, 250)) + ")",
}
# A random statement may collide with a key, not fit a type, miss a partition or break a rule of partitioning.
EXPECTED_ERRORS = {1048, 1054, 1062, 1075, 1138, 1264, 1265, 1292, 1366, 1406, 1503, 1508, 1526, 1659, 1690, 1737, 3855}


@dataclass
class Table:
    name: str
    partitions: list[str]
    columns: dict[str, str]
    key: list[str]

    @property
    def plain_columns(self):
        return [name for name in self.columns if name not in self.key]


class Workload:
    """With `listed`, the source captures only the tables that have the names of SHAPES."""

    def __init__(self, connection, chance, listed):
        self.cursor, self.chance, self.listed = connection.cursor(), chance, listed
        self.history = []
        self.numbers = itertools.count(1)

    def query(self, statement):
        self.cursor.execute(statement)
        return self.cursor.fetchall()

    def create_schema(self):
        for shape in SHAPES:
            self.create_table(shape, shape)

    def run(self, statement):
        """Returns whether the statement succeeded."""
        self.history.append(f"{statement};")
        try:
            self.query(statement)
        except pymysql.Error as error:
            if error.args[0] not in EXPECTED_ERRORS:
                raise
            self.history[-1] = f"-- failed with {error.args[0]}: {statement}"
            return False
        return True

    def transaction(self, steps, end="COMMIT"):
        xid = f"'{self.query('SELECT DATABASE()')[0][0]}'" if self.chance.random() < 0.15 else None
        self.run(f"XA START {xid}" if xid else "BEGIN")
        undone = self.chance.randrange(len(steps) * 4)
        for number, step in enumerate(steps):
            if number == undone:
                self.run("SAVEPOINT s")
            step()
            if number == undone:
                self.run("ROLLBACK TO s")
        for statement in [f"XA END {xid}", f"XA PREPARE {xid}", f"XA {end} {xid}"] if xid else [end]:
            self.run(statement)

    # The catalog

    def names(self):
        """The tables that the mirror must have."""
        return sorted(name for name, in self.query("SHOW TABLES") if not self.listed or name in SHAPES)

    def describe(self, name):
        columns = self.query(f"SHOW COLUMNS FROM {name}")
        partitions = re.findall(r"PARTITION `?(p\d+)", self.query(f"SHOW CREATE TABLE {name}")[0][1])
        return Table(name, partitions, {row[0]: re.sub(r"int\(\d+\)", "int", row[1]) for row in columns}, [row[0] for row in columns if row[3] == "PRI"])

    def fresh(self, prefix):
        return f"{prefix}{next(self.numbers)}"

    # Changes

    def value(self, kind):
        number = self.chance.randrange(4)
        choices = {"int": [number, 2_000_000], "smallint": [number], "bigint": [number, 3_000_000_000], "decimal": [number, "-0.05", "12.5"],
                   "enum": ["'v0'", "'v1'"], "date": [f"'2024-01-1{number}'"], "datetime": [f"'2024-01-01 10:00:0{number}'"]}
        values = choices.get(re.match("[a-z]+", kind)[0], [f"'v{number}'", f"'V{number} '", "''", "'it''s é'"])
        return "NULL" if self.chance.random() < 0.15 else str(self.chance.choice(values))

    def some_rows(self, table):
        return f"CRC32(CONCAT_WS(',', {', '.join(table.columns)})) & {self.chance.choice([1, 3, 7])} = {self.chance.randrange(2)}"

    def insert(self, table):
        first = self.chance.randrange(KEYS - 10)
        rows = [", ".join(str(first + row) if name in table.key else self.value(kind) for name, kind in table.columns.items())
                for row in range(self.chance.randint(1, 6))]
        twins = [] if table.key else rows[:1]
        self.run(f"{self.chance.choice(['INSERT', 'REPLACE'])} INTO {table.name} VALUES ({'), ('.join(rows + twins)})")

    def update(self, table):
        name = self.chance.choice(table.plain_columns or table.key)
        self.run(f"UPDATE {table.name} SET {name} = {name if name in table.key else self.value(table.columns[name])} WHERE {self.some_rows(table)}")

    def move_keys(self, table):
        if table.key:
            name = self.chance.choice(table.key)
            self.run(f"UPDATE {table.name} SET {name} = ({name} + {self.chance.randrange(KEYS)}) % {KEYS} WHERE {self.some_rows(table)}")

    def delete(self, table):
        self.run(f"DELETE FROM {table.name} WHERE {self.some_rows(table)} ORDER BY {', '.join(table.columns)} LIMIT {self.chance.choice([1, 99])}")

    def change(self, name=None):
        [action] = self.chance.choices([self.insert, self.update, self.move_keys, self.delete], [40, 30, 14, 14])
        action(self.describe(name or self.chance.choice(self.names())))

    # Migrations of columns and keys. Each returns clauses of ALTER TABLE, or nothing.

    def add_column(self, table):
        kind = self.chance.choice(TYPES)
        name = self.chance.choice([*(name for name in ("n", "body", "price") if name not in table.columns), self.fresh("c")])
        default = f"DEFAULT {self.value(kind)}" if kind != "text" and self.chance.random() < 0.4 else ""
        return f"ADD {name} {kind} {default} {self.chance.choice(['', 'FIRST', f'AFTER {next(iter(table.columns))}'])}"

    def drop_column(self, table):
        if len(table.plain_columns) > 1:
            name = self.chance.choice(table.plain_columns)
            return f"DROP {name}" + self.chance.choice(["", "", f", ADD {name} {self.chance.choice(TYPES)}"])
        return None

    def rename_column(self, table):
        name = self.chance.choice(list(table.columns))
        return self.chance.choice([f"RENAME COLUMN {name} TO {self.fresh('c')}", f"CHANGE {name} {self.fresh('c')} {table.columns[name]} FIRST"])

    def swap_columns(self, table):
        if len(table.plain_columns) > 1:
            one, two = self.chance.sample(table.plain_columns, 2)
            return f"RENAME COLUMN {one} TO {two}, RENAME COLUMN {two} TO {one}"
        return None

    def widen(self, table):
        names = [name for name, kind in table.columns.items() if kind in WIDER]
        return names and f"MODIFY {(name := self.chance.choice(names))} {WIDER[table.columns[name]]}"

    def convert(self, table):
        return table.plain_columns and f"MODIFY {self.chance.choice(table.plain_columns)} {self.chance.choice(['varchar(40)', 'text', 'bigint'])}"

    def change_key(self, table):
        if table.partitions:
            return None
        plain = "".join(f"MODIFY {name} {table.columns[name]} NOT NULL, " for name in table.key) + "DROP PRIMARY KEY"
        added = f"ADD {self.fresh('k')} int AUTO_INCREMENT PRIMARY KEY"
        return self.chance.choice([plain, f"{plain}, {added}"]) if table.key else added

    def rebuild(self, _):
        return self.chance.choice(["FORCE", "ENGINE = InnoDB", "COMMENT 'drop, add'", "CONVERT TO CHARACTER SET utf8mb4"])

    def alter(self, table):
        weights = {self.add_column: 4, self.drop_column: 2, self.rename_column: 2, self.swap_columns: 2, self.widen: 3, self.convert: 2,
                   self.change_key: 2, self.rebuild: 1}
        [action] = self.chance.choices(list(weights), list(weights.values()))
        if clauses := action(table):
            self.run(f"ALTER TABLE {table.name} {clauses}")

    # Migrations of tables

    def create_table(self, name, shape):
        self.run(f"CREATE TABLE {name} {SHAPES[shape]}")
        for _ in range(3):
            self.insert(self.describe(name))

    def add_table(self, table):
        if self.chance.random() < 0.5:
            self.run(f"CREATE TABLE {self.fresh('t')} AS SELECT * FROM {table.name}")
        else:
            self.create_table(self.fresh("t"), self.chance.choice(list(SHAPES)))

    def drop_table(self, table):
        self.run(f"DROP TABLE {table.name}")
        if self.listed or len(self.names()) < 3 or self.chance.random() < 0.3:
            self.create_table(table.name, self.chance.choice(list(SHAPES)))

    def truncate(self, table):
        self.run(f"TRUNCATE {table.name}")

    def rename_table(self, table):
        name = self.fresh("t")
        self.run(f"ALTER TABLE {table.name} RENAME TO {name}")
        self.change(name)
        if self.listed or self.chance.random() < 0.3:
            self.run(f"RENAME TABLE {name} TO {table.name}")

    def swap_tables(self, table):
        other = self.chance.choice([name for name in self.names() if name != table.name])
        self.run(f"RENAME TABLE {table.name} TO spare, {other} TO {table.name}, spare TO {other}")

    def migrate_online(self, table):
        """As gh-ost does."""
        ghost, old = f"_{table.name}_gho", f"_{table.name}_del"
        self.run(f"CREATE TABLE {ghost} LIKE {table.name}")
        self.run(f"INSERT INTO {ghost} SELECT * FROM {table.name}")
        self.alter(self.describe(ghost))
        self.run(f"RENAME TABLE {table.name} TO {old}, {ghost} TO {table.name}")
        self.run(f"DROP TABLE {old}")

    def change_partitions(self, _):
        if not (tables := [table for table in map(self.describe, self.names()) if table.partitions]):
            return
        table = self.chance.choice(tables)
        partition, action = self.chance.choice(table.partitions), self.chance.choice(["TRUNCATE", "DROP", "EXCHANGE"])
        if action == "EXCHANGE":
            name = self.fresh("t")
            self.run(f"CREATE TABLE {name} LIKE {table.name}")
            self.run(f"ALTER TABLE {name} REMOVE PARTITIONING")
            self.run(f"ALTER TABLE {name} FORCE")  # both must have no trace of an instant ALTER
            self.run(f"ALTER TABLE {table.name} FORCE")
            partition += f" WITH TABLE {name}"
        self.run(f"ALTER TABLE {table.name} {action} PARTITION {partition}")

    def log_differently(self, table):
        setting = self.chance.choice(["binlog_row_image = MINIMAL", "binlog_format = STATEMENT"])
        self.run(f"SET {setting}")
        self.change(table.name)
        self.run(f"SET {setting.split()[0]} = DEFAULT")

    def migrate(self):
        weights = {self.alter: 18, self.add_table: 1, self.drop_table: 1, self.truncate: 1, self.rename_table: 2, self.swap_tables: 1,
                   self.migrate_online: 2, self.change_partitions: 2, self.log_differently: 1}
        [action] = self.chance.choices(list(weights), list(weights.values()))
        action(self.describe(self.chance.choice(self.names())))
