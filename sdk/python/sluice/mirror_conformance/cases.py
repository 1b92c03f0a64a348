# SPDX-License-Identifier: Apache-2.0
"""The cases. Each has one table of its own name, which its SQL calls `$t`."""
import dataclasses
from collections.abc import Mapping, Sequence

# One script for both sources, or a script for each dialect.
Script = str | Mapping[str, str]


@dataclasses.dataclass(frozen=True)
class Case:
    name: str
    setup: Script
    first: Script = ""  # the two rounds of changes
    second: Script = ""
    crashes: Sequence[Script] = ()  # the daemon is killed while it applies each of these
    renamed_to: str = ""  # the table's name after the first round
    keeps_rows: bool = False  # readers must never see fewer rows during the two rounds


def _each(postgres: str, mysql: str) -> Script:
    return {"postgres": postgres, "mysql": mysql}


def _rows(count: int) -> str:
    return "INSERT INTO $t VALUES " + ", ".join(f"({n}, 'row {n}', {n})" for n in range(1, count + 1)) + ";"


def _churn(first: int, column: str) -> str:
    """Transactions that give another result if any is lost, repeated or applied out of order."""
    return "".join(f"""BEGIN; INSERT INTO $t (id, {column}, n) VALUES ({n}, 'new {n}', 0); UPDATE $t SET n = n + 1 WHERE id = {n % 7 + 1};
                       UPDATE $t SET id = id + 10000 WHERE id = {n - 1}; DELETE FROM $t WHERE id = {n + 9997}; COMMIT;"""
                   for n in range(first, first + 60))


_TABLE = "CREATE TABLE $t (id int PRIMARY KEY, v varchar(20), n int);"
_THREE = _TABLE + _rows(3)
_TOUCH = "UPDATE $t SET n = n + 10 WHERE id = 1;"
# PostgreSQL stores `big` out of line, and leaves it out of an update that does not change it.
_FILL_BIG = "INSERT INTO $t VALUES (1, repeat('a ', 3000), 0), (2, repeat('b ', 3000), 0), (3, repeat('c ', 3000), 0);"
_BIG = _each("CREATE TABLE $t (id int PRIMARY KEY, big text, n int); ALTER TABLE $t ALTER big SET STORAGE EXTERNAL;" + _FILL_BIG,
             "CREATE TABLE $t (id int PRIMARY KEY, big longtext, n int);" + _FILL_BIG)
_DAYS = "INSERT INTO $t VALUES (1, '2023-12-31'), (2, '2024-01-31'), (3, '2024-02-01'), (4, '2025-01-01');"
_TWINS = "INSERT INTO $t VALUES ('twin', 1), ('twin', 1), ('twin', 1), ('other', NULL), ('other', NULL), ('Twin', 2);"

_TYPES = """CREATE TABLE $t (id int PRIMARY KEY, ok boolean, small smallint, big bigint, price decimal(30, 2), ratio double precision,
                             "Odd name" varchar(40), day date, {});"""
_TYPED_ROWS = """INSERT INTO $t VALUES
    ({0}1, true, -32768, 9223372036854775807, 12345678901234567890.12, 0.1, 'é😀 ''"\\ $a', '2024-02-29', '2024-02-03 01:02:03.123456',
     '2031-12-31 23:59:59.5', {1}, '{{"a": [1, "b"]}}', '123e4567-e89b-12d3-a456-426614174000'),
    ({0}2, false, 0, -9007199254740993, -0.01, -1.5e300, '', '1969-12-31', '1969-12-31 23:59:59', '1971-01-01 00:00:00', '', '{{}}', NULL),
    ({0}3, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);"""
_POSTGRES_BYTES, _MYSQL_BYTES = "'\\x00ff27'", "x'00ff27'"

