# SPDX-License-Identifier: Apache-2.0
"""Checks examples and error codes of the manual against the product."""
import json
import os
import re
import sqlite3
import subprocess
import tempfile
import tomllib
import unittest
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

from tests.support.command_line import BUILD, PROGRAM, SOURCE, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon
from tests.support.quiet_server import QuietHandler, QuietServer
from tests.support.waiting import wait_for

PAYLOAD = {"id": 7, "card": "4111", "user": {"name": "ann"}, "at": 1000}
RECORD = {"value": PAYLOAD, "key": None, "headers": {"trace": "1"}, "topic": "orders"}
# What each example changes in RECORD. None means that it drops the record.
SMT_EFFECTS = {
    "Cast": {"value": PAYLOAD | {"id": "7"}},
    "DropHeaders": {"headers": {}},
    "ExtractField": {"value": {"name": "ann"}},
    "Filter with HasHeaderKey": None,
    "Filter with RecordIsTombstone": {},
    "Filter with TopicNameMatches": {},
    "Flatten": {"value": {"id": 7, "card": "4111", "user.name": "ann", "at": 1000}},
    "HeaderFrom": {"headers": {"trace": "1", "id": 7}},
    "HoistField": {"value": {"line": PAYLOAD}},
    "InsertField": {"value": PAYLOAD | {"env": "prod", "topic": "orders"}},
    "InsertHeader": {"headers": {"trace": "1", "env": "prod"}},
    "MaskField": {"value": PAYLOAD | {"card": "***"}},
    "RegexRouter": {"topic": "all"},
    "ReplaceField": {"value": {"id": 7, "pan": "4111", "user": {"name": "ann"}, "at": 1000}},
    "TimestampConverter": {"value": PAYLOAD | {"at": "1970-01-01T00:00:01Z"}},
    "ValueToKey": {"key": 7},
    "Debezium's ExtractNewRecordState": {"value": PAYLOAD | {"table": "orders", "__deleted": False}},
    "Debezium's ContentBasedRouter": {"topic": "user_ann"},
}
ACME = """import sluice
class Settings(sluice.Settings):
    url: str = sluice.setting("Address.", default="")
    database: str = sluice.setting("Database.", default="")
    mode: str = sluice.setting("Mode.", default="")
    subscription: str = sluice.setting("Name.", default="")
    key_field: str = sluice.setting("Key.", default="id")
    native_values: bool = sluice.setting("Native values.", default=False)
class AcmeSource(sluice.PagedSource[Settings]):
    job_declaration = {source!r}
    def fetch(self, cursor): return []
class AcmeSink(sluice.ChunkedSink[Settings]):
    job_declaration = {sink!r}
    def push(self, batch, records): pass
"""


def page(name):
    return (SOURCE / name).read_text(encoding="utf-8")


def save_files(markdown, directory):
    files = dict(re.findall(r"^<!-- file: (\S+) -->\n```\w+\n(.*?)^```", markdown, re.DOTALL | re.MULTILINE))
    for name, text in files.items():
        (directory / name).write_text(text)
    return list(files)


