# SPDX-License-Identifier: Apache-2.0
"""The benchmark's tables. Each column has a type, and an expression of the row number `n`."""
import re

from tests.servers.postgres.database import Database
from tests.support.postgres_server import Postgres

TYPES = "CREATE TYPE stage AS ENUM ('new', 'paid', 'sent')"
ORDERS = {
    "id": ("bigint", "n"),
    "customer": ("integer", "n * 7919 % 100000"),
    "status": ("text", "(ARRAY['new', 'paid', 'sent'])[1 + n % 3]"),
    "total": ("numeric(12, 2)", "n * 104729 % 100000 / 100.0"),
    "weight": ("double precision", "n * 31 % 9973 / 8.0"),
    "paid": ("boolean", "n % 3 > 0"),
    "due": ("date", "date '2024-01-01' + (n % 700)::int"),
    "placed": ("timestamptz", "timestamptz '2024-01-01' + n * interval '1.001 s'"),
    "email": ("text", "'user' || n * 7919 % 100000 || '@example.org'"),
    "note": ("text", "CASE WHEN n % 10 > 0 THEN 'Order of item ' || md5(n::text) || CASE WHEN n % 4 = 0 THEN ', gift' ELSE '' END END")}
DOCUMENTS = {name: ORDERS[name] for name in ("id", "customer", "total", "placed")} | {
    "stage": ("stage", f"{ORDERS['status'][1]}::stage"),
    "details": ("jsonb", "jsonb_build_object('sku', 'A-' || n % 5000, 'count', n % 9, 'gift', n % 4 = 0)"),
    "tags": ("text[]", "ARRAY['t' || n % 7, 'shop ' || n % 11]"),
    "digest": ("bytea", "decode(md5(n::text), 'hex')")}
TABLES = {"orders": ORDERS, "documents": DOCUMENTS}
MARIADB_LOAD = """CREATE TABLE orders (id bigint{key}, customer int, status varchar(10), total decimal(12, 2), weight double, paid boolean, due date,
                         placed datetime(6), email varchar(100), note text);
    LOAD DATA {local} INFILE '{csv}' INTO TABLE orders FIELDS TERMINATED BY ',' OPTIONALLY ENCLOSED BY '"' IGNORE 1 LINES
        (id, customer, status, total, weight, @paid, due, @placed, email, @note)
        SET paid = (@paid = 'true'), placed = substring_index(@placed, '+', 1), note = nullif(@note, '')"""
MARIADB_DIGEST = """SELECT count(*), sum(crc32(concat_ws('|', id, customer, status, CAST(total AS decimal(12, 2)), weight + 0e0, paid, due,
                                                     CAST(placed AS datetime(6)), email, note))) FROM orders"""


def create(table: str) -> str:
    return f"CREATE TABLE {table} ({', '.join(f'{name} {kind}' for name, (kind, _) in TABLES[table].items())})"


def add_key(table: str) -> str:
    return f"ALTER TABLE {table} ADD PRIMARY KEY (id)"


def insert(table: str, first: object, last: object) -> str:
    return f"INSERT INTO {table} SELECT {', '.join(value for _, value in TABLES[table].values())} FROM generate_series(({first})::bigint, {last}) n"


def digest(database: Database, table: str) -> object:
    """The row count and a checksum of all values. Tools choose different schemas and types, and an enum's hash depends on its database."""
    namespace = database.value(f"SELECT schemaname FROM pg_tables WHERE tablename = '{table}'")
    portable = {"boolean": "integer", "stage": "text"}
    values = ", ".join(f"{name}::{portable.get(kind, kind)}" for name, (kind, _) in TABLES[table].items())
    return database(f"SELECT count(*), sum(hash_record_extended(ROW({values}), 0)) FROM {namespace}.{table}")


def schema(server: Postgres, database: str) -> str:
    return re.sub(r"(?m)^\\.*", "", server.run("pg_dump", "--schema-only", database))


def require_equal(found: object, expected: object) -> None:
    if found != expected:
        raise SystemExit(f"the output differs from the input: it has {found} instead of {expected}")