CASES = (
    Case("changes", _THREE,
         "INSERT INTO $t VALUES (4, 'd', 4), (5, 'e', 5); UPDATE $t SET v = NULL WHERE id = 1; DELETE FROM $t WHERE id IN (2, 5);",
         """BEGIN; UPDATE $t SET id = 9 WHERE id = 3; UPDATE $t SET id = 3 WHERE id = 4; INSERT INTO $t VALUES (4, 'reused', 0);
            DELETE FROM $t WHERE id = 1; INSERT INTO $t VALUES (1, 'again', NULL); COMMIT;"""),
    Case("unchanged_toast", _BIG, _TOUCH,
         "BEGIN; INSERT INTO $t VALUES (4, repeat('d ', 3000), 0); UPDATE $t SET n = 7; UPDATE $t SET big = NULL WHERE id = 2; COMMIT;"),
    Case("key_change_with_toast", _BIG, "UPDATE $t SET id = 9 WHERE id = 1;",
         """BEGIN; UPDATE $t SET id = 1 WHERE id = 2; UPDATE $t SET id = 2 WHERE id = 3; UPDATE $t SET id = 3, n = 1 WHERE id = 1;
            INSERT INTO $t VALUES (4, repeat('d ', 3000), 0); UPDATE $t SET id = 5 WHERE id = 4; COMMIT;"""),
    Case("truncated", _THREE, "INSERT INTO $t VALUES (4, 'd', 4); TRUNCATE $t; INSERT INTO $t VALUES (2, 'after', 0);", "TRUNCATE $t;"),
    # Neither server logs the rows of a partition. No condition describes those of a hash partition, so the source takes a snapshot.
    Case("missed_deletes",
         _each("""CREATE TABLE $t (id int PRIMARY KEY, v varchar(20), n int) PARTITION BY HASH (id);
                  CREATE TABLE part_0 PARTITION OF $t FOR VALUES WITH (MODULUS 2, REMAINDER 0);
                  CREATE TABLE part_1 PARTITION OF $t FOR VALUES WITH (MODULUS 2, REMAINDER 1);""" + _rows(5),
               "CREATE TABLE $t (id int PRIMARY KEY, v varchar(20), n int) PARTITION BY HASH (id) PARTITIONS 2;" + _rows(5)),
         _each("DROP TABLE part_1;", "ALTER TABLE $t TRUNCATE PARTITION p1;"), "UPDATE $t SET n = 0;"),
    Case("old_partition",
         _each("""CREATE TABLE $t (id int, day date, PRIMARY KEY (id, day)) PARTITION BY RANGE (day);
                  CREATE TABLE part_old PARTITION OF $t FOR VALUES FROM (MINVALUE) TO ('2024-02-01');
                  CREATE TABLE part_new PARTITION OF $t FOR VALUES FROM ('2024-02-01') TO (MAXVALUE);""" + _DAYS,
               """CREATE TABLE $t (id int, day date, PRIMARY KEY (id, day)) PARTITION BY RANGE COLUMNS (day)
                  (PARTITION part_old VALUES LESS THAN ('2024-02-01'), PARTITION part_new VALUES LESS THAN (MAXVALUE));""" + _DAYS),
         _each("DROP TABLE part_old;", "ALTER TABLE $t DROP PARTITION part_old;"), "DELETE FROM $t WHERE id = 4;"),
    # MySQL does not log the rows that a foreign key changes.
    Case("foreign_keys",
         """CREATE TABLE owners (id int PRIMARY KEY); INSERT INTO owners VALUES (1), (2), (3), (4);
            CREATE TABLE $t (owner int, id int, editor int, PRIMARY KEY (owner, id),
                             FOREIGN KEY (owner) REFERENCES owners (id) ON DELETE CASCADE ON UPDATE CASCADE,
                             FOREIGN KEY (editor) REFERENCES owners (id) ON DELETE SET NULL);
            INSERT INTO $t VALUES (1, 1, 3), (1, 2, NULL), (2, 1, 1), (2, 2, 3), (4, 1, 1);""",
         "DELETE FROM owners WHERE id = 1; UPDATE owners SET id = 1 WHERE id = 2;", "DELETE FROM owners WHERE id = 3;"),
    Case("self_reference",
         """CREATE TABLE $t (id int PRIMARY KEY, parent int, FOREIGN KEY (parent) REFERENCES $t (id) ON DELETE CASCADE);
            INSERT INTO $t VALUES (1, NULL), (2, 1), (3, 2), (4, 3), (5, NULL), (6, 5), (7, 6);""",
         "DELETE FROM $t WHERE id = 1;", "DELETE FROM $t WHERE id = 6;"),
    Case("add_column", _THREE, "ALTER TABLE $t ADD w varchar(20); INSERT INTO $t VALUES (4, 'd', 4, 'new');", "UPDATE $t SET w = 'set' WHERE id = 1;"),
    Case("add_with_default", _TABLE + _rows(1500), "ALTER TABLE $t ADD active int NOT NULL DEFAULT 7, ADD note varchar(20) DEFAULT 'it''s';",
         _TOUCH, keeps_rows=True),
    Case("add_computed", _TABLE + _rows(3000),
         _each("ALTER TABLE $t ADD luck int DEFAULT floor(9 * random());", "ALTER TABLE $t ADD luck int DEFAULT (n + 1);"), _TOUCH, keeps_rows=True),
    Case("widen", _THREE,
         _each("ALTER TABLE $t ALTER n TYPE bigint, ALTER v TYPE varchar(200);", "ALTER TABLE $t MODIFY n bigint, MODIFY v varchar(200);"),
         "INSERT INTO $t VALUES (4, repeat('w', 200), 9007199254740993);", keeps_rows=True),
    Case("rename_column", _THREE, "ALTER TABLE $t RENAME COLUMN v TO w;", "INSERT INTO $t VALUES (4, 'd', 4);" + _TOUCH, keeps_rows=True),
    Case("drop_column", _THREE, "ALTER TABLE $t DROP COLUMN v; INSERT INTO $t VALUES (4, 4);",
         "ALTER TABLE $t ADD v varchar(20); INSERT INTO $t VALUES (5, 5, 'returned');", keeps_rows=True),
    Case("swap_columns", "CREATE TABLE $t (id int PRIMARY KEY, a varchar(20), b varchar(20)); INSERT INTO $t VALUES (1, 'a', 'b'), (2, 'c', NULL);",
         _each("BEGIN; ALTER TABLE $t RENAME a TO x; ALTER TABLE $t RENAME b TO a; ALTER TABLE $t RENAME x TO b; COMMIT;",
               "ALTER TABLE $t RENAME COLUMN a TO b, RENAME COLUMN b TO a;"), "INSERT INTO $t (id, a, b) VALUES (3, 'e', 'f');", keeps_rows=True),
    Case("rename_key_column", _THREE, "ALTER TABLE $t RENAME COLUMN id TO code;", "UPDATE $t SET n = 0 WHERE code = 1; DELETE FROM $t WHERE code = 2;"),
    Case("change_key", _THREE,
         _each("ALTER TABLE $t DROP CONSTRAINT $t_pkey, ADD PRIMARY KEY (id, n); INSERT INTO $t VALUES (1, 'same id', 5);",
               "ALTER TABLE $t DROP PRIMARY KEY, ADD PRIMARY KEY (id, n); INSERT INTO $t VALUES (1, 'same id', 5);"),
         "UPDATE $t SET v = 'changed' WHERE n = 1; DELETE FROM $t WHERE id = 2;"),
    Case("rename_table", _THREE, "ALTER TABLE $t RENAME TO new_name; INSERT INTO new_name VALUES (4, 'd', 4);", "DELETE FROM new_name WHERE id = 1;",
         renamed_to="new_name"),
    Case("create_table", "", _TABLE, _rows(3)),
    Case("keyless", _each("CREATE TABLE $t (v varchar(20), n int); ALTER TABLE $t REPLICA IDENTITY FULL;" + _TWINS,
                          "CREATE TABLE $t (v varchar(20), n int);" + _TWINS),
         _each("DELETE FROM $t WHERE ctid = (SELECT min(ctid) FROM $t WHERE n = 1); UPDATE $t SET v = 'both' WHERE n IS NULL;",
               "DELETE FROM $t WHERE n = 1 LIMIT 1; UPDATE $t SET v = 'both' WHERE n IS NULL;"),
         "INSERT INTO $t VALUES ('twin', 1), (NULL, NULL); DELETE FROM $t WHERE n = 2;",
         crashes=["INSERT INTO $t VALUES ('again', 3); UPDATE $t SET n = n + 1 WHERE v = 'twin';" * 10] * 2),
    Case("types",
         _each(_TYPES.format("wall timestamp, moment timestamptz, raw bytea, doc jsonb, uid uuid") + _TYPED_ROWS.format(1, _POSTGRES_BYTES),
               _TYPES.format("wall datetime(6), moment timestamp(6) NULL, raw blob, doc json, uid char(36)") + _TYPED_ROWS.format(1, _MYSQL_BYTES)),
         _each(_TYPED_ROWS.format(2, _POSTGRES_BYTES), _TYPED_ROWS.format(2, _MYSQL_BYTES)), "UPDATE $t SET small = 1, id = id + 100;"),
    # A control character takes six bytes in JSON, so the event of row 6 exceeds the limit of 8 MiB.
    Case("large_event", _BIG, "INSERT INTO $t VALUES (4, repeat('large é ', 120000), 0), (6, repeat(concat('é ', repeat('\x02', 99)), 14200), 0);",
         "UPDATE $t SET n = 1, id = 5 WHERE id = 4;"),
    Case("crash", _TABLE + _rows(500),
         crashes=[_churn(1000, "v") + "ALTER TABLE $t RENAME COLUMN v TO w;" + _churn(1100, "w"),
                  _churn(1200, "w") + "ALTER TABLE $t ADD active int NOT NULL DEFAULT 7;" + _churn(1300, "w")]),
    # run.py does the rest of these.
    Case("held_table", _THREE, "INSERT INTO $t VALUES (100, 'rejected', 0); DELETE FROM $t WHERE id = 2;", _TOUCH),
    Case("second_job", _THREE, second=_TOUCH),
    Case("dropped_target", _THREE),
    Case("verify", _THREE),
    Case("new_target", _THREE),
)

# The tables that `mirror verify` compares.
VERIFIED = ("add_with_default", "change_key", "rename_table", "keyless", "types", "large_event", "verify")
