# SPDX-License-Identifier: Apache-2.0
"""Jobs keep their data when they move between daemons, may have several sources, and commands take their names."""
import contextlib
import json
import sqlite3
import unittest

from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

HEAD = 'edition = 3\ndaemon.http.address = "127.0.0.1:0"\n'


def source(name, header="source"):
    return f'[{header}]\nplugin = "file_source"\npaths = ["{name}.jsonl"]\n'


def job(name, head=HEAD):
    return f'{head}name = "{name}"\n{source(name)}[sink]\nplugin = "sqlite_sink"\npath = "{name}.db"\ntable = "t"\n'


class Directory(Daemon):
    """Has no sluice.toml, and runs its commands in its root."""

    def __init__(self, root=None, data="_daemon"):
        super().__init__(BUILD, root=root)
        self.cwd, self.data, self.log_path = self.root, self.root / "sluice-data" / data, self.root / f"{data}.log"

    def write_config(self, *_):
        pass


class JobTest(unittest.TestCase):
    def setUp(self):
        self.jobs = self.enterContext(Directory())
        self.root, self.cli = self.jobs.root, self.jobs.cli
        for name in "ab":
            self.add(name)

    def add(self, name):
        self.sql(name, "CREATE TABLE t (n integer CHECK (n > 0))")
        self.append(name, 1)
        self.jobs.write(f"{name}.toml", job(name))

    def sql(self, name, statement):
        with contextlib.closing(sqlite3.connect(self.root / f"{name}.db", timeout=30)) as database:
            return [row[0] for row in database.execute(statement)]

    def append(self, name, *numbers):
        with (self.root / f"{name}.jsonl").open("a") as file:
            file.writelines(json.dumps({"n": n}) + "\n" for n in numbers)

    def expect(self, name, *numbers):
        wait_for(lambda: numbers[-1] in self.sql(name, "SELECT n FROM t"), f"{numbers} in {name}.db")
        self.assertEqual(self.sql(name, "SELECT n FROM t ORDER BY n"), list(numbers))

    def drain(self, *paths, code=0):
        return self.cli("run", *paths, "--until-drained", code=code)

    def alone(self, name):
        daemon = Directory(self.root, name)
        self.addCleanup(lambda: daemon.running() and daemon.kill())
        return daemon.start(f"{name}.toml")

    def dead_letters(self, name):
        return sum(len(part["dead_letters"]) for part in self.jobs.run_json("dlq", "list", name)["connectors"])


