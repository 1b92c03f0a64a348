# SPDX-License-Identifier: Apache-2.0
"""Dumps a database as the lines of a script that recreates it, or describes its tables."""
import contextlib
import re
import sqlite3


def dump_postgres(server, database):
    lines = server.run("pg_dump", "--no-owner", "--inserts", database).splitlines()
    return [line for line in lines if line and not line.startswith(("--", "SET ", "SELECT pg_catalog.set_config", "\\"))]


def mysql_rows(sql, table):
    """Returns each row as one line of SQL literals."""
    def literal(name, kind, *_):
        if re.search("blob|binary|bit|point|geometry", kind):
            return f"IF(`{name}` IS NULL, 'NULL', CONCAT('x', QUOTE(HEX(BINARY `{name}`))))"
        return rf"REPLACE(CONVERT(QUOTE(`{name}`) USING utf8mb4), '\n', '\\n')"

    values = ", ".join(literal(*line.split("\t")) for line in sql(f"SHOW COLUMNS FROM `{table}`"))
    return sql(f"SELECT CONCAT_WS(', ', {values}) FROM `{table}`")


def dump_mysql(sql):
    """`sql` returns the output lines of a script. mariadb-dump is not in the client package that the tests install."""
    lines = []
    for table in sql("SHOW TABLES"):
        lines += ("\n".join(sql(f"SHOW CREATE TABLE `{table}`")).split("\t", 1)[1] + ";").splitlines()
        lines += [f"INSERT INTO `{table}` VALUES ({row});" for row in mysql_rows(sql, table)]
    return lines


def describe_sqlite(path):
    """Returns the `types` and the `rows` of each table but Sluice's own. A value's literal shows its storage class."""
    def describe(table):
        columns = [column[1:] for column in database.execute(f'PRAGMA table_info("{table}")')]
        return {"types": ["|".join(map(str, column)) for column in columns],
                "rows": [repr(row) for row in database.execute(f'SELECT * FROM "{table}" ORDER BY rowid')]}

    with contextlib.closing(sqlite3.connect(path)) as database:
        tables = database.execute("SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT GLOB '*sluice_*' ORDER BY 1").fetchall()
        return {table: describe(table) for table, in tables}
