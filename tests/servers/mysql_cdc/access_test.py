# SPDX-License-Identifier: Apache-2.0
"""TLS, and the grants that the README names."""
import re

from tests.servers.mysql_cdc.job import THREE_ITEMS, CaptureCase
from tests.support.catalogue import PASSWORD
from tests.support.command_line import BUILD, SOURCE, main
from tests.support.daemon import Daemon

GRANT = re.compile(r"GRANT [A-Z, ]+ ON \S+ TO [\w'@%]+")


class Access(CaptureCase):
    def job_as_new_user(self, script=THREE_ITEMS, requirement=""):
        job = self.job(script)
        job.capture["username"] = job.name
        job.source(f"CREATE USER {job.name} IDENTIFIED BY '{PASSWORD}' {requirement}")
        return job

    def grant_as_documented(self, job):
        grants = GRANT.findall((SOURCE / "connectors/sources/mysql_cdc_source/README.md").read_text())
        self.assertEqual(len(grants), 2)
        job.source(";".join(grants).replace("sluice", job.name).replace("shop", job.name))

    def test_the_documented_grants_suffice(self):
        job = self.job_as_new_user(THREE_ITEMS + "CREATE TABLE notes (n INT) ENGINE=MyISAM; INSERT INTO notes VALUES (1)")
        self.grant_as_documented(job)
        job.start().settle()
        with job.down():
            job.source("ALTER TABLE items ADD n INT DEFAULT 1; XA START 'g'; DELETE FROM items WHERE id = 1; XA END 'g'; XA PREPARE 'g';"
                       "XA COMMIT 'g'; FLUSH BINARY LOGS; CREATE TABLE later (id INT PRIMARY KEY); INSERT INTO later VALUES (1)")
        job.converges("items", "notes", "later")
        job.snapshot("*")
        job.converges("items", "notes", "later")
        job.verify()
        self.assertEqual(job.complaints(), [])

    def test_a_planned_job_lists_and_previews_its_tables(self):
        job = self.job_as_new_user(THREE_ITEMS + "CREATE TABLE `A ``b``*` SELECT REPEAT('x', 99) t, X'FF' b FROM items i, items j, items k")
        self.grant_as_documented(job)
        daemon = self.enterContext(Daemon(BUILD)).start()
        planned = {"name": "shop", "source": {"plugin": "mysql_cdc_source", **job.capture}, "sink": {"plugin": "null_sink"}}

        def tables(field):
            return {table["name"]: table[field] for table in daemon.post("jobs/tables", job=planned)["tables"]}

        planned["source"]["tables"] = [tables("entry")["A `b`*"]]
        self.assertEqual(tables("selected"), {"A `b`*": True, "items": False, "other": False})
        sample = daemon.post("jobs/rows", job=planned, schema=job.name, table="A `b`*")
        self.assertEqual([dict(zip(sample["columns"], row, strict=True)) for row in sample["rows"]], [{"t": "x" * 99, "b": "\\xff"}] * 10)
        self.assertEqual(daemon.post("jobs/rows", job=planned, schema="", table="items")["rows"], [["1", "a"], ["2", "b"], ["3", "c"]])
        planned["source"]["exclude_columns"] = ["items.v"]
        self.assertIn("may include an excluded one", daemon.post("jobs/rows", job=planned, schema="", table="items")["messages"][0]["text"])

    def test_the_hint_for_a_missing_grant_works(self):
        job = self.job_as_new_user()
        job.source(f"GRANT SELECT ON {job.name}.* TO {job.name}")
        job.start()
        job.source(GRANT.search(job.complains("may not read the binary log", "GRANT").hint)[0])
        job.converges("items")

    def job_with_grants(self, script, *grants, **capture):
        job = self.job_as_new_user(script)
        job.capture |= capture
        job.source(f"GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {job.name}; GRANT SELECT ON other TO {job.name}")
        for grant in grants:
            job.source(f"GRANT {grant} TO {job.name}")
        return job

    def test_a_table_without_a_grant_is_reported_and_sends_no_rows(self):
        job = self.job_with_grants(THREE_ITEMS + "CREATE TABLE pay LIKE items", "SELECT ON items").start()
        hint = job.complains("only part of database", "GRANT SELECT").hint
        job.source("INSERT INTO pay VALUES (1, 'withheld'); DELETE FROM items WHERE id = 1")
        job.converges("items")
        self.assertEqual(job.events("pay"), [])
        job.source(GRANT.search(hint)[0])
        job.converges("pay")
        job.no_complaints()

    def test_column_grants_suffice_for_the_columns_that_are_not_excluded(self):
        job = self.job_with_grants("CREATE TABLE items (id INT PRIMARY KEY, v VARCHAR(9), up INT, FOREIGN KEY (up) REFERENCES other (id) ON DELETE CASCADE);"
                                   "INSERT INTO other VALUES (-1), (-2); INSERT INTO items VALUES (1, 'withheld', -1), (2, 'withheld', -2)",
                                   "SELECT (id, up) ON items", tables=["items", "other"], mirror_protocol=3).start()
        if job.source.server.is_mariadb:
            job.source(GRANT.search(job.complains("cannot read the definition", "GRANT REFERENCES").hint)[0])
        job.holds("items", "only some columns", "exclude_columns")
        job.capture["exclude_columns"] = ["items.v"]
        job.reload()
        job.converges("items", without=["v"])
        with job.down():
            job.source("UPDATE items SET id = id + 10; DELETE FROM other WHERE id = -1")
        job.converges("items", without=["v"])
        job.verify()
        self.assertEqual((job.snapshots("items"), job.complaints()), (1, []))
        self.assertNotIn("withheld", str(job.events("items")))

    def test_a_cascade_from_a_table_that_the_user_could_not_read_is_not_lost(self):
        job = self.job_as_new_user()
        self.grant_as_documented(job)
        job.capture["cascades"] = "snapshot"
        parents = f"{job.name}_far.parents"
        job.source(f"CREATE DATABASE {job.name}_far; CREATE TABLE {parents} (id INT PRIMARY KEY); INSERT INTO {parents} VALUES (1), (2), (3);"
                   f"CREATE TABLE {job.name}_far.middle (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES {parents} (id) ON DELETE CASCADE);"
                   f"INSERT INTO {job.name}_far.middle SELECT * FROM {parents}")
        job.start().converges("items")
        job.source(f"ALTER TABLE items ADD FOREIGN KEY (id) REFERENCES {job.name}_far.middle (id) ON DELETE CASCADE")
        if not job.source("SHOW VARIABLES LIKE 'innodb_native_foreign_keys'"):
            job.holds("items", "cannot read the definition", "GRANT SELECT")
        job.source(f"DELETE FROM {parents} WHERE id = 1")
        job.settle()
        job.source(f"GRANT SELECT ON {parents} TO {job.name}; GRANT SELECT ON {job.name}_far.middle TO {job.name}")
        job.converges("items")

    def test_tls_with_a_client_certificate(self):
        job = self.job_as_new_user(requirement="REQUIRE X509")
        self.grant_as_documented(job)
        tls = job.source.server.tls
        job.start().complains("Access denied", "")
        with job.down():
            job.capture |= {"tls.ca_file": tls.other_ca, "tls.cert_file": tls.client_cert, "tls.key_file": tls.client_key}
        job.complains("mysql.connection .*certificate", "")
        with job.down():
            job.capture["tls.ca_file"] = tls.ca
        job.converges("items")
        job.source("UPDATE items SET v = 'streamed'")
        job.converges("items")
        job.verify()


if __name__ == "__main__":
    main()
