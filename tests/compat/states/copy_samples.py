# SPDX-License-Identifier: Apache-2.0
"""The work directories and targets of unfinished runs of `sluice copy`. The same command must continue them."""
import contextlib
import ctypes
import json
import os
import re
import shutil
import signal
import sqlite3
import subprocess

from tests.compat.states.every_type import CSV, POSTGRES
from tests.compat.states.local_samples import INPUT, rebind, reserve_input
from tests.compat.states.postgres_mirror_samples import PostgresTarget, target_server
from tests.compat.states.sample import Sample, pack
from tests.compat.states.source_databases import ManagedPostgresSource
from tests.compat.states.sql_dump import describe_sqlite, dump_postgres
from tests.support.waiting import wait_for

# The name of a work directory is a hash of the addresses. With a service file, they have no port.
SHOP, WAREHOUSE = "postgres://127.0.0.1/shop?service=source", "postgres://127.0.0.1/warehouse?service=target"
SCHEMA = POSTGRES.preamble + POSTGRES.create("items") + POSTGRES.insert("items", 1)
ROWS = 12_000  # more than one batch
# Blocks the last row of the table `numbers`, or of a load's staging table, which the copy creates.
GATE = f"""
CREATE SCHEMA gate;
CREATE FUNCTION gate.block() RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(600); RETURN true; END $$;
CREATE FUNCTION gate.attach() RETURNS event_trigger LANGUAGE plpgsql AS $$ DECLARE name text; BEGIN
    FOR name IN SELECT object_identity FROM pg_event_trigger_ddl_commands() JOIN pg_attribute ON attrelid = objid AND attname = 'id'
                WHERE object_identity ~ '^public.(numbers$|sluice_load_)' AND object_type = 'table' LOOP
        EXECUTE format('ALTER TABLE %s ADD CHECK (id <> {ROWS} OR gate.block())', name);
    END LOOP;
END $$;
CREATE EVENT TRIGGER gate ON ddl_command_end WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION gate.attach();
ALTER EVENT TRIGGER gate ENABLE ALWAYS;
"""
BLOCKED = "FROM pg_stat_activity WHERE wait_event = 'PgSleep'"


def input_digest(path):
    """What versions 0.3 and 0.4 store to recognize an input file. It depends on the inode."""
    status = path.stat()
    text = f"{path} {status.st_ino} {status.st_size} {status.st_mtime_ns // 10**9}.{status.st_mtime_ns % 10**9}\n".encode()
    xxh3 = ctypes.CFUNCTYPE(ctypes.c_uint64, ctypes.c_char_p, ctypes.c_size_t)(("XXH3_64bits", ctypes.CDLL("libxxhash.so.0")))
    return f"{xxh3(text, len(text)):016x}"


