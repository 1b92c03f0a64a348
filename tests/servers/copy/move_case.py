# SPDX-License-Identifier: Apache-2.0
"""Two PostgreSQL databases of the user `app`, who is no superuser, and a schema with every kind of object that such a user can create."""
import contextlib
import difflib
import json
import re
import signal
import threading

from tests.integration.copy.copy_case import CopyCase
from tests.support.waiting import wait_for

OLD, NEW = "postgres://app@localhost/shop", "postgres://app@localhost/warehouse"

SCHEMA = r'''
    CREATE SCHEMA "Odd schema"; CREATE EXTENSION citext; CREATE EXTENSION hstore SCHEMA "Odd schema"; CREATE EXTENSION btree_gist;
    CREATE TYPE mood AS ENUM ('sad', 'it''s fine'); CREATE TYPE pair AS (a int, b text); CREATE DOMAIN year AS int CHECK (VALUE > 1900);
    CREATE SEQUENCE tickets START 100 INCREMENT 10; CREATE SEQUENCE countdown INCREMENT -1; SELECT nextval('countdown'), nextval('countdown');
    CREATE SEQUENCE unused; SELECT setval('unused', 7, false);
    CREATE TABLE users (id serial PRIMARY KEY, email citext UNIQUE, mood mood DEFAULT 'sad', pair pair, born year, tags "Odd schema".hstore,
        tier varchar(9) NOT NULL DEFAULT 'free' CHECK (tier IN ('free', 'paid')), boss int REFERENCES users, changed date,
        shout text GENERATED ALWAYS AS (upper(email)) STORED);
    CREATE TABLE orders (id bigint GENERATED ALWAYS AS IDENTITY CONSTRAINT order_key PRIMARY KEY, user_id int REFERENCES users ON DELETE CASCADE,
        ticket bigint DEFAULT nextval('tickets'), body oid, during int4range, EXCLUDE USING gist (user_id WITH =, during WITH &&));
    CREATE TABLE payments (id int, day date, user_id int REFERENCES users, PRIMARY KEY (day, id)) PARTITION BY RANGE (day);
    CREATE TABLE payments_old PARTITION OF payments FOR VALUES FROM (MINVALUE) TO ('2026-01-01');
    CREATE TABLE payments_new PARTITION OF payments DEFAULT;
    CREATE INDEX ON payments (user_id); COMMENT ON CONSTRAINT payments_user_id_fkey ON payments IS 'payer';
    CREATE TABLE notes (a int, b int, v text, PRIMARY KEY (b, a)); CREATE TABLE old_notes (PRIMARY KEY (a), extra int) INHERITS (notes);
    CREATE TABLE "Odd schema"."a""b;
-- Name: x" (v text); ALTER TABLE "Odd schema"."a""b;
-- Name: x" REPLICA IDENTITY FULL;
    INSERT INTO users (email, pair, born, tags, boss, changed) VALUES ('Ann@x', (1, 'a'), 1980, 'a=>b', 2, '2020-01-01'),
        ('bob@x', NULL, NULL, NULL, NULL, NULL), ('gone@x', NULL, NULL, NULL, NULL, NULL);
    DELETE FROM users WHERE id = 3;
    INSERT INTO orders (user_id, body) VALUES (1, lo_from_bytea(0, convert_to(repeat('large', 300000), 'UTF8'))), (2, lo_from_bytea(0, ''));
    INSERT INTO payments VALUES (1, '2025-01-01', 1), (2, '2026-06-01', 2);
    INSERT INTO notes VALUES (1, 1, NULL); INSERT INTO old_notes VALUES (2, 2, 'old', 3);
    ALTER TABLE notes ADD CONSTRAINT has_text CHECK (v IS NOT NULL) NOT VALID;
    CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS $body$ BEGIN
-- Name: users; Type: TABLE; Schema: public; Owner: it's not an entry
ALTER TABLE users OWNER TO nobody;
        END $body$;
    CREATE OR REPLACE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.changed = ''2030-01-01''; RETURN NEW; END';
    CREATE TRIGGER stamp BEFORE INSERT OR UPDATE ON users FOR EACH ROW EXECUTE FUNCTION stamp();
    CREATE VIEW spenders AS SELECT u.id, u.email, count(*) FROM users u JOIN orders o ON o.user_id = u.id GROUP BY u.id;
    CREATE MATERIALIZED VIEW totals AS SELECT count(*) AS n FROM payments; CREATE UNIQUE INDEX ON totals (n);
    CREATE RULE keep AS ON DELETE TO notes DO INSTEAD NOTHING;
    ALTER TABLE orders ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON orders USING (user_id = 1);
    CREATE INDEX by_tier ON users (lower(tier)) WHERE boss IS NULL; COMMENT ON INDEX by_tier IS 'it''s
partial'; COMMENT ON TRIGGER stamp ON users IS 'stamps'; COMMENT ON TABLE users IS 'people';
    CREATE STATISTICS related ON a, b FROM notes;
    GRANT SELECT ON users TO reader; ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO reader;'''