class JobSet(JobTest):
    def test_a_job_keeps_its_data_in_both_directions_across_kills(self):
        self.append("a", -1, 2)
        alone = self.alone("a")
        wait_for(lambda: alone.serving(["a_source", "a_sink"]) and alone.delivered("a_sink") == 2, "the first rows")
        self.cli("connector", "pause", "a_sink")
        wait_for(lambda: alone.status("a_sink")["state"] == "paused", "the pause")
        self.append("a", 3)
        wait_for(lambda: alone.status("a_source")["source"]["appended"] == 4, "an undelivered record")
        alone.kill()
        self.assertEqual(self.dead_letters("a"), 1)

        self.jobs.start("a.toml", "b.toml")
        self.expect("b", 1)
        self.expect("a", 1, 2)
        self.assertIn("CHECK", self.cli("dlq", "show", "a", "0"))
        self.assertIn("storage.locked", self.drain("a.toml", code=7))
        self.cli("connector", "resume", "a")
        self.expect("a", 1, 2, 3)
        self.jobs.kill()

        self.append("a", 4)
        self.append("b", 2)
        self.alone("a")
        self.drain("b.toml")
        self.expect("a", 1, 2, 3, 4)
        self.expect("b", 1, 2)
        self.assertEqual(self.dead_letters("a"), 1)

    def test_a_reload_takes_over_adds_and_releases_jobs(self):
        self.jobs.write("pyproject.toml", '[project]\nname = "other"\n')
        self.assertIn("4 valid connector(s)", self.cli("check", "."))
        alone = self.alone("a")
        stored = 'key = "extra"\ntype = "sink"\nplugin = "null_sink"\nstreams = [{ stream = "a", topic = "a" }]'
        self.cli("connector", "create", "-", "--config", "a.toml", stdin=stored)
        self.jobs.start(".")
        self.assertIn("is locked by process", self.cli("status", code=1))
        self.expect("b", 1)
        self.cli("status", "b")
        alone.stop()
        self.add("c")
        (self.root / "b.toml").rename(self.root / "b.off")
        self.cli("reload")
        self.append("a", 2)
        self.expect("a", 1, 2)
        self.expect("c", 1)
        self.cli("connector", "create", "-", stdin=stored.replace("extra", "later"))
        wait_for(lambda: self.jobs.delivered("extra") == self.jobs.delivered("later") == 2, "the stored connectors")
        (self.root / "b.off").rename(self.root / "b.toml")
        self.drain("b.toml")
        self.jobs.write("c.toml", job("c").replace("sqlite_sink", "absent"))
        self.assertEqual(self.cli("reload", code=5).count("cannot be used"), 1)
        self.jobs.write("c.toml", "[source")
        self.cli("reload", code=5)
        self.cli("status", "c", code=1)
        for name in "bc":
            self.append(name, 2)
            self.expect(name, 1, 2)
        self.assertIn("name one job file", self.cli("backup", "saved", "--config", ".", code=1))
        self.cli("backup", "saved", "--config", "a.toml")
        self.assertEqual(self.jobs.stop(), 0)

    def test_a_file_that_moved_far_continues_once_its_data_follows(self):
        self.drain("a.toml")
        far = self.jobs.cwd = self.root / "x/y/z"
        far.mkdir(parents=True)
        (far / "a.toml").write_text(job("a").replace('"a.', f'"{self.root}/a.'))
        self.cli("check", "a.toml")
        (self.root / "a.toml").unlink()
        self.assertIn(f"has its data in {self.root}/sluice-data/a", self.drain("a.toml", code=5))
        (far / "sluice-data").mkdir(exist_ok=True)
        (self.root / "sluice-data/a").rename(far / "sluice-data/a")
        self.append("a", 2)
        self.drain(".")
        self.expect("a", 1, 2)

    def test_a_far_job_is_told_from_others_of_its_name(self):
        self.drain("a.toml")
        for place, text in ("x/y/copy", job("a")), ("x/z/moved", job("a")), ("x/w/other", job("a").partition("sqlite_sink")[0] + 'null_sink"'):
            (self.root / place).mkdir(parents=True)
            (self.root / place / "a.toml").write_text(text.replace('"a.jsonl', f'"{self.root}/a.jsonl'))
        self.jobs.cwd = self.root / "x/y/copy"
        self.drain("a.toml")
        (self.root / "a.toml").unlink()
        self.jobs.cwd = self.root / "x/z/moved"
        self.assertIn(f"has its data in {self.root}/sluice-data/a", self.drain("a.toml", code=5))
        self.jobs.cwd = self.root / "x/w/other"
        self.drain("a.toml")

    def test_a_file_that_left_its_data_behind_is_refused(self):
        self.drain(".")
        (self.root / "jobs").mkdir()
        (self.root / "a.toml").rename(self.root / "jobs/a.toml")
        self.assertIn("move that directory", self.drain("jobs", code=5))
        self.jobs.write("main.toml", 'data_dir = "data"\nconnectors_dir = "jobs"\nhttp.address = "127.0.0.1:0"\n')
        self.jobs.write("jobs/a.toml", job("a", "edition = 3\n"))
        self.assertIn("would load everything again", self.cli("check", "main.toml", code=5))

        self.jobs.write("jobs/a.toml", job("new", "edition = 3\n"))
        self.append("jobs/new", 1)
        self.assertIn("the job `new` is new", self.drain("main.toml"))
        for path in "jobs", "jobs/a.toml":
            self.cli("check", path)
            self.assertIn("main.toml`", self.drain(path, code=5))
        self.jobs.cwd = self.root / "jobs"
        self.assertIn("name a job file", self.drain(code=5))
        (self.root / "jobs/a.toml").rename(self.root / "new.toml")
        self.assertIn("keep the file in", self.drain("../new.toml", code=5))

    def test_jobs_that_cannot_share_a_daemon_are_refused(self):
        self.assertIn("c.toml does not exist", self.drain("a.toml", "c.toml", code=2))
        for head, error in ((HEAD.replace(":0", ":1"), "`daemon.http.address` has another value"),
                            ("daemon.defaults.workers = 2\n", "cannot be shared")):
            self.jobs.write("b.toml", job("b", head))
            self.assertIn(error, self.cli("check", "a.toml", "b.toml", code=5))
        self.jobs.write("b.toml", job("b") + 'streams = [{ stream = "a", topic = "a" }]')
        self.assertIn("the stream `a` belongs to the job `a`", self.drain(".", code=1))

    def test_a_mirror_continues_and_is_verified_by_its_name(self):
        server = self.enterContext(Postgres())
        server.sql("postgres", "CREATE DATABASE shop; CREATE DATABASE copy")
        server.sql("shop", "CREATE TABLE t (id serial PRIMARY KEY); INSERT INTO t DEFAULT VALUES")
        mirror = (f'{HEAD}[source]\nplugin = "postgres_cdc_source"\nconnection = "{server.uri("shop")}"\n'
                  f'[sink]\nplugin = "postgres_sink"\nconnection = "{server.uri("copy")}"\n')
        self.jobs.write("shop.toml", mirror)
        self.drain("shop.toml")
        first_row = server.sql("copy", "SELECT tableoid, xmin FROM t")
        server.sql("shop", "INSERT INTO t DEFAULT VALUES")
        self.jobs.start(".")
        wait_for(lambda: server.digest("copy", "t") == server.digest("shop", "t"), "equal tables", interval=0.2)
        self.assertEqual(server.sql("copy", "SELECT tableoid, xmin FROM t WHERE id = 1"), first_row)
        for tables in [], ["public.t"]:
            self.cli("mirror", "verify", "shop", *tables)
        self.jobs.write("shop.toml", mirror + source("a", "sources.more"))
        self.assertIn("a mirror has only one source", self.cli("check", "shop.toml", code=5))