class Copy(PostgresTarget, Sample):
    arguments: tuple
    more_files = ()  # of the work directory

    def setUp(self):
        super().setUp()
        self.target, self.servers = "warehouse", {"target": target_server()}
        self.empty_target()
        self.copies, self.archive = self.daemon.root / "state/sluice/copy", self.file.replace(".json.xz", ".tar.xz")

    def empty_target(self):
        target_server().sql("postgres", "DROP DATABASE IF EXISTS warehouse WITH (FORCE); CREATE DATABASE warehouse")

    def create_source(self, *arguments):
        self.source = ManagedPostgresSource(self, *arguments)
        self.servers["source"] = self.source.server

    def start(self, *options):
        root = self.daemon.root
        self.daemon.write("services", "".join(f"[{name}]\nuser=postgres\nport={server.env['PGPORT']}\npassword={server.env['PGPASSWORD']}\n"
                                              for name, server in self.servers.items()))
        environment = {name: value for name, value in os.environ.items() if not name.startswith("PG")}
        environment.update(PGSERVICEFILE=f"{root}/services", XDG_STATE_HOME=f"{root}/state", RUNTIME_DIRECTORY=str(root))
        self.process = self.enterContext(subprocess.Popen([self.daemon.program, "copy", *self.arguments, *options, "--json"], cwd=root, env=environment,
                                                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
        self.addCleanup(self.process.kill)

    def wait_for_copy(self, condition, what):
        wait_for(lambda: self.process.poll() is not None or condition(), what, interval=0.2)
        if self.process.poll() is not None:
            self.fail(f"the copy ended before {what}: {self.process.communicate()}")

    def finish(self):
        out, err = self.process.communicate(timeout=120)
        self.assertEqual(self.process.returncode, 0, out + err)
        return json.loads(out)

    def work(self):
        [folder] = self.copies.iterdir()
        return folder

    def attempt(self):
        return json.loads((self.work() / "attempt.json").read_text())

    def save(self):
        pack(self.release / self.archive, self.work(), "attempt.json", "sluice.toml", "connectors.d", *self.more_files)
        return {"directory": self.work().name, "target": self.dump()}

    def restore(self):
        frozen = self.thaw()
        (self.copies / frozen["directory"]).mkdir(0o700, parents=True)
        self.unpack(self.archive, self.work())
        self.load(frozen["target"])
        return frozen

    @contextlib.contextmanager
    def open_log(self):
        """Runs a daemon on the data of the stopped copy."""
        (self.work() / "data").rename(self.daemon.data)
        self.start_daemon()
        yield
        self.stop_daemon()
        self.daemon.data.rename(self.work() / "data")

    def first_row(self, table):
        """The result changes if the row is written again."""
        return self.sql(f"SELECT tableoid, xmin, ctid FROM {table} WHERE id = 1")


class Killed(Copy):
    """The release got SIGKILL between two batches of the table `numbers`."""

    total: int
    gate = GATE

    def interrupt(self):
        self.sql(self.gate)
        self.start()
        self.wait_for_copy(lambda: self.sql(f"SELECT pid {BLOCKED}"), "the last row")
        self.process.kill()
        self.process.wait()
        self.sql(f"SELECT pg_terminate_backend(pid, 60000) {BLOCKED}; DROP SCHEMA gate CASCADE")

    def proceed(self):
        self.assertIn(int(self.sql("SELECT count(*) FROM numbers")), range(1, ROWS))
        first_row = self.first_row("numbers")
        self.start()
        summary = self.finish()
        self.assertEqual((summary["resumed"], summary["rows"]), (True, self.total))
        self.assertEqual(self.sql("SELECT count(*), count(DISTINCT id) FROM numbers"), f"{ROWS}|{ROWS}")
        self.assertEqual((self.first_row("numbers"), list(self.copies.iterdir())), (first_row, []))
        return {name: table | {"rows": table["rows"][-3:]} for name, table in self.described_tables().items()}

    def record(self):
        self.interrupt()
        self.freeze(**self.save(), tables=self.proceed())

    def test_the_same_command_finishes_the_copy(self):
        frozen = self.restore()
        self.assertEqual(self.proceed(), frozen["tables"])


class KilledDatabase(Killed):
    file, arguments, total = "copy-database.json.xz", (SHOP, WAREHOUSE), ROWS + 6

    def setUp(self):
        """The tables are copied in the order of their names."""
        super().setUp()
        self.create_source(f"{SCHEMA} CREATE TABLE numbers (id integer PRIMARY KEY); INSERT INTO numbers SELECT generate_series(1, {ROWS});" +
                           POSTGRES.create("waiting") + POSTGRES.insert("waiting", 1))


class KilledFile(Killed):
    path = INPUT / "numbers.csv"
    file, arguments, total = "copy-file.json.xz", (path, WAREHOUSE), ROWS

    def setUp(self):
        reserve_input(self)
        super().setUp()
        first, second = (line.partition(",")[2] for line in CSV.splitlines()[:2])
        self.path.write_text(f"id,{first}\n" + "".join(f"{n + 1},{second}\n" for n in range(ROWS)), encoding="utf-8")

    def save(self):
        self.assertEqual(self.attempt()["input"], input_digest(self.path))
        return super().save() | {"files": {self.path.name: [self.path.stat().st_dev, self.path.stat().st_ino]}}

    def reload_source(self, text, state):
        self.daemon.deploy("source", text)
        self.daemon.command("reload")
        wait_for(lambda: self.daemon.status("source")["state"] == state, f"the {state} source")

    def restore(self):
        """Gives the attempt and the source's state the inode of the new input file."""
        frozen = super().restore()
        source = re.sub(r'[^"]+(?=/plan\.json")', str(self.work()), (self.work() / "connectors.d/file_source.toml").read_text())
        self.daemon.deploy("source", f"enabled = false\n{source}")
        with self.open_log():
            state = self.daemon.run_json("state", "show", "source")
            rebind(state["state"], frozen["files"])
            # Only an enabled source accepts a state. It must not find the file before that.
            self.reload_source(source.replace(str(self.path), f"{self.daemon.root}/absent.csv"), "running")
            self.pause("source")
            self.reload_source(source, "paused")
            self.daemon.command("state", "import", "source", stdin=json.dumps(state))
            self.daemon.command("connector", "resume", "source")
        (self.work() / "attempt.json").write_text(json.dumps(self.attempt() | {"input": input_digest(self.path)}))
        return frozen


class Load(KilledFile):
    """The release got SIGKILL while it filled the staging table of a load."""

    file, arguments, more_files = "load-new.json.xz", (KilledFile.path, WAREHOUSE, "--snake-case", "--key", "id"), ("plan.json",)
    old_rows, staged_rows = 0, range(1, ROWS)

    def staging_tables(self):
        return self.sql("SELECT tablename FROM pg_tables WHERE tablename ~ '^sluice_load_' ORDER BY 1").split()

    def proceed(self):
        staging = self.staging_tables()
        self.assertIn(int(self.sql(f"SELECT count(*) FROM {staging[0]}")), self.staged_rows)
        self.start()
        summary = self.finish()
        self.assertEqual((summary["resumed"], summary["rows"], summary["warnings"]), (True, ROWS, []))
        self.assertEqual(self.sql("SELECT count(*), count(DISTINCT id) FROM numbers"), "{0}|{0}".format(ROWS + self.old_rows))
        self.assertEqual((set(staging) & set(self.staging_tables()), list(self.copies.iterdir())), (set(), []))
        return {name: table | {"rows": table["rows"][:2] + table["rows"][-2:]} for name, table in self.described_tables().items()}


class AppendingLoad(Load):
    """The release got SIGKILL while it published the staged rows. The user's table has a row and lacks most columns."""

    file, arguments = "load-append.json.xz", (KilledFile.path, WAREHOUSE, "--append")
    old_rows, staged_rows = 1, [ROWS]
    gate = """
        CREATE TABLE numbers (id integer, unit_price numeric(6, 2), origin text DEFAULT 'file'); INSERT INTO numbers VALUES (0, 1, 'user');
        CREATE SCHEMA gate; CREATE FUNCTION gate.block() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(600); RETURN NULL; END';
        CREATE TRIGGER gate AFTER INSERT ON numbers EXECUTE FUNCTION gate.block();"""


class SqliteLoad(Load):
    """The archive has the database file."""

    database = INPUT / "shop.db"
    file, arguments, more_files = "load-sqlite.json.xz", (KilledFile.path, database), ("plan.json", "shop.db")

    def sql(self, script):
        with contextlib.closing(sqlite3.connect(self.database)) as connection:
            return "\n".join("|".join(map(str, row)) for row in connection.execute(script))

    def staging_tables(self):
        return self.sql("SELECT name FROM sqlite_schema WHERE type = 'table' AND name GLOB 'sluice_load_*' ORDER BY 1").split()

    def described_tables(self):
        return describe_sqlite(self.database)

    def interrupt(self):
        """A read transaction keeps the load from its next commit."""
        def holds_first_batch():
            connection.executescript("BEGIN")  # ends the previous transaction
            names = connection.execute("SELECT name FROM sqlite_schema WHERE name GLOB 'sluice_load_*' ORDER BY 1").fetchone()
            return names and connection.execute(f"SELECT 1 FROM {names[0]}").fetchone()

        with contextlib.closing(sqlite3.connect(self.database, timeout=0)) as connection:
            self.start()
            wait_for(holds_first_batch, "the first batch", interval=0.001, tolerate=(sqlite3.OperationalError,))
            self.process.kill()
            self.process.wait()

    def dump(self):
        return None

    def save(self):
        self.staging_tables()  # rolls back the killed transaction
        shutil.copy(self.database, self.work())
        frozen = super().save()
        (self.work() / "shop.db").unlink()
        return frozen

    def load(self, dump):
        shutil.move(self.work() / "shop.db", self.database)


class Follow(Copy):
    """The release got SIGINT after a snapshot and changes."""

    file, arguments = "copy-follow.json.xz", (SHOP, WAREHOUSE, "--follow")
    DELIVERED = POSTGRES.insert("items", 4)
    FROZEN_RECORDS = 9  # a truncate event, six rows and two markers
    UNREAD = POSTGRES.insert("items", 7) + "UPDATE items SET c_text = 'unread' WHERE id = 4; DELETE FROM items WHERE id = 5;"

    def catch_up(self):
        rows = "(SELECT id, c_text FROM items)"
        expected = self.source.server.digest("shop", rows)
        self.wait_for_copy(lambda: target_server().digest(self.target, rows) == expected, "equal tables")

    def stop(self):
        self.catch_up()
        self.process.send_signal(signal.SIGINT)
        return self.finish()

    def new_operations(self):
        """The `op` of each event after the frozen ones, which retention may have deleted."""
        with self.open_log():
            payloads = self.daemon.command("consume", "copy/records", "--payloads", "--offset", str(self.FROZEN_RECORDS))
        return "".join(json.loads(line)["op"] for line in payloads.split("\n") if line)

    def proceed(self):
        self.source.sql(self.UNREAD)
        self.start()
        self.assertTrue(self.stop()["resumed"])
        self.assertEqual(self.source.sql("SELECT slot_name FROM pg_replication_slots"), self.source.slot)
        self.assertEqual(self.new_operations(), "cccud", "a snapshot or a repeated event")
        return self.described_tables()

    def record(self):
        """The first run only chooses the slot's name, which the source database needs when it is created."""
        self.create_source(SCHEMA)
        self.start()
        self.stop()
        self.empty_target()
        self.create_source(SCHEMA, self.attempt()["slot"])
        self.source.begin()
        self.start("--fresh")
        self.catch_up()
        self.source.sql(self.DELIVERED)
        self.stop()
        self.source.save(None)
        self.freeze(**self.save(), tables=self.proceed())

    def test_the_same_command_continues_from_its_slot(self):
        frozen = self.restore()
        self.create_source(SCHEMA, self.attempt()["slot"])
        self.source.restore(self.DELIVERED, None)
        self.assertEqual(self.proceed(), frozen["tables"])


class Move(Copy):
    """The release got SIGINT after `Ready to finish`. The target still lacks the trigger, the policy and the foreign key."""

    file, arguments = "move.json.xz", (SHOP, WAREHOUSE, "--with-schema", "--follow")
    OBJECTS = SCHEMA + """
        CREATE TABLE orders (id serial PRIMARY KEY, item integer REFERENCES items, note text CHECK (note <> ''), stamps integer DEFAULT 0);
        CREATE INDEX ON orders (item);
        CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.stamps = NEW.stamps + 1; RETURN NEW; END';
        CREATE TRIGGER stamp BEFORE INSERT OR UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION stamp();
        CREATE VIEW notes AS SELECT note FROM orders;
        ALTER TABLE orders ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON orders USING (item = 1);
        INSERT INTO orders (item, note) VALUES (1, 'copied'), (2, 'copied');"""
    DELIVERED = "INSERT INTO orders (item, note) VALUES (3, 'delivered');"
    UNREAD = POSTGRES.insert("items", 4) + "INSERT INTO orders (item, note) VALUES (4, 'unread'); DELETE FROM orders WHERE id = 2;"

    def follow(self, changes=""):
        self.start()
        self.wait_for_copy(lambda: self.attempt_exists() and self.attempt()["move"].get("compared"), "a move that is ready")
        self.source.sql(changes)
        self.process.send_signal(signal.SIGINT)
        self.assertTrue(self.finish()["caught_up"])

    def attempt_exists(self):
        return any(self.copies.glob("*/attempt.json"))

    def proceed(self):
        """Afterwards both databases have the same dump, so neither has anything of Sluice's."""
        self.source.sql(self.UNREAD)
        first_row = self.first_row("orders")
        self.start("--finish")
        self.assertEqual(self.finish()["warnings"], [])
        self.assertEqual(self.first_row("orders"), first_row, "a new snapshot")
        self.assertEqual(*(sorted(dump_postgres(*end)) for end in ((target_server(), self.target), (self.source.server, "shop"))))
        self.assertEqual((self.source.sql("TABLE pg_replication_slots"), list(self.copies.iterdir())), ("", []))

    def record(self):
        """As for Follow, the first run only chooses the slot's name."""
        self.create_source(self.OBJECTS)
        self.follow()
        slot = self.attempt()["slot"]
        shutil.rmtree(self.work())
        self.empty_target()
        self.create_source(self.OBJECTS, slot)
        self.source.begin()
        self.follow(self.DELIVERED)
        self.source.save(None)
        self.freeze(**self.save())
        self.proceed()

    def test_finish_completes_the_move(self):
        self.restore()
        self.create_source(self.OBJECTS, self.attempt()["slot"])
        self.source.restore(self.DELIVERED, None)
        self.proceed()