class Manual(unittest.TestCase):
    def setUp(self):
        self.job = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.job / "connectors.d").mkdir()

    def sluice(self, *words, stdin=""):
        environment = os.environ | {"SLUICE__HTTP__TCP": "false", "SLUICE__RUNTIME_DIR": str(self.job / "run")}
        done = subprocess.run([PROGRAM, *words], cwd=self.job, env=environment, input=stdin, capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def save_files(self, markdown):
        return save_files(markdown, self.job)

    def test_the_job_files_of_the_guides_expand_as_described(self):
        for guide, settings in {"mirror": ['slot = "sluice_shop"', "whole_transactions = true", 'interval = "1d"'],
                                "debezium": ['slot = "debezium"', 'topic = "{topic}"']}.items():
            [name] = self.save_files(page(f"docs/guides/{guide}.md"))
            # The default build leaves out the connectors that need more packages.
            if all((BUILD / "plugins" / f"{plugin}.so").exists() for plugin in re.findall(r'plugin = "(\w+)"', (self.job / name).read_text())):
                self.assertEqual(set(settings) - set(self.sluice("check", name, "--expand").splitlines()), set())

    def shell(self, script):
        environment = os.environ | {"PATH": f"{BUILD / 'bin'}:{os.environ['PATH']}", "XDG_STATE_HOME": str(self.job / "state")}
        done = subprocess.run(["sh", "-ec", script], cwd=self.job, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=120)
        self.assertEqual(done.returncode, 0, done.stdout)
        return done.stdout

    def test_the_copy_example_of_the_readme_needs_no_server(self):
        self.shell(re.search(r"^```sh\n([^`]*^sluice copy orders.csv shop.db\n)```", page("README.md"), re.MULTILINE)[1])
        database = sqlite3.connect(self.job / "shop.db")
        self.addCleanup(database.close)
        self.assertEqual(database.execute("SELECT max(total), max(day) FROM orders").fetchall(), [(19.9, "2026-04-01")])

    def test_the_copy_guide_gives_the_output_shown(self):
        guide = page("docs/guides/copy.md")
        self.save_files(guide)
        steps = re.findall(r"^\$ (.*?)\n(?:…\n)?(.*?)^(?=\$|```)", guide, re.DOTALL | re.MULTILINE)
        self.assertEqual(len(steps), 3)
        for command, shown in steps:
            self.assertIn(shown, self.shell(command))

    def test_the_readme_job_gives_the_result_shown(self):
        readme = page("README.md")
        self.assertEqual(self.save_files(readme), ["errors.toml", "access.log"])
        shown = re.search(r"^\$ sluice (run .*?)\n…\n\$ cat (\S+)\n(.*?)^```", readme, re.DOTALL | re.MULTILINE)
        for _ in range(2):
            self.sluice(*shown[1].split())
            self.assertEqual((self.job / shown[2]).read_text(), shown[3])

    def test_each_connector_page_opens_with_a_valid_example(self):
        pages = sorted(SOURCE.glob("connectors/s*/*/README.md"))
        self.assertGreater(len(pages), 30)
        (self.job / "sluice.toml").write_text('data_dir = "data"\n')
        for readme in pages:
            with self.subTest(readme.parent.name):
                example = page(readme.with_name("config.example.toml")).split("\n", 1)[1].lstrip()
                job = tomllib.loads(example)
                self.assertEqual((job["edition"], job[readme.parent.name.rpartition("_")[2]]["plugin"]), (4, readme.parent.name))
                self.assertIn(f"```toml\n{example}```", page(readme).split("\n## ")[0])
                # The default build leaves out the connectors that need more packages.
                if (BUILD / "plugins" / f"{readme.parent.name}.so").exists():
                    (self.job / "connectors.d/example.toml").write_text(re.sub(r"\$\{env:\w+\}", "a-secret-of-the-usual-length", example))
                    self.sluice("check")

    def test_the_annotated_declarations_are_valid(self):
        source, sink = (page(f"sdk/examples/declarations/{kind}.toml") for kind in ("source", "sink"))
        (self.job / "acme.py").write_text(ACME.format(source=source, sink=sink))
        (self.job / "job.toml").write_text('edition = 3\nsource.plugin = "./acme.py"\nsink.plugin = "./acme.py"\n')
        self.assertRegex(self.sluice("check", "job.toml", "--expand"), r'(?s)subscription = .*mode = .*topic_pattern = "\*"')

    def after_step(self, step, payload):
        (self.job / "sluice.toml").write_text('data_dir = "data"\n')
        (self.job / "connectors.d/smt.toml").write_text(
            f'key = "smt"\ntype = "source"\nplugin = "random_source"\nstreams = [{{ stream = "s", topic = "orders" }}]\ntransforms = [{step}]\n')
        record = json.dumps({"payload": json.dumps(payload), "headers": [{"name": "trace", "value": "1"}]})
        result = re.search(r"transforms\[0\] \(\w+\): (.*)", self.sluice("preview", "smt", "--input", "-", "--records", stdin=record))[1]
        return None if result == "no records" else {name: json.loads(result).get(name) for name in RECORD}

    def test_each_smt_example_has_the_effect_of_its_smt(self):
        rows = re.findall(r"^\| (.+?) \| `(\{ type = .+?\})`", page("docs/guides/kafka-connect.md"), re.MULTILINE)
        steps = {name.replace("`", ""): step for name, step in rows}
        self.assertEqual(steps.keys(), SMT_EFFECTS.keys())
        for name, effect in SMT_EFFECTS.items():
            with self.subTest(name):
                payload = {"op": "c", "after": PAYLOAD, "source": {"table": "orders"}} if "NewRecordState" in name else PAYLOAD
                self.assertEqual(self.after_step(steps[name], payload), None if effect is None else RECORD | effect)

    def test_every_symptom_is_a_known_error_code(self):
        known = {line.split()[0] for line in self.sluice("explain").splitlines() if line}
        symptoms = "".join(re.findall(r"^\| (.+?) \|", page("docs/guides/troubleshooting.md"), re.MULTILINE))
        codes = set(re.findall(r"`([a-z]+\.[a-z_]+)`", symptoms))
        self.assertIn("storage.locked", codes)
        self.assertEqual(codes - known, set())


class Sessions(unittest.TestCase):
    """Runs each console block that follows `<!-- checked -->`, or `<!-- checked: with a daemon -->`, in the guides and the reference.

    The blocks of a page share one directory, which has a sluice.toml and the page's files. `…` in the output stands for any text.
    """

    BLOCK = re.compile(r"^<!-- checked(: with a daemon)? -->\n```console\n(.*?)^```", re.DOTALL | re.MULTILINE)
    STEP = re.compile(r"^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)", re.MULTILINE)

    def test_each_command_gives_the_output_shown(self):
        pages = [path for folder in ("guides", "reference") for path in sorted(SOURCE.glob(f"docs/{folder}/*.md")) if "<!-- checked" in page(path)]
        self.assertGreater(len(pages), 10)
        for path in pages:
            with self.subTest(path.name), Daemon(BUILD) as daemon:
                self.play(page(path), daemon)

    def play(self, markdown, daemon):
        save_files(markdown, daemon.root)
        blocks = self.BLOCK.findall(markdown)
        self.assertEqual(len(blocks), markdown.count("<!-- checked"))
        for needs_daemon, block in blocks:
            if needs_daemon and not daemon.running():
                daemon.start()
            for command, shown in self.STEP.findall(block):
                output = self.output_of(command, daemon.root)
                pattern = ".*".join(re.escape(part) for part in re.split(r"(?m)^…\n|…", shown))
                self.assertTrue(re.fullmatch(pattern, output, re.DOTALL), f"`{command}` printed:\n{output}but the page shows:\n{shown}")

    def output_of(self, command, directory):
        environment = os.environ | {"PATH": f"{BUILD / 'bin'}:{os.environ['PATH']}", "SLUICE__RUNTIME_DIR": str(directory / "run"),
                                    "SLUICE__HTTP__ADDRESS": "127.0.0.1:0"}
        done = subprocess.run(["sh", "-ec", command], cwd=directory, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=120)
        self.assertEqual(done.returncode, 0, f"{command}\n{done.stdout}")
        return "".join(line.rstrip() + "\n" for line in done.stdout.splitlines())


class OrdersSource(unittest.TestCase):
    def test_the_page_shows_the_compiled_file(self):
        code = page("tests/docs/orders_source.cpp").split("\n", 1)[1]
        self.assertIn(f"```cpp\n{code}```", page("docs/reference/cpp.md"))

    def test_reads_each_order_once_through_errors_and_a_crash(self):
        ids = list(range(1, 251))
        faults = [(200, "<html>maintenance</html>"), (429, ""), (200, '{"error": "busy"}')]

        class Api(QuietHandler):
            def do_GET(self):
                query = {name: int(values[0]) for name, values in parse_qs(urlsplit(self.path).query).items()}
                orders = [{"id": number} for number in ids if number > query.get("after", 0)][:query["limit"]]
                status, body = faults.pop() if faults and "after" in query else (200, json.dumps({"orders": orders}))
                self.send_response(status if self.headers["Authorization"] == "Bearer sesame" else 401)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body.encode())

        server = QuietServer(Api)
        self.addCleanup(server.stop)
        source = connector("orders", "orders_source", "shop/orders", config=f'url = "{server.url}"\ntoken = "sesame"\npoll_interval = "50ms"')
        files = {"orders": source.replace('"orders_source"', f'"{BUILD}/tests/docs/orders_source.so"'),
                 "drain": connector("drain", "null_sink", "shop/orders")}
        daemon = self.enterContext(Daemon(BUILD, files)).start()
        wait_for(lambda: daemon.delivered("drain") >= 250, "the first orders")
        daemon.kill()
        ids.extend(range(251, 261))
        daemon.start()
        wait_for(lambda: daemon.delivered("drain") >= 260, "the orders after the crash")
        records = [json.loads(line) for line in daemon.command("consume", "shop/orders").splitlines()]
        self.assertEqual([json.loads(record["payload"])["id"] for record in records], ids)
        self.assertEqual(faults, [])


if __name__ == "__main__":
    main()
