# SPDX-License-Identifier: Apache-2.0
"""The tables of each source database, their rows before the snapshot, and the changes after it. A row in `done` is the last change."""

COMMON_TABLES = """
CREATE TABLE keyless (n int, amount decimal(6,2), note varchar(20));
CREATE TABLE emptied (id int PRIMARY KEY);
CREATE TABLE grown (id int PRIMARY KEY);
CREATE TABLE churn (id varchar(20) PRIMARY KEY, n int);
CREATE TABLE done (id int PRIMARY KEY);
"""
COMMON_CHANGES = """
INSERT INTO keyless VALUES (1, 1.5, 'a'), (1, 1.5, 'a'), (2, NULL, NULL), (3, 0, '');
UPDATE keyless SET note = 'b' WHERE n = 2; DELETE FROM keyless WHERE n = 3;
TRUNCATE emptied; INSERT INTO emptied VALUES (1); TRUNCATE emptied; INSERT INTO emptied VALUES (2);
INSERT INTO grown VALUES (1); ALTER TABLE grown ADD COLUMN day date; INSERT INTO grown VALUES (2, '2024-03-01');
BEGIN; INSERT INTO churn VALUES ('a', 1), ('b', 1); DELETE FROM churn; INSERT INTO churn VALUES ('a', 2); UPDATE churn SET n = 3; COMMIT;
INSERT INTO outbox VALUES (1, 'order', '7', '{"a": 1}'); DELETE FROM outbox;
INSERT INTO done VALUES (1);
"""
OUTBOX = "CREATE TABLE outbox (id int PRIMARY KEY, aggregatetype text, aggregateid text, payload json);"
KEY_CHANGES = "UPDATE keyed SET id = 9.5 WHERE n = 1; DELETE FROM keyed WHERE n = 2; UPDATE keyed SET n = 4 WHERE n = 3;"

POSTGRES_TABLES = COMMON_TABLES + OUTBOX + """
ALTER TABLE keyless REPLICA IDENTITY FULL;
CREATE EXTENSION hstore;
CREATE TYPE mood AS ENUM ('calm', 'wild');
CREATE TABLE scalars (id int PRIMARY KEY, flag bool, small smallint, big bigint, single real, wide float8, price numeric(30,10), free numeric,
  note text, padded char(5), raw bytea, u uuid, json_doc jsonb, feel mood, address inet, json_numbers int[], json_words text[]);
CREATE TABLE times (id int PRIMARY KEY, day date, at timestamp, at3 timestamp(3), zoned timestamptz, opens time, opens3 time(3));
CREATE TABLE bits (id int PRIMARY KEY, bit1 bit(1), bit16 bit(16));
CREATE TABLE shapes (id int PRIMARY KEY, spot point);
CREATE TABLE keyed (id numeric(6,2), day date, raw bytea, at timestamp, n int, PRIMARY KEY (id, day, raw, at));
CREATE TABLE toasted (id int PRIMARY KEY, n int, note text, raw bytea, json_doc jsonb, json_words text[], json_numbers int[], json_days date[]);
CREATE TABLE special (id int PRIMARY KEY, day date, at timestamp, zoned timestamptz, wide float8, span interval, opens timetz, pairs hstore,
  cash money, page xml, during int4range, days date[], prices numeric(5,2)[]);
"""


def postgres_rows(first):
    return rf"""
INSERT INTO scalars VALUES ({first}, true, -32768, 9223372036854775807, 1.5, 1e-300, -12345678901234567890.0123456789, 1e-20, 'é😀''\', 'ab',
  '\x00ff', '0b5d2c1e-7f3a-4b8e-9c6d-1a2b3c4d5e6f', '{{"a": [1, null]}}', 'wild', '10.0.0.1', '{{1,NULL}}', '{{"a,b","c\"d"}}');
INSERT INTO scalars (id, json_doc, raw) VALUES ({first + 1}, '"text"', ''), ({first + 2}, 'true', NULL), ({first + 3}, NULL, NULL);
INSERT INTO times VALUES ({first}, '1969-12-31', '1899-06-15 23:12:35.123897', '9999-12-31 23:59:59.999', '2024-03-01 12:00:00.5+01',
  '23:59:59.999999', '00:00:00.001');
INSERT INTO bits VALUES ({first}, '1', '0000000100000010'), ({first + 1}, '0', '1111111110000000');
INSERT INTO shapes VALUES ({first}, '(1.5,-2.25)');
INSERT INTO special VALUES ({first}, '2024-03-01', '2024-03-01', '2024-03-01', 'NaN', '100:00:00.5', '12:00:00.5+00', 'a=>"b\"c", d=>NULL',
  12.34, '<a/>', '[1,5)', '{{2024-03-01}}', '{{1.50,NULL}}');
INSERT INTO special (id, day, at, zoned) VALUES ({first + 1}, 'infinity', 'infinity', 'infinity'), ({first + 2}, '-infinity', '-infinity', '-infinity'),
  ({first + 3}, '0044-03-15 BC', '0044-03-15 BC', '0044-03-15 BC'), ({first + 4}, '10000-01-01', '10000-01-01', '10000-01-01');
"""


