# SPDX-License-Identifier: Apache-2.0
"""`sluice copy` to the bundled sinks that declare URL schemes, checked with each server's own queries."""
import json
import math
import signal

from tests.integration.copy.copy_case import SHOP, CopyCase
from tests.servers.copy.stalling_proxy import StallingProxy
from tests.support import catalogue
from tests.support.catalogue import PASSWORD, WRONG_PASSWORD
from tests.support.catalogue_http import request
from tests.support.command_line import BUILD, main
from tests.support.minio_server import SECRET, USER, Minio, isolate_from_aws
from tests.support.mysql_server import MysqlServer
from tests.support.ports import reserve_port
from tests.support.waiting import wait_for

ROWS = [(1, "007"), (2, "ü")]
CSV = "id,zip\n1,007\n2,ü\n"
MANY = 20_000


def table(name, key="PRIMARY KEY"):
    return f"CREATE TABLE {name} (id int {key}, zip text); INSERT INTO {name} VALUES (1, '007'), (2, 'ü');"


class Destination:
    """A subclass has `system`, `pattern`, `notes`, `clear`, `rows` and `tls_arguments`."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.enterClassContext(catalogue.serve(cls.system, BUILD))
        cls.server = catalogue.Case.server
        cls.port = getattr(cls.server, "proxy", cls.server).port

    def setUp(self):
        super().setUp()
        self.clear()
        self.write("orders.csv", CSV)

    def url(self, port=None, password=PASSWORD):
        return self.pattern.format(f"sluice:{password}@127.0.0.1:{port or self.port}")

    def client_certificate(self):
        tls = self.server.tls
        return [f"--destination-option=tls.{option}" for option in (f"ca_file={tls.ca}", f"cert_file={tls.client_cert}", f"key_file={tls.client_key}")]

    def await_rows(self, process, name, rows):
        wait_for(lambda: process.poll() is not None or self.rows(name) == rows, f"the rows of {name}", seconds=120, interval=0.3,
                 tolerate=(RuntimeError,))

    def stop(self, process, code=0):
        process.send_signal(signal.SIGTERM)
        return self.finish(process, code)

    def test_files(self):
        self.assertEqual(self.copy("orders.csv", self.url())["tables"], {"orders": 2})
        self.assertIn("Pass --append", self.refusal("orders.csv", self.url()))
        self.assertIn("cannot empty a table", self.refusal("orders.csv", self.url(), "--replace", code=2))
        self.assertEqual(self.rows("orders"), ROWS)
        self.copy("orders.csv", *self.tls_arguments(), "--append")
        self.assertEqual(self.rows("orders"), sorted(ROWS * 2))

    def test_a_wrong_login_or_port_fails(self):
        for url in (self.url(password=WRONG_PASSWORD), self.url(port=reserve_port())):
            error = self.refusal("orders.csv", url)
            self.assertIn("error: destination: ", error)
            self.assertNotRegex(error, f"{PASSWORD}|{WRONG_PASSWORD}")
        self.assertEqual(self.work_directories(), [])

    def test_a_database(self):
        self.sql(f"CREATE SCHEMA crm; {table('orders')} {table('crm.notes', '')} CREATE TABLE empty (id int PRIMARY KEY)")
        self.assertEqual(self.copy(SHOP, self.url())["rows"], 4)
        self.sql("DELETE FROM orders WHERE id = 2")
        self.assertIn("already have rows", self.refusal(SHOP, self.url()))
        self.assertEqual(self.rows("orders"), ROWS)
        self.copy(SHOP, self.url(), "--replace")
        self.assertEqual((self.rows("orders"), self.rows(self.notes)), (ROWS[:1], ROWS))

    def check_kill(self, source):
        proxy = self.enterContext(StallingProxy(self.port, budget=200_000))
        process = self.start(source, self.url(proxy.port))
        wait_for(lambda: proxy.has_stalled or process.poll() is not None, "an unacknowledged write", seconds=240)
        process.kill()
        self.finish(process, -signal.SIGKILL)
        self.assertEqual([path for path in self.root.rglob("*") if path.is_file() and PASSWORD.encode() in path.read_bytes()], [])
        proxy.budget = math.inf
        summary = self.copy(source, self.url(proxy.port))
        self.assertEqual((summary["resumed"], summary["rows"]), (True, MANY))
        self.assertTrue(self.rows("orders") == [(n, "x") for n in range(MANY)])

    def test_a_killed_copy_of_a_file_resumes(self):
        self.write("orders.csv", "id,zip\n" + "".join(f"{n},x\n" for n in range(MANY)))
        self.check_kill("orders.csv")

    def test_a_killed_copy_of_a_database_resumes(self):
        self.sql(f"CREATE TABLE orders (id int PRIMARY KEY, zip text); INSERT INTO orders SELECT generate_series(0, {MANY - 1}), 'x'")
        self.check_kill(SHOP)

    def test_a_killed_copy_of_a_changed_database_starts_over(self):
        self.sql(f"{table('early')} {table('orders')} INSERT INTO orders SELECT generate_series(3, {MANY}), 'x'")
        command = [SHOP, self.url(), "--source-option", "snapshot_rows_per_second=50"]
        process = self.start(*command)
        self.await_rows(process, "early", ROWS)
        process.kill()
        self.finish(process, -signal.SIGKILL)
        self.sql("DELETE FROM early WHERE id = 2; DELETE FROM orders WHERE id > 1")
        summary = self.copy(*command)
        self.assertEqual((summary["started_over"], summary["rows"], self.rows("early"), self.rows("orders")), (True, 2, ROWS[:1], ROWS[:1]))

    def test_following_a_file(self):
        for text, rows in (("", ROWS), ("3,x\n", [*ROWS, (3, "x")])):
            process = self.start("orders.csv", self.url(), "--follow")
            with (self.root / "orders.csv").open("a") as file:
                file.write(text)
            self.await_rows(process, "orders", rows)
            self.stop(process)

    def test_following_a_database_keeps_the_rows_under_a_new_tables_name(self):
        self.copy("orders.csv", self.url(), "--table", "taken")
        self.sql(table("orders"))
        process = self.start(SHOP, self.url(), "--follow")
        self.await_rows(process, "orders", ROWS)
        self.sql(f"DELETE FROM orders WHERE id = 1; {table('later')}")
        self.await_rows(process, "orders", ROWS[1:])
        self.await_rows(process, "later", ROWS)
        self.stop(process)
        log = self.root / "errors"
        process = self.start(SHOP, self.url(), "--follow", stderr=self.enterContext(log.open("w")))
        self.sql("CREATE TABLE taken (id int PRIMARY KEY, zip text); INSERT INTO taken VALUES (9, 'x')")
        wait_for(lambda: "error: destination" in log.read_text(), "the refusal", seconds=120)
        self.sql("TRUNCATE taken; INSERT INTO taken VALUES (8, 'x'); DELETE FROM orders; ALTER TABLE later RENAME TO renamed")
        self.await_rows(process, "orders", [])
        self.await_rows(process, "renamed", ROWS)
        self.stop(process, 1)
        self.assertIn("has rows that this sink has not written", log.read_text())
        self.assertEqual(self.rows("taken"), ROWS)


class ClickHouse(Destination, CopyCase):
    system, pattern, notes = "chdb", "clickhouse://{}/shop", "notes"

    def clear(self):
        self.server.query("DROP DATABASE IF EXISTS shop")
        self.server.query("CREATE DATABASE shop")

    def rows(self, name, final="FINAL"):
        return sorted(tuple(json.loads(line)) for line in
                      self.server.query(f"SELECT toInt32(id), zip FROM shop.`{name}` {final} FORMAT JSONCompactEachRow").splitlines())

    def tls_arguments(self):
        return [self.url(self.server.tls_port).replace("://", "+https://"), *self.client_certificate()]

    def test_a_table_of_ones_own(self):
        self.server.query("CREATE TABLE shop.orders (id Int8, zip String) ENGINE = MergeTree ORDER BY id")
        self.assertIn("id_column=", self.refusal("orders.csv", self.url(), "--append"))
        command = [self.url(), "--append", "--destination-option", "id_column="]
        self.copy("orders.csv", *command)
        self.write("orders.csv", "id,zip\n300,x\n")
        self.assertIn("row 1 of the input", self.refusal("orders.csv", *command))
        self.assertEqual(self.rows("orders", ""), ROWS)

    def test_equal_names_in_two_schemas(self):
        self.sql(f"CREATE SCHEMA crm; {table('orders')} {table('crm.orders')}")
        self.assertIn("would both be copied to orders", self.refusal(SHOP, self.url()))
        command = [SHOP, self.url(), "--destination-option", "table={topic}"]
        self.copy(*command)
        self.assertEqual((self.rows("public.orders"), self.rows("crm.orders")), (ROWS, ROWS))
        self.assertIn("already have rows", self.refusal(*command))

    def test_from_mysql(self):
        mysql = MysqlServer.launch(self.addCleanup)
        mysql.sql(f"CREATE USER copier@'127.0.0.1' IDENTIFIED BY '{PASSWORD}'; GRANT SELECT ON *.* TO copier@'127.0.0.1';"
                  f"CREATE DATABASE shop CHARACTER SET utf8mb4; USE shop; {table('orders')}")
        command = [f"mysql://copier:{PASSWORD}@127.0.0.1:{mysql.port}/shop", self.url()]
        self.copy(*command)
        self.assertEqual(self.rows("orders"), ROWS)
        self.assertIn("already has rows", self.refusal(*command))

    def test_from_s3(self):
        isolate_from_aws()
        (self.root / "minio").mkdir()
        minio = Minio(self.root / "minio")
        self.addCleanup(minio.kill)
        minio.start()
        minio.s3.create_bucket(Bucket="lake")
        minio.s3.put_object(Bucket="lake", Key="orders.csv", Body=CSV.encode())
        self.env.update(AWS_ENDPOINT_URL=minio.endpoint, AWS_ACCESS_KEY_ID=USER, AWS_SECRET_ACCESS_KEY=SECRET)
        self.copy("s3://lake/orders.csv", self.url())
        self.assertEqual(self.rows("orders"), ROWS)


class MongoDB(Destination, CopyCase):
    system, pattern, notes = "mongodb", "mongodb://{}/shop?authSource=admin", "crm.notes"

    def clear(self):
        self.client = self.enterContext(self.server.client())
        self.client.drop_database("shop")

    def rows(self, name):
        return sorted((row["id"], row["zip"]) for row in self.client.shop[name].find())

    def tls_arguments(self):
        return [self.url() + "&tls=true", *self.client_certificate()]

    def test_no_document_is_replaced_silently(self):
        self.write("orders.csv", "_id,id,zip\na,1,007\nb,2,ü\n")
        self.copy("orders.csv", self.url())
        self.write("orders.csv", "_id,id,zip\na,8,x\na,9,x\n")
        self.assertIn("could replace an existing row", self.refusal("orders.csv", self.url(), "--append"))
        self.assertEqual(self.rows("orders"), ROWS)
        self.assertIn("the same _id", self.refusal("orders.csv", self.url(), "--table", "twins"))


class OpenSearch(Destination, CopyCase):
    system, pattern, notes = "opensearch", "elasticsearch://{}", "notes"

    def clear(self):
        for index in json.loads(request("GET", f"{self.server.url}/_alias")):  # Elasticsearch refuses to delete by a wildcard
            request("DELETE", f"{self.server.url}/{index}")

    def rows(self, name):
        url = f"{self.server.url}/{name}"
        request("PUT", f"{url}/_settings", json.dumps({"max_result_window": 2 * MANY}))
        request("POST", f"{url}/_refresh")
        return sorted((hit["_source"]["id"], hit["_source"]["zip"]) for hit in json.loads(request("GET", f"{url}/_search?size={2 * MANY}"))["hits"]["hits"])

    def tls_arguments(self):
        return [self.url(self.server.proxy.tls_port).replace("elasticsearch", "opensearch+https"), *self.client_certificate()]


if __name__ == "__main__":
    main()
