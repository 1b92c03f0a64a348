# SPDX-License-Identifier: Apache-2.0
"""A mirror keeps neither the working tables of migrations nor the values of derived columns whose input is gone.

Usage: BUILD ADAPTER SOURCE [unittest's arguments], with sdk/python in PYTHONPATH.
"""
import contextlib
import importlib
import json
import secrets
import sys
import tempfile
import tomllib
import unittest
from decimal import Decimal
from pathlib import Path

from sluice.mirror_conformance.job import Job, Product, _edit
from sluice.mirror_conformance.processes import wait
from sluice.mirror_conformance.sources import SOURCES
from tests.support.command_line import BUILD, PROGRAM
from tests.support.faulty_proxy import FaultyProxy

ADAPTER, DIALECT = sys.argv[2:4]
PATIENCE = 120
TRANSFORMS = """transforms = [
  { type = "add_fields", copy = { "after.coupon" = "after.doc.coupon", "after.total" = "after.doc.total", "after.tag" = "after.meta.tag" } },
  { type = "add_fields", fields = { "after.size" = "large" }, when = { field = "after.n", at_least = 10 } },
  { type = "add_fields", fields = { "after.origin" = "insert" }, when = { field = "op", equals = "c" } },
  { type = "lookup", file = "names.csv", field = "after.meta.tag", key_column = "tag", value_column = "name", target = "after.name" },
  { type = "jq", program = 'if .after.n == 10 then .after.ten = "yes" else . end' },
]
"""
DERIVED = ("coupon", "total", "tag", "size", "name", "ten")
LARGE = '{ field = "after.n", at_least = 10 }'
ON_INSERT = '{ type = "add_fields", copy = { "after.first_n" = "after.n" }, when = { field = "op", equals = "c" } }'
TEN = """{ type = "jq", program = 'if .after.n == 10 then .after.ten = "yes" else . end' }"""
PYTHON = '{ type = "python", script = "steps.py" }'
SCRIPT = """
def transform(record):
    if record.value["op"] in "cru" and record.value["after"]["n"] >= 10:
        record.value["after"]["size"] = "large"
    return record
"""


def rebuild(table, working, column):
    """The first half of a migration that adds a column."""
    return f"""CREATE TABLE {working} (id int PRIMARY KEY, v varchar(20), {column} int);
               INSERT INTO {working} SELECT id, v, id FROM {table};"""


def replace(table, working):
    return f"DROP TABLE {table}; ALTER TABLE {working} RENAME TO {table};"


