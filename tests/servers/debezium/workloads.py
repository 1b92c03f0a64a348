# SPDX-License-Identifier: Apache-2.0
"""The tables and changes of the differential test. A type has its SQL name and some values; the first is also its column default."""
import re

POSTGRES_TYPES = {
    "boolean": ["true", "false"],
    "smallint": ["7", "-32768"],
    "integer": ["-5", "2147483647"],
    "bigint": ["5000000000", "-9223372036854775808"],
    "oid": ["7", "4294967295"],
    "real": ["5.61", "'NaN'", "-1e30"],
    "double precision": ["0.1", "'-Infinity'", "1e-300"],
    "numeric(12,2)": ["19.9", "-1.28", "1.28", "0"],
    "numeric(40)": ["1", "-1234567890123456789012345678901234567890", "-256"],
    "numeric": ["1.50", "-0.000000001", "1000", "0.00"],
    "money": ["12.34", "-1234567.89"],
    "text": ["'it''s'", "E'\"\\\\\\n é😀'", "''"],
    "varchar(20)": ["'abc'"],
    "char(5)": ["'ab'"],
    "citext": ["'Abc'"],
    "bytea": [r"'\x00fbff10'", "''"],
    "bit(1)": ["B'1'", "B'0'"],
    "bit(12)": ["B'101000000011'", "B'000000000001'", "B'000000000000'"],
    "varbit(20)": ["B'1000000001'", "B'1'", "B'00'"],
    "varbit": ["B'101'"],
    "date": ["'2024-02-29'", "'1969-12-31'", "'9999-12-31'", "'infinity'"],
    "time": ["'12:34:56.789012'", "'00:00'"],
    "time(3)": ["'12:34:56.78'"],
    "time(0)": ["'23:59:59'"],
    "timetz": ["'12:34:56.5+02'", "'23:00-05:30'"],
    "timestamp": ["'2024-02-29 12:34:56.789012'", "'1969-12-31 23:59:59.9995'", "'2000-01-01'", "'-infinity'"],
    "timestamp(3)": ["'2024-02-29 12:34:56.78'"],
    "timestamp(0)": ["'2024-02-29 12:34:56'"],
    "timestamptz": ["'2024-02-29 12:34:56.78+02'", "'1950-01-01 00:00Z'", "'infinity'", "'-infinity'"],
    "timestamptz(3)": ["'2024-02-29 12:34:56.5Z'"],
    "timestamptz(0)": ["'2024-02-29 12:34:56Z'", "'12000-01-01 00:00Z'"],
    "interval": ["'1 hour'", "'1 year 2 months 3 days 04:05:06.75'", "'-3 days -00:01:01.5'", "'0'"],
    "uuid": ["'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'"],
    "json": ["'{\"a\":  [1, null]}'"],
    "jsonb": ["'{\"a\": 1}'"],
    "xml": ["'<a>b</a>'"],
    "inet": ["'127.0.0.1'"],
    "cidr": ["'127.0.0.0/8'"],
    "macaddr": ["'08:00:2b:01:02:03'"],
    "int4range": ["'[1,5)'"],
    "tstzrange": ["'[2024-01-01 00:00Z,)'"],
    "daterange": ["'empty'"],
    "point": ["'(1.5,-2)'"],
    "hstore": ["'a=>1'", "'a=>NULL, b=>\"x\\\"y\"'", "''"],
    "ltree": ["'a.b'"],
    "tsvector": ["'a:1 b:2'"],
    "mood": ["'sad'", "'glad'"],
    "quantity": ["5"],
    "price": ["1.5"],
    "integer[]": ["'{1,NULL,-3}'", "'{}'"],
    "bigint[]": ["'{1}'"],
    "boolean[]": ["'{t,f}'"],
    "float8[]": ["'{1.5}'"],
    "text[]": ["'{a}'", "ARRAY['a,b', 'NULL', NULL, '', 'q\"\\']"],
    "varchar(5)[]": ["'{a}'"],
    "numeric(6,2)[]": ["'{1.5,-2}'"],
    "numeric[]": ["'{1.5}'"],
    "date[]": ["'{2024-02-29}'"],
    "timestamp[]": ["'{2024-02-29 12:34:56.789}'"],
    "timestamptz[]": ["'{2024-02-29 12:34:56.789Z}'"],
    "uuid[]": ["'{a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11}'"],
    "jsonb[]": ["ARRAY['{\"a\": 1}'::jsonb]"],
    "mood[]": ["'{sad}'"],
}

