# SPDX-License-Identifier: Apache-2.0
"""Every type keeps its values: in snapshot rows, in streamed rows, and in both sinks."""
import json

from tests.servers.mysql_cdc.job import CaptureCase, into_mysql_too
from tests.support.command_line import main
from tests.support.mysql_server import FLAVOR


def texts(*values):
    return [(f"'{value}'", value) for value in values]


def numbers(*values):
    return [(str(value), value) for value in values]


# For each type: SQL literals, each with the value that its event has.
VALUES = {
    "YEAR": numbers(0, 1901, 2155),
    "TINYINT": numbers(-128, 127),
    "BIT(1)": [("1", "1"), ("0", "0")],
    "TINYINT UNSIGNED": numbers(255),
    "BOOLEAN": numbers(0, 1, 7),
    "SMALLINT UNSIGNED": numbers(65535),
    "MEDIUMINT": numbers(-8388608, -1, 8388607),
    "INT(8) ZEROFILL": numbers(0, 42, 4294967295),
    "BIGINT": numbers(-2**63, 2**63 - 1),
    "BIGINT UNSIGNED": numbers(2**63, 2**64 - 1),
    "DECIMAL(20,5)": texts("0.00000", "-0.00001", "123456789012345.67890", "-1000000000.10000"),
    "DECIMAL(65,30)": texts("9" * 35 + "." + "9" * 30, "-1." + "0" * 29 + "1"),
    "DECIMAL(4,4)": texts("0.1234", "-0.0001"),
    "DECIMAL(18,0) ZEROFILL": texts("0", "1000000000"),
    "FLOAT": numbers(0.1, 1.2345678, -3.4e38, 16777216),
    "DOUBLE": numbers(0.1, 1.7976931348623157e308, 5e-324, -1 / 3),
    "DOUBLE(10,2)": numbers(12.25, -0.5),
    "BIT(10)": [("5", "0000000101")],
    "BIT(64)": [("18446744073709551615", "1" * 64)],
    "DATE": texts("0000-00-00", "0001-01-01", "1582-10-10", "9999-12-31"),
    "DATETIME": texts("0000-00-00T00:00:00", "1000-01-01T00:00:00", "2024-03-31T02:30:00"),
    "DATETIME(6)": texts("9999-12-31T23:59:59.999999", "1969-12-31T23:59:59.000001"),
    "TIMESTAMP(3) NULL": [("'2024-02-03 06:32:03.5'", "2024-02-03T01:02:03.500Z"), ("0", "0000-00-00T00:00:00.000")],
    "TIME": texts("-838:59:59", "838:59:59", "00:00:00"),
    "TIME(1)": texts("-00:00:00.1", "-01:00:01.9"),
    "TIME(4)": texts("-00:00:00.0001", "24:00:00.5000"),
    "TIME(6)": texts("-00:00:01.000001", "100:00:00.000000"),
    "GEOMETRY": [("POINT(1, 2)", "\\x000000000101000000000000000000f03f0000000000000040")],
    "CHAR(255)": [("'😀 '", "😀"), *texts("")],
    "VARCHAR(10) CHARSET latin1": texts("é€ÿ\x81 "),
    "VARCHAR(300)": [("'\"\\\\\\n😀'", '"\\\n😀')],
    "TINYTEXT CHARSET cp1251": texts("привет"),
    "MEDIUMTEXT CHARSET sjis": texts("表aｱ日本"),
    "CHAR(4) CHARSET utf16": texts("a😀"),
    "LONGTEXT CHARSET gbk": texts("中文" * 100),
    "BINARY(4)": [("X'ff00'", "\\xff000000"), ("'a   '", "\\x61202020")],
    "VARBINARY(300)": [("X'00ff00'", "\\x00ff00"), ("''", "\\x")],
    "BLOB": [("REPEAT(X'80', 300)", "\\x" + "80" * 300)],
    "ENUM('2', '1', 'é,x', 'it''s') CHARSET latin1": [*texts("1", "é,x"), ("4", "it's"), ("'invalid'", "")],
    f"SET({', '.join(repr(f's{i}') for i in range(64))})": texts("", "s0,s63"),
    "JSON": texts('{"a": [1, -70000, 18446744073709551615, true, null], "bb": {"é": "😀"}}', "null", '"text"',
                  "[1.0, 0.1, 1e15, 100000000000000.0, 1e-16, 0.000000000000001, -1.5e300, []]", json.dumps({"long": ["x" * 70000, 100000]})),
}
if FLAVOR == "mariadb":
    VALUES |= {"UUID": texts("123e4567-e89b-12d3-a456-426614174000", "00000000-0000-0000-0000-000000000000"), "INET4": texts("10.0.0.0"),
               "INET6": texts("::", "::1", "1::2:3:4:5:6:7", "1:2:3:4:5:6:7:8", "::ffff:1.2.3.4", "fe80::"),
               "VARCHAR(900) COMPRESSED": texts("", "short", "x" * 800), "TEXT COLLATE utf8mb4_uca1400_ai_ci": texts("ü")}