POSTGRES_ROWS = postgres_rows(1) + r"""
INSERT INTO keyed SELECT n / 4.0, '1969-12-31', '\x00ff', '2024-03-01 12:00:00.000001', n FROM generate_series(1, 3) n;
INSERT INTO toasted SELECT id, 0, string_agg(word, ''), string_agg(word, '')::bytea, jsonb_agg(word), array_agg(word), array_agg(hashtext(word)),
    array_agg(date '5000-01-01' + hashtext(word) % 1000000)
  FROM generate_series(1, 2) id, (SELECT md5(i::text) FROM generate_series(1, 1000) i) words(word) GROUP BY id;
"""
POSTGRES_CHANGES = postgres_rows(11) + KEY_CHANGES + """
UPDATE toasted SET n = 1; UPDATE toasted SET id = 3 WHERE id = 2;
SELECT pg_logical_emit_message(true, 'note', 'hello');
""" + COMMON_CHANGES

MYSQL_TABLES = COMMON_TABLES + OUTBOX + """
CREATE TABLE scalars (id int PRIMARY KEY, flag bool, tiny tinyint unsigned, medium int unsigned, big bigint unsigned, single float, wide double,
  price decimal(65,30), note text, latin varchar(9) CHARSET latin1, padded char(5), raw blob, fixed binary(4), json_doc json,
  feel enum('calm', 'wild'), tags set('a', 'b'), born year);
CREATE TABLE times (id int PRIMARY KEY, day date, at datetime(6), at0 datetime, zoned timestamp(3) NULL, span time(6));
CREATE TABLE bits (id int PRIMARY KEY, bit1 bit(1), bit9 bit(9), bit64 bit(64));
CREATE TABLE shapes (id int PRIMARY KEY, spot point, area geometry);
CREATE TABLE keyed (id decimal(6,2), day date, raw varbinary(4), at datetime(6), n int, PRIMARY KEY (id, day, raw, at));
"""


def mysql_rows(first):
    return f"""
INSERT INTO scalars VALUES ({first}, true, 255, 4294967295, 9223372036854775807, 1.5, 1e-300, -12345678901234567890.0123456789, 'é😀''', 'é',
  'ab', X'00ff', X'0100', '{{"a": [1, null]}}', 'wild', 'a,b', 2155);
INSERT INTO scalars (id, json_doc, raw) VALUES ({first + 1}, '"text"', ''), ({first + 2}, 'true', NULL), ({first + 3}, NULL, NULL);
INSERT INTO times VALUES ({first}, '1969-12-31', '1899-06-15 23:12:35.123897', '9999-12-31 23:59:59', '2011-11-12 16:00:00.5', '-838:59:59'),
  ({first + 1}, NULL, NULL, NULL, NULL, '100:00:00.000001');
INSERT INTO bits VALUES ({first}, 1, b'101010101', 18446744073709551615), ({first + 1}, 0, 0, 258);
INSERT INTO shapes VALUES ({first}, POINT(1.5, -2.25), ST_GeomFromText('LINESTRING(1 2, 3 4)', 4326));
"""


MYSQL_ROWS = mysql_rows(1) + "".join(f"INSERT INTO keyed VALUES ({n / 4}, '1969-12-31', X'00ff', '2024-03-01 12:00:00.000001', {n});" for n in (1, 2, 3))
MYSQL_CHANGES = mysql_rows(11) + KEY_CHANGES + COMMON_CHANGES