MYSQL_TYPES = {
    "boolean": ["1", "0", "2"],
    "tinyint": ["-128"],
    "tinyint unsigned": ["255"],
    "smallint": ["-32768"],
    "smallint unsigned": ["65535"],
    "mediumint": ["-8388608"],
    "mediumint unsigned": ["16777215"],
    "int": ["-2147483648"],
    "int unsigned": ["4294967295"],
    "bigint": ["-9223372036854775808"],
    "bigint unsigned": ["9223372036854775807", "0"],
    "float": ["1.5", "5.61"],
    "float(7,2)": ["1.5", "5.61"],
    "double": ["0.1", "-1e300"],
    "decimal(12,2)": ["19.9", "-1.28", "1.28", "0"],
    "decimal(65,30)": ["1", "-12345678901234567890123456789012345.000000000000000000000000000001"],
    "decimal": ["-256"],
    "bit(1)": ["b'1'", "b'0'"],
    "bit(12)": ["b'101000000011'", "b'1'", "b'0'"],
    "bit(64)": ["b'1'", "18446744073709551615"],
    "year": ["2024", "1901"],
    "date": ["'2024-02-29'", "'1969-12-31'", "'9999-12-31'"],
    "time": ["'12:34:56'", "'00:00:00'"],
    "time(6)": ["'12:34:56.789012'"],
    "datetime": ["'2024-02-29 12:34:56'", "'1950-01-01'"],
    "datetime(3)": ["'2024-02-29 12:34:56.78'"],
    "datetime(6)": ["'2024-02-29 12:34:56.789012'", "'1969-12-31 23:59:59.9995'"],
    "timestamp": ["'2024-02-29 12:34:56'"],
    "timestamp(6)": ["'2024-02-29 12:34:56.78'", "'2000-01-01'"],
    "char(5)": ["'ab'"],
    "varchar(20)": ["'abc'", "'\"\\\\\\n é😀'", "''"],
    "varchar(5) charset latin1": ["'é'"],
    "text": ["'abc'"],
    "binary(4)": ["'abcd'", "x'00fb'"],
    "varbinary(8)": ["'ab'", "x'00fbff10'", "''"],
    "blob": ["x'00fbff10'"],
    "enum('sad','glad')": ["'glad'", "'sad'"],
    "set('a','b','c')": ["'a,c'", "''"],
    "json": ["'{\"a\": [1, null, \"b, c: d\"]}'", "'1.5'"],
    "geometry": ["ST_GeomFromText('LINESTRING(0 0, 1 1)')", "ST_GeomFromText('POINT(1 2)', 3857)"],
    "point": ["POINT(1.5, -2)", "ST_GeomFromText('POINT(1 2)', 3857)"],
}


def name_of(sql_type):
    return "c_" + re.sub(r"\W+", "_", sql_type.replace("[]", " array")).strip("_")


def insert_rows(types, first):
    rows = ", ".join(f"({first + row}, {', '.join(values[row % len(values)] for values in types.values())})" for row in range(4))
    return f"""INSERT INTO nullable VALUES {rows}; INSERT INTO required VALUES {rows};
               INSERT INTO nullable (id) VALUES ({first + 4}); INSERT INTO filled (id) VALUES ({first});"""


def create_tables(types, no_default, more_defaults):
    defaults = [f"{name_of(name)} {name} NOT NULL DEFAULT {values[0]}" for name, values in types.items() if name not in no_default]
    return f"""
        CREATE TABLE nullable (id int PRIMARY KEY, {", ".join(f"{name_of(name)} {name}" for name in types)});
        CREATE TABLE required (id int PRIMARY KEY, {", ".join(f"{name_of(name)} {name} NOT NULL" for name in types)});
        CREATE TABLE filled (id serial PRIMARY KEY, note varchar(9) DEFAULT 'none', {more_defaults}, {", ".join(defaults)});
        CREATE TABLE pairs (a int, b varchar(9), note text, PRIMARY KEY (b, a));
        CREATE TABLE dated (day date, amount decimal(5,2), at timestamp(6), PRIMARY KEY (day, amount, at));
        CREATE TABLE keyless (a int, b text);
        CREATE TABLE odd$name (id int PRIMARY KEY, odd$column int);
        CREATE TABLE steps (id int PRIMARY KEY);
        INSERT INTO steps VALUES (1); INSERT INTO keyless VALUES (0, 'old'); {insert_rows(types, 1)}"""