# The result shows every sequence, default and trigger.
APPLICATION = """INSERT INTO users (email) VALUES ('new@x') RETURNING *; INSERT INTO orders (user_id) VALUES (1) RETURNING id, ticket;
    SELECT nextval('countdown'), nextval('unused'); SELECT id FROM users WHERE email = 'ANN@X'; TABLE totals; TABLE spenders ORDER BY 1;
    SELECT md5(lo_get(body)) FROM orders ORDER BY id"""
ROWS = """SELECT format('SELECT %L, count(*), sum(hashtextextended(t::text, 0)) FROM ONLY %s t', oid::regclass, oid::regclass)
    FROM pg_class WHERE relkind = 'r' AND oid >= 16384 ORDER BY oid::regclass::text \\gexec"""


class MoveCase(CopyCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.postgres.sql("postgres", f"CREATE ROLE app LOGIN REPLICATION PASSWORD '{cls.postgres.env['PGPASSWORD']}'; CREATE ROLE reader")

    def setUp(self):
        wait_for(lambda: not self.sql("SELECT 1 FROM pg_replication_slots WHERE active", "postgres"), "the slots of the last test to be free")
        super().setUp()
        self.sql("ALTER DATABASE shop OWNER TO app; ALTER DATABASE warehouse OWNER TO app")

    def old(self, script):
        return self.sql(script, OLD)

    def new(self, script):
        return self.sql(script, NEW)

    def dump(self, database):
        """The lines of the schema. A restored check on a varchar has its casts in other places."""
        text = self.postgres.run("pg_dump", "--schema-only", database)
        lines = [line for line in text.splitlines() if line and not line.startswith("\\")]
        return [re.sub(r"::text(\[\])?|[()]", "", line) if "ARRAY[" in line else line for line in lines]

    def assert_moved(self, application=""):
        """Both databases have the same schema and rows, and nothing of Sluice's."""
        self.assertEqual(list(difflib.unified_diff(self.dump("shop"), self.dump("warehouse"), n=1)), [])
        self.assertEqual(self.sql(ROWS, "warehouse"), self.sql(ROWS))
        self.assertEqual(self.new(application), self.old(application))
        self.assertEqual((self.sql("TABLE pg_replication_slots"), self.work_directories()), ("", []))

    def follow(self, source, *options, until="Ready to finish", target=NEW):
        """Returns the process once it has printed `until`."""
        log = self.root / "follow.log"
        with log.open("w") as file:
            process = self.start(source, target, "--follow", *options, stderr=file)
        wait_for(lambda: process.poll() is not None or until in log.read_text(), until, seconds=120)
        self.printed = log.read_text()
        self.assertIn(until, self.printed)
        return process

    @contextlib.contextmanager
    def writing(self, statement):
        done = threading.Event()

        def write():
            while not done.wait(0.02):
                self.old(statement)

        writer = threading.Thread(target=write)
        writer.start()
        try:
            yield
        finally:
            done.set()
            writer.join()

    def stop(self, process):
        process.send_signal(signal.SIGINT)
        return self.finish(process)[0]

    def finish_copy(self, source=OLD, target=NEW):
        out, _ = self.finish(self.start(source, target, "--finish", "--json"))
        return json.loads(out)
