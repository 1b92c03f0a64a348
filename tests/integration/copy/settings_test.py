# SPDX-License-Identifier: Apache-2.0
"""`sluice copy` instructs its connectors through settings, and a job's name instructs nothing."""
from pathlib import Path

from tests.integration.copy.copy_case import SHOP, CopyCase
from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

PLUGINS = Path(__file__).parent / "plugins"
TREE = "CREATE TABLE t (id int PRIMARY KEY, parent int REFERENCES t)"
AS_APP = "postgres://app:only-a-test@localhost/warehouse"


class Settings(CopyCase):
    def setUp(self):
        super().setUp()
        self.sql(f"{TREE}; INSERT INTO t VALUES (1, 1); DROP USER IF EXISTS app; CREATE USER app PASSWORD 'only-a-test'")
        self.sql(f"{TREE}; GRANT ALL ON SCHEMA public TO app; GRANT ALL ON t TO app", "warehouse")

    def run_job(self, name, sink):
        daemon = self.enterContext(Daemon(BUILD))
        daemon.deploy(name, "edition = 2\n" + job_section("source", "postgres_cdc_source", connection=self.postgres.uri("shop"), snapshot_only=True) + sink)
        daemon.cli("run", "--until-drained", "--strict")

    def test_a_job_named_like_a_copy_validates_its_foreign_keys(self):
        self.sql("ALTER TABLE t OWNER TO app", "warehouse")
        self.run_job("copy_x", job_section("sink", "postgres_sink", connection=self.postgres.uri("warehouse"), username="app", password="only-a-test"))
        self.assertEqual(self.sql("SELECT convalidated FROM pg_constraint WHERE contype = 'f'; TABLE t", "warehouse"), "t\n1|1")

    def test_a_foreign_key_that_stays_active_is_harmless_but_a_trigger_is_not(self):
        self.assertEqual(self.copy(SHOP, AS_APP)["warnings"], [])
        self.assertEqual(self.sql("TABLE t", "warehouse"), "1|1")
        self.sql('''TRUNCATE t; CREATE TRIGGER "it has foreign key in its name" BEFORE UPDATE ON t
                    FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()''', "warehouse")
        self.assertIn("fire_triggers=true", self.refusal(SHOP, AS_APP))

    def test_a_mirror_without_the_setting_keeps_rows_in_a_copy_but_not_in_a_job_of_that_name(self):
        self.sql("ALTER TABLE t DROP parent")
        shelf = self.root / "shelf"
        self.assertIn("has not written", self.refusal(SHOP, f"shelf://{shelf}", "--plugin-path", PLUGINS))
        self.assertFalse(shelf.exists())
        self.run_job("copy_keep_rows_x", job_section("sink", str(PLUGINS / "shelf.py"), path=str(shelf)))
        self.assertTrue(shelf.exists())

    def test_a_hint_names_the_option_for_its_setting(self):
        self.sql("ALTER TABLE t ADD extra int DEFAULT 5")
        command = [SHOP, AS_APP, "--destination-option", "create_tables=false"]
        self.assertIn("--destination-option ignore_unknown_fields=VALUE", self.refusal(*command))
        self.copy(*command, "--destination-option", "ignore_unknown_fields=true")
        self.assertEqual(self.sql("TABLE t", "warehouse"), "1|1")

    def test_a_new_copy_deletes_the_offsets_of_an_earlier_one_into_that_table(self):
        self.sql("CREATE TABLE lines (id int)")
        for name in ("a.csv", "b.csv"):
            self.write(name, "id\n1\n")
            process = self.start(name, SHOP, "--table", "lines", "--follow", "--destination-option", "create_tables=false")
            wait_for(lambda: self.sql("TABLE lines"), "the row")
            process.terminate()
            self.finish(process)
            self.assertEqual(self.sql("TRUNCATE lines; SELECT count(DISTINCT connector) FROM sluice_offsets"), "1")


if __name__ == "__main__":
    main()
