# SPDX-License-Identifier: Apache-2.0
"""`sluice copy` to a user's Python sink that declares URL schemes, and from the bundled queues."""
import json
import subprocess
from pathlib import Path

from tests.integration.copy.copy_case import SHOP, CopyCase
from tests.support.command_line import BUILD, PROGRAM, main
from tests.support.daemon import Daemon
from tests.support.kafka_listener import LISTENER, bootstrap, kcat
from tests.support.ports import reserve_port
from tests.support.waiting import wait_for

PLUGINS = Path(__file__).parent / "plugins"
PIN = "open/${sesame}"
URL = "ledger://ann:open%2F${sesame}@127.0.0.1/shop"
ROWS = [{"id": 1, "zip": "007"}, {"id": 2, "zip": "010"}]


class Schemes(CopyCase):
    def setUp(self):
        super().setUp()
        self.env["LEDGER"] = str(self.root)
        self.write("orders.csv", "id,zip\n1,007\n2,010\n")
        self.write("plugins/ledger.py", (PLUGINS / "ledger.py").read_text())

    def start(self, *arguments, **options):
        return super().start("--plugin-path", "plugins", *arguments, **options)

    def rows(self, table="orders"):
        path = self.root / table
        return [json.loads(line) for line in path.read_text().splitlines()] if path.exists() else []

    def assert_no_pin_in(self, directory):
        self.assertEqual([path for path in (self.root / directory).rglob("*") if path.is_file() and b"sesame" in path.read_bytes()], [])

    def test_a_sink_that_cannot_count_only_appends(self):
        refusal = self.refusal("orders.csv", URL)
        self.assertRegex(refusal, r"(?s)may already have rows.*Pass --append")
        self.assertNotIn("Pass --replace", refusal)
        self.assertIn("cannot empty a table", self.refusal("orders.csv", URL, "--replace", code=2))
        self.assertEqual(self.rows(), [])
        self.copy("orders.csv", "books://${env%3AHOME}:open%2F${sesame}@[::1]/my%20%22shop", "--append", "--table", "50%25 off")
        self.assertEqual(self.rows("50%25 off"), ROWS)
        self.assertEqual((self.root / "login").read_text(), repr(("::1", 7001, 'my "shop', "${env:HOME}")))

    def test_a_sink_that_would_repeat_rows_starts_over_instead_of_resuming(self):
        self.env["LEDGER_COUNTS"] = "1"
        self.write("gate", "")
        process = self.start("orders.csv", URL)
        wait_for(lambda: self.rows() or process.poll() is not None, "the rows", seconds=240)
        process.kill()
        (self.root / "gate").unlink()
        self.finish(process, -9)
        self.assert_no_pin_in("state")
        self.assertIn("cannot resume", self.refusal("orders.csv", URL))
        self.assertIn("already has rows", self.refusal("orders.csv", URL, "--fresh"))
        self.copy("orders.csv", URL, "--replace")
        self.assertEqual(self.rows(), ROWS)

    def test_a_sink_that_is_no_mirror_gets_the_events_of_a_database(self):
        self.sql("CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (7)")
        self.assertEqual(self.copy(SHOP, URL, "--append")["rows"], 1)
        self.assertEqual([event["after"] for event in self.rows("changes") if event["op"] == "r"], [{"id": 7}])

    def test_a_wrong_password_is_not_shown(self):
        error = self.refusal("orders.csv", "ledger://ann:sesame-seed@127.0.0.1/shop", "--append")
        self.assertIn("is wrong", error)
        self.assertNotIn("sesame", error)
        self.assertEqual(self.work_directories(), [])

    def test_a_saved_job_runs_and_has_no_secret(self):
        saved = self.copy("orders.csv", "ledger://127.0.0.1/shop", "--destination-option", f"pin={PIN}", "--save", "job")
        self.assertEqual(saved["variables"], ["SLUICE_DESTINATION_PIN"])
        self.assert_no_pin_in("job")
        self.assertIn("edition = 4", (self.root / saved["files"][-1]).read_text())
        subprocess.run([PROGRAM, "run", "--until-drained", "--strict"], cwd=self.root / "job", check=True, timeout=240, capture_output=True,
                       env=self.env | {"SLUICE_DESTINATION_PIN": PIN, "SLUICE__HTTP__TCP": "false"})
        self.assertEqual(self.rows(), ROWS)
        self.assertIn("edition = 4", "".join((self.root / name).read_text() for name in self.copy("orders.csv", SHOP, "--save", "sql")["files"]))

    def test_bad_urls_are_refused(self):
        for url, text in {"nothing://ann:sesame@127.0.0.1": "ledger://, ", URL + "?tls=1": "takes no query", URL + "?token=sesame": "is a secret",
                          URL + "%7Btopic%7D": "must not contain {", "ledger://ann:sesame@127.0.0.1": "needs the setting `book`",
                          "ledger:///shop": "names no host", "ledger://127.0.0.1:99999/shop": "no valid host",
                          "ledger://ann:1/sesame@127.0.0.1": "%2F", "ledger://127.0.0.1,127.0.0.2/shop": "no list of hosts"}.items():
            with self.subTest(url):
                error = self.refusal("orders.csv", url, code=2)
                self.assertIn(text, error)
                self.assertNotIn("sesame", error)
        self.assertIn("without braces", self.refusal("orders.csv", URL, "--table", "{topic}", code=2))
        self.assertIn("no installed source declares ledger://", self.refusal(URL, SHOP, code=2))

    def test_bad_declarations_are_named(self):
        text = (PLUGINS / "ledger.py").read_text()
        self.write("plugins/other.py", text)
        self.assertIn("ledger and other each declare", self.refusal("orders.csv", "books://127.0.0.1", code=2))
        self.write("plugins/ledger.py", text.replace('"{password}"', '"pin={password}"'))
        self.assertIn("must be the whole value", self.refusal("orders.csv", URL, code=2))


class Sources(CopyCase):
    def test_a_kafka_topic_fills_a_table(self):
        server = bootstrap(self.enterContext(Daemon(BUILD, settings=LISTENER)).start())
        kcat(server, "-P", "-t", "events", stdin="".join(json.dumps(row) + "\n" for row in ROWS).encode())
        arguments = f"kafka://{server}", SHOP, "--table", "orders"
        self.assertIn("topic_pattern", self.refusal(*arguments))
        self.assertIn("omit group_id", self.refusal(*arguments, "--source-option", 'topics=["events"]', "--source-option", "group_id=g", code=2))
        self.assertEqual(self.copy(*arguments, "--source-option", 'topics=["events"]')["rows"], 2)
        self.assertEqual(self.sql("SELECT zip FROM orders ORDER BY id").split(), ["007", "010"])

    def test_a_queue_that_drops_what_was_read_is_refused(self):
        for scheme in "mqtt", "nats", "redis":
            self.assertIn("a failed copy would lose them", self.refusal(f"{scheme}://127.0.0.1:{reserve_port()}", SHOP, "--table", "t", code=2))


if __name__ == "__main__":
    main()