else:
    VALUES["JSON NULL"] = [("JSON_ARRAY(1.25, DATE'2024-01-02', TIME'-01:02:03.5', TIMESTAMP'2024-01-02 03:04:05', X'ff', 'a\\n')",
                            '[1.25, "2024-01-02", "-01:02:03.500000", "2024-01-02 03:04:05.000000", "base64:type15:/w==", "a\\n"]')]
if FLAVOR == "9":
    VALUES = {"VECTOR(2)": [("TO_VECTOR('[1, 2]')", "\\x0000803f00000040")]} | VALUES

ROWS = [[values[row] if row < len(values) else ("NULL", None) for values in VALUES.values()] for row in range(7)]
COLUMNS = ", ".join(f"c{number} {kind}" for number, kind in enumerate(VALUES))


def insert(table, first_id):
    rows = ", ".join(f"({first_id + number}, {', '.join(literal for literal, _ in row)})" for number, row in enumerate(ROWS))
    return f"SET sql_mode = ''; INSERT INTO {table} VALUES {rows};"


class Events(CaptureCase):
    def test_snapshot_and_stream_give_the_exact_values(self):
        job = self.mirror(f"CREATE TABLE items (id INT PRIMARY KEY, {COLUMNS}); {insert('items', 0)}")
        job.source(insert("items", len(ROWS)))
        job.settle()
        events = job.events("items")
        self.assertEqual("".join(event["op"] for event in events), "t" + "r" * len(ROWS) + "c" * len(ROWS), job.report())
        wrong = [(event["op"], kind, str(event["after"][f"c{number}"])[:200]) for event, row in zip(events[1:], ROWS * 2, strict=True)
                 for number, kind in enumerate(VALUES) if event["after"][f"c{number}"] != row[number][1]]
        self.assertFalse(wrong)


@into_mysql_too
class Mirrors(CaptureCase):
    def test_every_value_arrives_and_identifies_its_row(self):
        job = self.mirror(f"CREATE TABLE items (id INT PRIMARY KEY, {COLUMNS}); CREATE TABLE keyless (id INT, {COLUMNS});"
                          f"{insert('items', 0)} {insert('keyless', 0)}")
        for table in ("items", "keyless"):
            job.source(f"{insert(table, 10)} UPDATE {table} SET id = id + 100")
        job.settle()
        self.assertEqual(job.complaints(), [])
        self.assertNotIn("not compared", job.verify())
        self.assertEqual((job.snapshots("items"), job.snapshots("keyless")), (1, 1))
        job.snapshot("*")
        job.settle()
        job.verify()
        if not self.into_mysql:
            column = {kind: f"c{number}::text" for number, kind in enumerate(VALUES)}
            self.assertEqual(job.target(f"SELECT {column['DATE']}, {column['TIME']}, {column['BIGINT UNSIGNED']} FROM items WHERE id = 100"),
                             [("-infinity", "-838:59:59", str(2**63))])

    def test_every_key_type_is_read_once_in_chunks_and_can_be_repaired(self):
        kinds = ["BIGINT UNSIGNED", "DECIMAL(20,5)", "YEAR", "DATE", "DATETIME", "TIME(1)", "BINARY(4)", "CHAR(255)", "BIT(1)", "FLOAT",
                 "TIMESTAMP(3) NULL", *(["UUID", "INET6"] if FLAVOR == "mariadb" else [])]
        script = "SET sql_mode = '';"
        for number, kind in enumerate(kinds):
            rows = ", ".join(f"({literal}, {second}, 0)" for literal, _ in VALUES[kind] for second in (1, 2))
            script += f"CREATE TABLE t{number} (a {kind.removesuffix('NULL')}, b INT, v INT, PRIMARY KEY (a, b {'DESC' * (number == 0)}));"
            script += f"INSERT INTO t{number} VALUES {rows};"
        job = self.mirror(script, snapshot_chunk_rows=1)
        job.verify()
        for number, kind in enumerate(kinds):
            self.assertIn(f"`t{number}` is complete: {2 * len(VALUES[kind])} rows", job.daemon.log())
            job.source(f"SET sql_mode = '', sql_log_bin = 0; DELETE FROM t{number} WHERE b = 1; UPDATE t{number} SET v = 1")
        job.verify("--repair")
        for number, kind in enumerate(kinds):
            self.assertEqual(job.target(f"SELECT b, v FROM t{number}"), [(2, 1)] * len(VALUES[kind]), kind)


if __name__ == "__main__":
    main()
