# SPDX-License-Identifier: Apache-2.0
"""`sluice mirror cutover` between PostgreSQL databases, whose tables the sink or the target's owner has created."""
from tests.servers.postgres.mirror_case import MirrorCase
from tests.support.command_line import main
from tests.support.daemon import ApiError

SCHEMA = """CREATE EXTENSION citext; CREATE SEQUENCE tickets;
    CREATE TABLE users (id serial CONSTRAINT user_key PRIMARY KEY, email citext UNIQUE, ticket int DEFAULT nextval('tickets'), tier text DEFAULT 'free');
    CREATE TABLE payments (id int PRIMARY KEY, payer int REFERENCES users, body oid) PARTITION BY RANGE (id);
    CREATE TABLE first_payments PARTITION OF payments DEFAULT;
    CREATE VIEW emails AS SELECT email FROM users; CREATE SCHEMA billing; CREATE TABLE billing.bills (id int PRIMARY KEY);
    INSERT INTO users (email) VALUES ('Ann@x'); INSERT INTO payments VALUES (1, 1, lo_from_bytea(0, 'hello'))"""


class Cutover(MirrorCase):
    def test_the_target_gains_the_schema_and_the_rest_is_named(self):
        job = self.job(SCHEMA, tables=("users", "payments"))
        job.start().settle()
        job.target("ALTER TABLE users ALTER tier SET DEFAULT 'ours'")

        def cutover(*flags):
            return job.daemon.run_json("mirror", "cutover", "capture", "mirror", *flags)

        self.assertFalse(cutover()["applied"])
        self.assertEqual(job.target.value("SELECT to_regclass('emails')"), None)
        self.assertFalse(cutover("--prepare")["sink_retired"])
        job.source("INSERT INTO users (email) VALUES ('bob@x')")
        job.settle()
        report = cutover("--yes", "--skip-verify")
        self.assertEqual([row["sql"] for row in report["statements"] if "UNIQUE" in row["sql"] or " TYPE " in row["sql"]], [])
        named = " ".join(note["object"] for note in report["not_carried_over"])
        for name in ("billing.bills", "TABLE public.first_payments", "DEFAULT 'ours'"):
            self.assertIn(name, named)
        for statement in ("SELECT count(*) FROM emails WHERE email = 'ann@X'", "INSERT INTO users DEFAULT VALUES RETURNING id, ticket",
                          "SELECT encode(lo_get(body), 'escape') FROM payments",
                          "SELECT conname, convalidated FROM pg_constraint WHERE conrelid IN ('users'::regclass, 'payments'::regclass) ORDER BY 1"):
            self.assertEqual(job.target(statement), job.source(statement))
        self.assertEqual(job.target.value("SELECT tier FROM users WHERE id = 3"), "ours")

    def test_a_cutover_after_a_trial_refreshes_materialized_views_again(self):
        job = self.job("CREATE TABLE t (id int PRIMARY KEY); CREATE MATERIALIZED VIEW total AS SELECT count(*) FROM t", tables=("t",))
        job.start().settle()
        job.daemon.run_json("mirror", "cutover", "capture", "mirror", "--yes")
        job.target("UPDATE sluice_offsets SET connector = 'mirror' WHERE connector = 'mirror (cut over)'")
        for verb in "resume", "restart":
            job.daemon.command("connector", verb, "mirror")
        job.source("INSERT INTO t VALUES (1)")
        job.converges("t")
        job.daemon.run_json("mirror", "cutover", "capture", "mirror", "--yes")
        self.assertEqual(str(job.target.value("TABLE total")), "1")

    def test_the_sink_runs_no_sql_of_the_caller(self):
        job = self.mirror("CREATE TABLE items (id int PRIMARY KEY)")
        forged = {"definitions": [{"type": "VIEW", "key": "VIEW v", "sql": "CREATE VIEW public.v AS SELECT 1;"}]}
        for arguments, message in [({"sluice_relayed": forged}, "only the daemon"), (forged, "needs a source's key")]:
            with self.assertRaisesRegex(ApiError, message):
                job.daemon.post("connectors/mirror/actions/move", stage="tables", apply=True, **arguments)
        self.assertEqual(job.target.value("SELECT to_regclass('v')"), None)


if __name__ == "__main__":
    main()
