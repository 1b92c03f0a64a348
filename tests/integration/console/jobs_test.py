# SPDX-License-Identifier: Apache-2.0
"""Creates jobs in headless Chromium. SLUICE_SCREENSHOTS names a directory for a picture of each step."""
import json
import os
import unittest

from selenium.webdriver.common.keys import Keys

from tests.integration.console.page import Page
from tests.support import chromium
from tests.support.cluster import Cluster, eventually
from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.postgres_server import Postgres

ODD_NAME = '<b class=injected>"Q1".* ${env:X}'
ODD_TABLE = '"' + ODD_NAME.replace('"', '""') + '"'
MARKUP = "<img class=injected src=x> &amp;"
SHOP = f"""
    CREATE TABLE orders (id bigint PRIMARY KEY, customer text, total numeric(8, 2), note text);
    INSERT INTO orders VALUES (9007199254740993, 'Zoë', 19.90, '{MARKUP}'), (0, 'Ada', NULL, repeat('€', 5000));
    INSERT INTO orders SELECT n, 'customer ' || n, n, '' FROM generate_series(1, 500) n;
    CREATE TABLE {ODD_TABLE} (id int PRIMARY KEY); INSERT INTO {ODD_TABLE} VALUES (7);
    CREATE TABLE sessions (id int PRIMARY KEY);
    CREATE SCHEMA archive; CREATE TABLE archive.orders (id int PRIMARY KEY)"""
page = Page(None)


def setUpModule():
    page.driver = chromium.start()
    unittest.addModuleCleanup(page.driver.quit)