def changes(types):
    return insert_rows(types, 11) + """
        UPDATE nullable SET c_smallint = 1 WHERE id = 1; UPDATE required SET id = 20 WHERE id = 2;
        DELETE FROM nullable WHERE id = 3; DELETE FROM required WHERE id = 3; DELETE FROM filled WHERE id = 1;
        BEGIN; INSERT INTO pairs VALUES (1, 'x', 'one'), (2, 'x', 'two'); UPDATE pairs SET b = 'y' WHERE a = 1; COMMIT;
        INSERT INTO pairs VALUES (9, 'é😀\x1b"/', 'escapes');
        INSERT INTO dated VALUES ('2024-02-29', 1.5, '2024-02-29 12:00:00'); UPDATE dated SET amount = 2;
        INSERT INTO keyless VALUES (1, 'new'); UPDATE keyless SET b = NULL WHERE a = 1; DELETE FROM keyless WHERE a = 0;
        INSERT INTO odd$name VALUES (1, 2); TRUNCATE odd$name;"""


MIGRATIONS = [
    "ALTER TABLE pairs ADD COLUMN total decimal(5,1); INSERT INTO pairs VALUES (3, 'x', 'three', 1.5);",
    "ALTER TABLE pairs RENAME COLUMN note TO remark; UPDATE pairs SET remark = 'renamed' WHERE a = 2;",
    "ALTER TABLE pairs DROP COLUMN total; DELETE FROM pairs WHERE a = 3;",
]

TOASTED = {
    "text": "repeat('x', 2100)", "bytea": "repeat('x', 2100)::bytea", "jsonb": "to_jsonb(repeat('x', 2100))",
    "hstore": "hstore('a', repeat('x', 2100))", "text[]": "ARRAY[repeat('x', 2100)]", "integer[]": "array_fill(1, '{600}')",
    "bigint[]": "array_fill(1, '{300}')", "uuid[]": "array_fill(md5('')::uuid, '{150}')", "float8[]": "array_fill(1, '{300}')",
    "date[]": "array_fill('2000-01-01'::date, '{600}')", "numeric(6,2)[]": "array_fill(1, '{300}')",
}

# The first script runs before the capture starts.
POSTGRES = [
    """CREATE EXTENSION hstore; CREATE EXTENSION ltree; CREATE EXTENSION citext; CREATE TYPE mood AS ENUM ('sad', 'glad');
       CREATE DOMAIN quantity AS integer; CREATE DOMAIN price AS numeric(8,3);"""
    + create_tables(POSTGRES_TYPES, (), """made timestamptz NOT NULL DEFAULT now(), seen timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP,
        day date NOT NULL DEFAULT CURRENT_DATE, token uuid NOT NULL DEFAULT gen_random_uuid(), hash text NOT NULL DEFAULT md5('a'),
        counter bigint GENERATED ALWAYS AS IDENTITY""")
    + f"""ALTER TABLE keyless REPLICA IDENTITY FULL;
          CREATE TABLE toasted (id int PRIMARY KEY, n int, {", ".join(f"{name_of(name)} {name}" for name in TOASTED)});
          ALTER TABLE toasted {", ".join(f"ALTER {name_of(name)} SET STORAGE EXTERNAL" for name in TOASTED)};
          CREATE TABLE whole (LIKE toasted INCLUDING ALL); ALTER TABLE whole REPLICA IDENTITY FULL""",
    changes(POSTGRES_TYPES) + "".join(f"INSERT INTO {table} VALUES (1, 1, {', '.join(TOASTED.values())}); UPDATE {table} SET n = 2;"
                                      for table in ("toasted", "whole")),
    *MIGRATIONS,
]

MYSQL = [
    create_tables(MYSQL_TYPES, ("text", "blob", "json", "geometry", "point"),
                  "made timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP, seen datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6)"),
    changes(MYSQL_TYPES),
    *MIGRATIONS,
]

# Sluice's settings in the table `debezium`. Debezium's properties have dots for the underscores.
MODES = {
    "defaults": {},
    "strings": {"decimal_handling_mode": "string", "time_precision_mode": "isostring", "binary_handling_mode": "hex",
                "interval_handling_mode": "string", "bigint_unsigned_handling_mode": "precise", "hstore_handling_mode": "map"},
    "connect": {"decimal_handling_mode": "double", "time_precision_mode": "connect", "binary_handling_mode": "base64",
                "skipped_operations": "none"},
    "micros": {"time_precision_mode": "microseconds", "binary_handling_mode": "base64-url-safe"},
    "bare": {"schemas_enable": False, "time_precision_mode": "adaptive_time_microseconds"},
}


def properties_of(mode):
    return {name.replace("_", "."): str(value).lower() for name, value in mode.items()}