class SeveralSources(JobTest):
    def test_an_added_source_leaves_the_first_one_running(self):
        self.jobs.write("a.toml", job("a", HEAD + 'daemon.reload = { watch = true, interval = "100ms" }\n'))
        self.jobs.start("a.toml", "b.toml")
        self.expect("a", 1)
        self.assertEqual(self.jobs.run_json("state", "show", "a")["connector"], "a_source")
        self.append("more", 2)
        # Its key, a_eu_source, looks like that of a job `a_eu`.
        self.jobs.write("a.toml", self.jobs.read("a.toml") + source("more", "sources.eu_source"))
        self.expect("a", 1, 2)
        self.assertNotIn("a_source changed", self.jobs.log())
        self.assertEqual([row["key"] for row in self.jobs.run_json("connector", "restart", "a")["connectors"]],
                         ["a_eu_source", "a_source", "a_sink"])
        self.cli("why", "a_eu", code=1)
        self.assertIn("name one connector of the job `a`: a_eu_source, a_source", self.cli("state", "show", "a", code=1))
        self.append("a", 3)
        self.expect("a", 1, 2, 3)
        self.jobs.write("a.toml", self.jobs.read("a.toml").replace("[source]", "[sources.us]"))
        self.assertIn("keep it as [sources.source]", self.cli("reload", code=5))

    def test_names_must_differ(self):
        for name, error in ("sink", "a name of its own"), ("source", "a name of its own"), ("a", "already writes the topic"):
            self.jobs.write("a.toml", job("a") + source("b", f"sources.{name}"))
            self.assertIn(error, self.cli("check", "a.toml", code=5))
        tables = 'plugin = "postgres_source"\nconnection = "dbname=shop"\ntables = ["orders", "items"]\n'
        self.jobs.write("a.toml", f'{HEAD}[sources.eu]\n{tables}[sources.us]\n{tables}[sink]\nplugin = "null_sink"\n')
        self.assertIn("already writes the topic `orders`", self.cli("check", "a.toml", code=5))
        self.jobs.write("a.toml", self.jobs.read("a.toml").replace('"orders"', '"public.orders"', 1))
        self.assertIn("already writes the topic `orders`", self.cli("check", "a.toml", code=5))
        capture = 'plugin = "postgres_cdc_source"\nconnection = "dbname=shop"\n'
        self.jobs.write("a.toml", f'{HEAD}[sources.eu]\n{capture}[sources.us]\n{capture}[sink]\nplugin = "null_sink"\n')
        self.assertIn("would merge tables of the same name", self.cli("check", "a.toml", code=5))

    def test_doctor_examines_the_directory_of_each_job(self):
        self.assertIn("sluice-data/b", self.cli("doctor", "."))


if __name__ == "__main__":
    main()