class NewJob(unittest.TestCase):
    def tearDown(self):
        self.assertEqual(page.script_errors(), [])

    def check_layout(self, step):
        """The page fits a phone and a desktop, and no text has become markup."""
        self.assertEqual(page.count(".injected"), 0)
        driver = page.driver
        for name, width in ("phone", 390), ("desktop", 1280):
            screen = {"width": width, "height": 600, "deviceScaleFactor": 1, "mobile": False}
            driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", screen)
            used, height = driver.execute_script("const { scrollWidth, scrollHeight } = document.documentElement; return [scrollWidth, scrollHeight]")
            if directory := os.environ.get("SLUICE_SCREENSHOTS"):
                driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", screen | {"height": height})
                driver.save_screenshot(f"{directory}/{step}-{name}.png")
            self.assertLessEqual(used, width, step)
        driver.execute_cdp_cmd("Emulation.clearDeviceMetricsOverride", {})

    def choose(self, daemon, source, sink):
        page.load(daemon.port())
        page.click("New job")
        page.fill("name", "shop")
        self.check_layout("1-choose")
        page.fill("source", source)
        page.fill("sink", sink)

    def log_in(self, server):
        for end, database in ("source", "shop"), ("sink", "warehouse"):
            page.fill(f"{end}.url", f"postgres://127.0.0.1:{server.env['PGPORT']}/{database}")
            page.fill(f"{end}.username", "postgres")
        page.click("Test sink")
        page.see("set password, or definitions.allow_ambient_credentials", "#sink .bad")
        page.fill("source.password", "not-the-password" + Keys.ENTER)
        page.click("Test source")
        page.see('password authentication failed for user "postgres"', "#source .bad")
        self.check_layout("2-wrong-password")
        page.fill("source.password", server.env["PGPASSWORD"])
        page.fill("sink.password", "not-the-password")
        page.click("Start job")
        page.see("the sink did not pass its test")
        page.see("password authentication failed", "#sink .bad")
        page.find("#source .good")
        page.fill("sink.password", server.env["PGPASSWORD"])
        page.click("Test sink")
        page.find("#sink .good")
        self.assertEqual(page.texts("main .bad"), [])
        self.check_layout("3-connected")

    def pick_tables(self):
        page.see("The default is *.*")
        page.click("List tables")
        page.see("of 4 selected")
        page.click("None")
        page.see("Select at least one table", "#job-file")
        page.click(f"public.{ODD_NAME}", "label")
        page.click("public.orders", "label")
        page.click(None, "[aria-label^='Preview public.<b']")
        page.see(f"1 row of public.{ODD_NAME}")
        page.click(None, "[aria-label='Preview public.orders']")
        page.see("10 rows of public.orders")
        self.assertEqual(page.texts("#tables td")[:8], ["9007199254740993", "Zoë", "19.90", MARKUP, "0", "Ada", "null", "€" * 66 + "…"])
        page.see("public.orders", "#job-file")
        self.check_layout("4-tables")

    def test_a_mirror_is_created_after_a_wrong_password(self):
        server = self.enterContext(Postgres())
        server.sql("postgres", "CREATE DATABASE shop; CREATE DATABASE warehouse")
        server.sql("shop", SHOP)
        daemon = self.enterContext(Daemon(BUILD)).start()
        self.choose(daemon, "postgres_cdc_source", "postgres_sink")
        self.log_in(server)
        self.pick_tables()
        self.assertEqual(server.sql("shop", "SELECT slot_name FROM pg_replication_slots UNION SELECT pubname FROM pg_publication"), "")
        self.assertEqual(server.sql("warehouse", "SELECT relname FROM pg_stat_user_tables"), "")
        self.assertEqual((daemon.get("definitions")["definitions"], daemon.get("topics")["topics"]), ([], []))

        (shown,) = page.texts("#job-file pre")
        self.assertIn("edition = 4", shown)
        page.click("Start job")
        page.see("2 of 2 connectors running")
        server.sql("shop", "UPDATE orders SET total = 5 WHERE id = 0")
        page.until(lambda: all(server.digest("warehouse", table) == server.digest("shop", table) for table in ("orders", ODD_TABLE)), "the rows")
        self.assertEqual(server.digest("warehouse", "sessions"), "missing")
        self.check_layout("5-running")
        self.assertNotIn(server.env["PGPASSWORD"], shown + daemon.log())
        from_file = self.enterContext(Daemon(BUILD, {"copied": shown.replace("***", "postgres://127.0.0.1/any")}))
        stored = [daemon.get(f"definitions/{key}")["definition"] for key in ("shop_source", "shop_sink")]
        stored[1]["plugin_config"] |= {"keep_existing_rows": True, "keep_types": True}  # the edition's defaults for the derived mode, which the loader adds
        self.assertCountEqual([row["definition"] for row in json.loads(from_file.command("check", "--expand", "--json"))["expansion"]], stored)
        self.choose(daemon, "random_source", "null_sink")
        page.see("the name 'shop' is in use")
        page.go("new/postgres_cdc_source")
        page.see("a sink must read STREAM/*.*")
        page.find("a", "create a job")

    def test_a_job_is_shown_paused_and_deleted_as_one(self):
        source = 'plugin = "random_source"\nrate = 5\n'
        job = f'edition = 3\n[sources.eu]\n{source}[sources.us]\n{source}[sink]\nplugin = "null_sink"\n'
        daemon = self.enterContext(Daemon(BUILD, {"clicks": job})).start()
        daemon.post("jobs", job='name = "shop"\n' + job)
        daemon.cli("connector", "apply", "-", stdin=daemon.get("definitions/shop_us")["toml"].replace("rate = 5", "rate = 6"))
        page.load(daemon.port())
        page.see("6 of 6 connectors running")
        self.check_layout("7-jobs")
        page.click("clicks")
        page.click("Delete…")
        page.see("clicks.toml and run sluice reload", "dialog")
        page.click("Close")
        page.go("connectors/shop_us")
        page.click("shop")
        page.see("Job stored in the daemon")
        self.assertEqual(page.texts(".node strong"), ["shop_eu", "shop_us", "shop/eu", "shop/us", "shop_sink"])
        self.check_layout("8-job")
        page.click("Pause")
        page.until(lambda: [row["job"] for row in daemon.get("connectors")["connectors"] if row["state"] == "paused"] == ["shop"] * 3, "the pause")
        page.click("Delete…")
        page.fill("data", "delete")
        self.check_layout("9-delete")
        page.click("Delete")
        page.see("3 of 3 connectors running")
        self.assertEqual([topic["name"] for topic in daemon.get("topics")["topics"] if "shop" in topic["name"]], [])
        daemon.post("jobs", job='name = "shop"\n' + job)
        page.see("6 of 6 connectors running")
        daemon.cli("connector", "delete", "shop", "--yes")
        page.see("3 of 3 connectors running")

    def test_a_cluster_names_the_allow_list_and_runs_a_job(self):
        cluster = Cluster(BUILD)
        self.addCleanup(cluster.remove)
        cluster.form()
        node = cluster.nodes[0]
        self.choose(node, "random_source", "file_sink")
        page.see("random_source cannot list tables or preview records")
        page.fill("sink.node", "n2")
        page.fill("sink.path", str(node.root / "out.ndjson"))
        page.click("Test sink")
        page.see("definitions.allowed_paths", "#sink .bad")
        page.find("[name='sink.path'][aria-invalid=true]")
        page.see('node = "n2"', "#job-file")
        self.check_layout("6-allow-list")
        page.fill("sink", "null_sink")
        page.click(None, "#source summary")
        page.fill("source.count", "3")
        page.click("Start job")
        page.find("h1", "Overview")
        eventually(lambda: node.delivered("shop_sink") == 3, "the records")


if __name__ == "__main__":
    main()