class Leftovers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.source = SOURCES[DIALECT](cls.enterClassContext(contextlib.ExitStack()), None, None)

    def setUp(self):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="sluice-leftovers-")))
        self.database = f"shop_{secrets.token_hex(4)}"
        self.source.create(self.database)
        self.addCleanup(self.source.drop, self.database)  # PostgreSQL has ten replication slots
        (directory / "copy").mkdir()
        adapter = importlib.import_module(f"tests.servers.mirror_conformance.{ADAPTER}").Adapter
        self.destination = adapter(f"copy_{secrets.token_hex(4)}", directory / "copy")
        self.job = Job(Product(PROGRAM, [BUILD / "plugins"]), directory / "job", self.source, self.database, self.destination)
        self.addCleanup(self.job.kill)

    def sql(self, script):
        self.source.sql(self.database, script)

    def create(self, *tables):
        self.sql("".join(f"CREATE TABLE {name} (id int PRIMARY KEY, v varchar(20)); INSERT INTO {name} VALUES (1, 'a'), (2, 'b');" for name in tables))

    def copies(self):
        """By their names at the source. The shortest name is the table's own, and a longer one that of its view."""
        names = sorted(self.destination.tables(), key=len, reverse=True)
        return {name.split(".")[-1]: name for name in names if "sluice" not in name and "checkpoints" not in name}

    def eventually(self, problem):
        found = ""

        def is_solved():
            nonlocal found
            self.job.flush()
            try:
                found = problem()
            except Exception as error:  # of any client, for a table that has yet to appear
                found = repr(error)
            return not found

        if not wait(is_solved, PATIENCE, 0.2):
            self.fail(f"{found}\n{self.job.log_tail()}")

    def converge(self, kept=(), warnings=()):
        """The destination has the source's tables and those in `kept`. Each warning contains one of `warnings`, and each of those occurs."""
        expected = self.source.read(self.database)

        def problem():
            status, copies = self.job.status(), self.copies()
            named = {text: [name for name in warnings if "mirror.dropped" in text and name in text] for text in status.complaints}
            if not all(named.values()) or {name for names in named.values() for name in names} != set(warnings):
                return f"the warnings are {status.complaints}"
            if copies.keys() != {*expected, *kept} or {*status.source_states.values(), *status.sink_states.values()} != {"streaming"}:
                return f"the tables are {sorted(copies)}: {status}"
            return "".join(table.difference(list(self.destination.rows(copies[name]))) for name, table in expected.items())

        self.eventually(problem)

    def test_a_table_that_is_renamed_over_another_leaves_no_copy(self):
        self.create("users", "orders", "items")
        self.job.start()
        self.sql(rebuild("users", "users_next", "a") + rebuild("orders", "orders_next", "a"))
        self.converge()
        swap = {"mysql": "RENAME TABLE orders TO orders_before, orders_next TO orders;",
                "postgres": "BEGIN; ALTER TABLE orders RENAME TO orders_before; ALTER TABLE orders_next RENAME TO orders; COMMIT;"}
        self.sql(replace("users", "users_next") + swap[DIALECT] + "INSERT INTO users VALUES (3, 'c', 3);")
        self.converge()
        self.sql(rebuild("items", "work_0", "a"))
        self.converge()
        self.job.kill()
        missed = [("users", "users_next", "b"), ("users", "work_1", "c"), ("users", "users_next", "d")]
        # PostgreSQL logs no rename, so there work_0 would look like a table that was only dropped.
        missed += [("items", "work_2", "b")] * (DIALECT == "mysql")
        self.sql(replace("items", "work_0") + "".join(rebuild(table, working, column) + replace(table, working) for table, working, column in missed))
        self.job.start()
        self.converge()

    def test_a_kill_during_the_rename_leaves_no_copy(self):
        tables = [f"t{n}" for n in range(6)]
        self.create(*tables)
        self.job.start()
        self.sql("".join(rebuild(name, name + "_next", "a") for name in tables))
        self.converge()
        self.sql("".join(replace(name, name + "_next") for name in tables))
        self.assertTrue(wait(lambda: self.job.flush() or len(self.copies()) < 2 * len(tables), PATIENCE, 0.005))
        self.job.kill()
        self.job.start()
        self.converge()

    def test_a_copy_that_others_use_stays_and_is_named(self):
        uses = {name: use for name in ("insert", "add_view", "add_foreign_key") if (use := getattr(self.destination, name, None))}
        self.create(*(f"with_{name}" for name in uses), "unused")
        self.job.start()
        self.sql("".join(rebuild(table, table + "_next", "a") for table in self.source.read(self.database)))
        self.converge()
        for name, use in uses.items():
            use(self.copies()[f"with_{name}_next"])
        others = self.copies().keys() - self.source.read(self.database).keys()
        kept = [f"with_{name}_next" for name in uses]
        self.sql("".join(replace(table.removesuffix("_next"), table) for table in [*kept, "unused_next"]))
        self.converge(kept=[*kept, *others], warnings=kept)
        self.job.kill()
        self.job.start()
        self.converge(kept=[*kept, *others], warnings=kept)

    def tune_source(self, old, new):
        path = self.job.files["source"]
        path.write_text(path.read_text().replace(old, new, 1))

    def test_a_table_that_is_replaced_twice_unseen_leaves_no_copy(self):
        self.create("users", "orders", "items", "archive")
        self.job.start()
        first = {"users": "users_new", "orders": "_alembic_tmp_orders", "items": "work"}
        self.sql("".join(rebuild(table, working, "a") for table, working in first.items()))
        self.converge()
        self.job.kill()
        self.sql("".join(replace(table, working) + rebuild(table, working, "b") + replace(table, working) for table, working in first.items()))
        self.job.start()
        # Only MySQL logs renames, and nothing else tells `work` from a table that was dropped.
        unknown = ["work"] * (DIALECT == "postgres")
        self.converge(kept=unknown, warnings=unknown)

    def test_a_name_that_is_taken_and_left_before_its_snapshot_leaves_no_copy(self):
        self.create("users")
        self.sql(rebuild("users", "work", "a"))
        self.job.start()
        self.converge()
        self.job.kill()
        self.sql(replace("users", "work") + rebuild("users", "work", "b"))
        # A MySQL source follows the statements in order.
        with self.overtaking("work") if DIALECT == "postgres" else contextlib.nullcontext():
            self.job.start()
            self.eventually(lambda: "" if all(row.get("a") for row in self.destination.rows(self.copies()["users"])) else "no reload")
            self.sql(replace("users", "work"))
        self.converge()

    def test_a_table_that_is_dropped_beside_a_migration_keeps_its_copy(self):
        self.create("users", "users_archive", "users_roles_new")
        self.job.start()
        self.converge()
        self.job.kill()
        self.sql(rebuild("users", "users_new", "a") + replace("users", "users_new") + "DROP TABLE users_archive, users_roles_new;")
        self.job.start()
        dropped = ["users_archive", "users_roles_new"]
        self.converge(kept=dropped, warnings=[] if DIALECT == "mysql" and ADAPTER in ("mysql", "postgres") else dropped)
        self.assertEqual([len(list(self.destination.rows(self.copies()[name]))) for name in dropped], [2, 2])

    def test_changes_during_a_snapshot_hide_no_foreign_row(self):
        # Each new topic restarts the sink, which forgets its keys, so the table that must go is read last.
        tables = {"plain": "stage", "used": "used_new", "whole": "whole_new"}
        rows = ", ".join(f"({key}, 'a')" for key in range(100, 1000))
        self.create(*tables)
        self.sql("".join(f"CREATE TABLE {name} (id int PRIMARY KEY, v varchar(20)); INSERT INTO {name} VALUES {rows};" for name in tables.values()))
        self.tune_source("plugin_config = {", 'rate_limit = { records_per_second = 200 }\nbatching = { max_records = 50 }\n'
                                              'plugin_config = { snapshot_chunk_rows = 20,')
        self.job.start()
        changed = []

        def change_during_snapshots():
            states = self.job.status().source_states
            for name in (name for name in tables.values() if states.get(name) == "snapshot"):
                n = changed.count(name)
                changed.append(name)
                self.sql(f"INSERT INTO {name} VALUES ({-1 - n}, 'behind'), ({2000 + n}, 'ahead'); DELETE FROM {name} WHERE id IN ({100 + n}, {999 - n});"
                         f"UPDATE {name} SET v = 'b' WHERE id = {500 + n}; UPDATE {name} SET id = id + 3000 WHERE id = {300 + n};")
            return list(states.values()) == ["streaming"] * 2 * len(tables)

        self.assertTrue(wait(change_during_snapshots, PATIENCE, 0.2))
        self.assertEqual(set(changed), set(tables.values()))
        self.converge()
        kept = ["used_new", "stage"] if hasattr(self.destination, "insert") else []
        for name in kept:
            self.destination.insert(self.copies()[name])
        self.sql("".join(replace(table, working) for table, working in tables.items() if kept or working != "stage"))
        self.converge(kept=kept, warnings=kept)
        for name in kept:
            self.assertIn(99, [int(row["id"]) for row in self.destination.rows(self.copies()[name])])

    def test_a_migration_that_overtakes_the_source_raises_no_error(self):
        self.create("users")
        table = "table_that_a_migration_is_changing"
        with self.overtaking(table) as has_happened:
            self.job.start()
            self.converge()
            self.create(table)
            complaints = set()
            self.assertTrue(wait(lambda: complaints.update(self.job.status().complaints) or has_happened(), PATIENCE, 0.05))
            self.assertEqual(complaints | set(self.job.status().complaints), set())
        self.converge()

    @contextlib.contextmanager
    def overtaking(self, table):
        """The source finds the table in the middle of a migration. Yields whether it has done so."""
        if DIALECT == "postgres":
            # The failed ALTER PUBLICATION undoes the rename.
            self.tune_source("plugin_config = {", 'plugin_config = { idle_interval = "200ms",')
            self.sql(f"""CREATE FUNCTION overtake() RETURNS event_trigger LANGUAGE plpgsql
                           AS $$ BEGIN ALTER TABLE IF EXISTS {table} RENAME TO elsewhere; END $$;
                         CREATE EVENT TRIGGER overtake ON ddl_command_start WHEN TAG IN ('ALTER PUBLICATION') EXECUTE FUNCTION overtake();""")
            yield lambda: table in self.job.status().source_states
            self.sql("DROP EVENT TRIGGER overtake")
            return
        # MariaDB's window for error 1684 is too short to hit, so a statement of the same length raises it.
        query, failed = f"SHOW INDEX FROM `{self.database}`.`{table}`".encode(), []
        proxy = self.enterContext(FaultyProxy(chunk_bytes=1 << 20))
        port = self.source.address.port
        self.tune_source(f'"port" = {port}', f'"port" = {proxy.route(port)}')

        def fail(data):
            failed.extend([data] * data.count(query))
            return data.replace(query, b"SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1684".ljust(len(query)))

        unchanged, proxy.rewrite = proxy.rewrite, fail
        yield lambda: len(failed) >= 10
        proxy.rewrite = unchanged

    def test_a_derived_column_becomes_null_with_its_input(self):
        for directory in self.job.directory, self.job.files["sink"].parent:
            (directory / "names.csv").write_text("tag,name\nx,Xavier\n")
        self.job.files["sink"].write_text(self.job.files["sink"].read_text() + TRANSFORMS)
        kind = {"postgres": "jsonb", "mysql": "json"}[DIALECT]
        # PostgreSQL stores such a document out of line, and leaves it out of an update that does not change it.
        large = json.dumps({"coupon": "spring", "total": 10, "text": secrets.token_hex(5000)})
        self.sql(f"""CREATE TABLE orders (id int PRIMARY KEY, n int, doc {kind}, meta {kind});
                     INSERT INTO orders VALUES (1, 0, '{{}}', '{{}}');""")
        expected = {1: {}}

        def check(script, changed):
            self.sql(script)
            expected.update(changed)

            def problem():
                rows = self.destination.rows(self.copies()["orders"])
                found = {int(row["id"]): {name: Decimal(str(row[name])) if name == "total" else row[name] for name in DERIVED if row.get(name) is not None}
                         for row in rows}
                status = self.job.status()
                is_right = found == expected and not status.complaints and status.sink_states == {"orders": "streaming"}
                return "" if is_right else f"{found}: {status}"

            self.eventually(problem)

        self.job.start()
        check("", {})
        full = {"coupon": "spring", "total": 10, "tag": "x", "size": "large", "name": "Xavier", "ten": "yes"}
        check("".join(f"""INSERT INTO orders VALUES ({key}, 10, '{large}', '{{"tag": "x"}}');""" for key in range(2, 7)), dict.fromkeys(range(2, 7), full))
        self.job.kill()
        self.job.start()
        check("""UPDATE orders SET doc = '{"total": 3}' WHERE id = 2; UPDATE orders SET n = 1, meta = '{}' WHERE id = 3;
                 UPDATE orders SET n = 1, doc = NULL, meta = NULL WHERE id = 4;
                 BEGIN; DELETE FROM orders WHERE id = 6; INSERT INTO orders VALUES (6, 0, '{}', '{}'); COMMIT;""",
              {2: {name: value for name, value in full.items() if name != "coupon"} | {"total": 3}, 3: {"coupon": "spring", "total": 10}, 4: {}, 6: {}})
        # The other destinations replace the whole row.
        if ADAPTER in ("mysql", "postgres", "sqlite"):
            self.assertEqual({row["id"] for row in self.destination.rows("orders") if row["origin"] == "insert"}, set(range(2, 7)))
        # The rename makes the source read the table again.
        self.sql(f"CREATE TABLE rebuilt (id int PRIMARY KEY, n int, doc {kind}, meta {kind});"
                 "INSERT INTO rebuilt SELECT id, n, CASE WHEN id = 5 THEN NULL ELSE doc END, meta FROM orders;")
        check(replace("orders", "rebuilt"), {5: {name: value for name, value in full.items() if name not in ("coupon", "total")}})

    def derive(self, steps, edition=4, in_source="", debezium=False):
        """Starts the job with these steps in the sink. Row 1 has `n` = 0 and empty documents."""
        (self.job.files["sink"].parent / "steps.py").write_text(SCRIPT)
        source = {"edition": edition, **tomllib.loads(f"transforms = [{in_source}]")}
        sink = {"edition": edition, **tomllib.loads(f"transforms = [{steps}]")}
        if debezium:
            source["plugin_config"] = {"envelope": "debezium", "topic_prefix": "shop", **dict.fromkeys(("whole_transactions", "large_events", "mirror_protocol"))}
            sink |= {"input_format": "connect_json", "streams": [{"stream": "main", "topic_pattern": "shop.*"}]}
        _edit(self.job.files["source"], source)
        _edit(self.job.files["sink"], sink)
        kind = {"postgres": "jsonb", "mysql": "json"}[DIALECT]
        self.sql(f"CREATE TABLE orders (id int PRIMARY KEY, n int, doc {kind}, meta {kind}); INSERT INTO orders VALUES (1, 0, '{{}}', '{{}}');")
        self.job.start()
        self.after("", 1, n=0)

    def after(self, script, key, kept=None, **expected):
        """A healthy job gives the row these values. A destination that replaces whole rows need not have those in `kept`."""
        self.sql(script)
        if ADAPTER in ("mysql", "postgres", "sqlite"):
            expected |= kept or {}

        def problem():
            row = next(row for row in self.destination.rows(self.copies()["orders"]) if int(row["id"]) == key)
            found = {name: Decimal(str(row[name])) if isinstance(value, int) and row.get(name) is not None else row.get(name)
                     for name, value in expected.items()}
            complaints = self.job.status().complaints
            return "" if found == expected and not complaints else f"{found} in place of {expected}: {complaints}"

        self.eventually(problem)

    def insert_large(self, **expected):
        """PostgreSQL leaves `doc` of row 2 out of an update that does not change it."""
        large = json.dumps({"coupon": "spring", "text": secrets.token_hex(2500)})
        self.after(f"""INSERT INTO orders VALUES (2, 10, '{large}', '{{"tag": "x"}}');""", 2, **expected)

    def restart(self):
        self.job.kill()
        self.job.start()

    def test_a_column_becomes_null_in_the_envelope_of_debezium(self):
        self.derive(f"""{ON_INSERT}, {TEN}, {{ type = "add_fields", copy = {{ "after.same" = "after.doc" }} }},
                        {{ type = "add_fields", fields = {{ "after.size" = "large" }}, when = {{ field = "after.n", at_least = 10 }} }}""", debezium=True)
        self.insert_large(ten="yes", size="large", first_n=10)
        self.after("INSERT INTO orders VALUES (3, 10, '{}', '{}');", 3, ten="yes")
        self.restart()
        self.after("UPDATE orders SET n = 1;", 2, n=1, ten=None, size=None, kept={"first_n": 10})
        self.after("", 3, n=1, ten=None, size=None, kept={"first_n": 10})
        self.assertIn("spring", str([row["same"] for row in self.destination.rows(self.copies()["orders"])]))

    def test_a_column_becomes_null_after_programs_that_read_the_operation(self):
        self.derive(f"""{PYTHON}, {{ type = "jq", program = 'if .op != "d" and .after.n == 10 then .after.ten = "yes" else . end' }},
                        {{ type = "jq", program = '.after.first_n = .after.n', when = {{ field = "op", equals = "c" }} }}""")
        self.insert_large(size="large", ten="yes", first_n=10)
        self.restart()
        self.after("UPDATE orders SET n = 1;", 2, n=1, size=None, ten=None, kept={"first_n": 10})

    def test_an_older_program_can_set_a_column_for_an_insert_alone(self):
        self.derive(f"""{{ type = "jq", program = 'if .op == "u" then . else .after.first_n = .after.n end' }}, {TEN},
                        {{ type = "jq", program = 'if .before == null and .op != "u" then .after.born = "yes" else . end' }},
                        {{ type = "python", script = "steps.py", keep_missing = false }}""", edition=3)
        self.insert_large(first_n=10, ten="yes", born="yes", size="large")
        self.after("UPDATE orders SET n = 2;", 2, n=2, ten=None, size=None, kept={"first_n": 10, "born": "yes"})

    def test_a_condition_can_test_both_the_operation_and_the_row(self):
        self.derive(f"""
            {{ type = "add_fields", fields = {{ "after.size" = "large", "after.big" = "yes" }}, when.all = [{{ field = "op", not_equals = "d" }}, {LARGE}] }},
            {{ type = "add_fields", copy = {{ "after.a" = "after.n" }}, when.all = [{{ field = "op", equals = "c" }}, {LARGE}] }},
            {{ type = "rename_fields", fields = {{ "after.a" = "after.first_n", "after.size" = "after.class" }} }},
            {{ type = "add_fields", copy = {{ "after.start" = "after.n" }} }},
            {{ type = "delete_fields", fields = ["after.start"], when = {{ field = "op", equals = "u" }}, warn_missing = false }}""")
        self.insert_large(first_n=10, start=10, big="yes", **{"class": "large"})
        self.after("UPDATE orders SET n = 1;", 2, n=1, big=None, kept={"first_n": 10, "start": 10}, **{"class": None})

    def test_an_unchanged_value_keeps_only_its_own_columns(self):
        self.derive(f"""
            {{ type = "rename_fields", fields = {{ "after.doc_coupon" = "after.coupon", "after.meta_tag" = "after.doc_tag" }}, warn_missing = false }},
            {TEN}, {PYTHON},
            {{ type = "jq", program = 'if .after.coupon then .after.offer = .after.coupon else . end' }}""",
                    in_source="""{ type = "parse_json", field = "after.doc" }, { type = "parse_json", field = "after.meta" },
                        { type = "jq", program = '.after.letters = (.after.doc.coupon | length)', on_error = "pass" },
                        { type = "add_fields", fields = { "after.has" = "yes" }, when = { field = "after.doc.coupon", exists = true } },
                        { type = "add_fields", fields = { "after.gift" = "yes" }, when = { field = "after.doc.gift", exists = true } },
                        { type = "add_fields", fields = { "after.plain" = "yes" }, when = { field = "after.doc.gift", exists = false } },
                        { type = "flatten", field = "after" }""")
        own = {"coupon": "spring", "offer": "spring", "letters": 6, "has": "yes", "gift": None, "plain": "yes"}
        self.insert_large(doc_tag="x", ten="yes", size="large", **own)
        self.restart()
        self.after("UPDATE orders SET n = 1, meta = '{}';", 2, n=1, doc_tag=None, ten=None, size=None, **own)
        self.after("UPDATE orders SET doc = '{}';", 2, coupon=None, offer=None, has=None)

    def first_value_gives_the_type(self, debezium):
        self.derive("""{ type = "jq", program = '.after.total = (if .after.n > 0 then .after.n * 10 else null end)' }""", debezium=debezium)
        self.restart()
        self.after("UPDATE orders SET n = 1;", 1, total=10)
        self.assertNotIsInstance(next(iter(self.destination.rows(self.copies()["orders"])))["total"], str)
        self.after("UPDATE orders SET n = 0;", 1, total=None)

    def test_the_first_value_gives_a_column_its_type(self):
        self.first_value_gives_the_type(debezium=False)

    def test_the_first_value_gives_a_column_its_type_in_the_envelope_of_debezium(self):
        self.first_value_gives_the_type(debezium=True)


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[4:]])
