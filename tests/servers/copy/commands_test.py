# SPDX-License-Identifier: Apache-2.0
"""The commands of docs/guides/copy.md that need MySQL, S3 or Parquet, as they are written there."""
import getpass
import gzip
import signal
import subprocess

from tests.integration.copy.copy_case import SHOP, WAREHOUSE, CopyCase, documented_commands
from tests.support.catalogue import PASSWORD
from tests.support.command_line import SOURCE, main
from tests.support.minio_server import SECRET, USER, Minio, isolate_from_aws
from tests.support.mysql_server import MysqlServer
from tests.support.waiting import wait_for

_, FOLLOW, TO_LAKE = documented_commands("docs/guides/copy.md")[:3]
ORDERS = "CREATE TABLE orders (id int PRIMARY KEY, total decimal(8, 2)); INSERT INTO orders VALUES (1, 19.99), (2, NULL);"


class Commands(CopyCase):
    def test_mysql(self):
        mysql = MysqlServer.launch(self.addCleanup)
        account = f"'{getpass.getuser()}'@'127.0.0.1'"
        mysql.sql(f"DROP USER IF EXISTS {account}; CREATE USER {account} IDENTIFIED BY '{PASSWORD}'; GRANT ALL ON *.* TO {account};"
                  f"CREATE DATABASE shop; CREATE DATABASE other; USE shop; {ORDERS}")
        self.env.update(MYSQL_TCP_PORT=str(mysql.port), MYSQL_PWD=PASSWORD)

        process = self.start(*FOLLOW)

        def await_rows(rows):
            wait_for(lambda: process.poll() is not None or self.sql("TABLE orders ORDER BY id") == rows, rows, tolerate=(RuntimeError,))

        await_rows("1|19.99\n2|")
        mysql.sql("UPDATE orders SET total = 5 WHERE id = 2", "shop")
        await_rows("1|19.99\n2|5.00")
        process.send_signal(signal.SIGTERM)
        self.assertEqual(self.finish(process)[1], "")

        self.assertEqual(self.copy("mysql://localhost/shop", WAREHOUSE)["tables"], {"orders": 2})
        self.assertEqual(self.postgres.digest("warehouse", "orders"), self.postgres.digest("shop", "orders"))
        self.assertIn("the same database", self.refusal("mysql://localhost/shop", "mysql://127.0.0.1/shop", "--replace"))
        self.copy(WAREHOUSE, "mysql://localhost/other")
        self.assertEqual(mysql.sql("SELECT * FROM other.orders ORDER BY id"), mysql.sql("SELECT * FROM shop.orders ORDER BY id"))

        self.write("people.csv", "id,zip\n1,007\n")
        self.copy("people.csv", "mysql://localhost/other")
        self.assertIn("already has rows", self.refusal("people.csv", "mysql://localhost/other"))
        self.copy("people.csv", "mysql://localhost/other", "--replace")
        self.assertEqual(mysql.sql("SELECT * FROM other.people"), [(1, "007")])

    def start_bucket(self):
        isolate_from_aws()
        (self.root / "minio").mkdir()
        minio = Minio(self.root / "minio")
        self.addCleanup(minio.kill)
        minio.start()
        minio.s3.create_bucket(Bucket="lake")
        self.env.update(AWS_ENDPOINT_URL=minio.endpoint, AWS_ACCESS_KEY_ID=USER, AWS_SECRET_ACCESS_KEY=SECRET,
                        LD_LIBRARY_PATH=str(SOURCE / "build/parquet/prefix/lib/sluice/lib"))
        return minio

    def test_new_objects(self):
        s3 = self.start_bucket().s3
        s3.put_object(Bucket="lake", Key="t/b.csv", Body=b"id,v\n1,a\n")
        self.copy("s3://lake/t", SHOP, "--file-column", "file")
        s3.put_object(Bucket="lake", Key="t/a.csv.gz", Body=gzip.compress(b"id,v\n2,b\n"))
        summary = self.copy("s3://lake/t", SHOP, "--new-files", "--file-column", "file")
        self.assertEqual((summary["rows"], summary["skipped_files"]), (1, 1))
        s3.copy_object(Bucket="lake", Key="moved/b.csv", CopySource="lake/t/b.csv")
        self.assertEqual(self.copy("s3://lake/moved", SHOP, "--table", "t", "--new-files")["rows"], 0)
        s3.put_object(Bucket="lake", Key="t/b.csv", Body=b"id,v\n1,c\n")
        self.assertIn("has changed", self.refusal("s3://lake/t", SHOP, "--new-files"))
        process = self.start("s3://lake/t", SHOP, "--follow", "--upsert", "--key", "id", "--file-column", "file", "--source-option", "scan_interval=1s")
        wait_for(lambda: self.sql("SELECT v FROM t WHERE v = 'c'"), "the replaced object")
        s3.put_object(Bucket="lake", Key="t/c.csv", Body=b"id,v\n3,d\n")
        wait_for(lambda: self.sql("SELECT v FROM t WHERE v = 'd'"), "the new object")
        process.terminate()
        self.finish(process)
        self.assertEqual(self.sql("TABLE t ORDER BY id"), "1|c|b.csv\n2|b|a.csv.gz\n3|d|c.csv")

    def test_s3(self):
        minio = self.start_bucket()
        self.sql(ORDERS)

        self.assertEqual(self.copy(*TO_LAKE)["rows"], 2)
        self.assertIn("--replace", self.refusal(*TO_LAKE))
        self.sql("UPDATE orders SET total = 5 WHERE id = 2")
        old = minio.s3.list_objects_v2(Bucket="lake", Prefix="shop/orders/")["Contents"]
        self.sql("CREATE VIEW ratio AS SELECT 1 / (id - 1) n FROM orders")
        replace = [*TO_LAKE, "--replace", "--table", "orders", "--table", "ratio"]
        self.assertIn("division by zero", self.refusal(*replace))
        self.assertEqual(minio.s3.list_objects_v2(Bucket="lake", Prefix="shop/orders/")["Contents"], old)
        self.sql("CREATE OR REPLACE VIEW ratio AS SELECT 1 n")
        self.assertTrue(self.copy(*replace)["resumed"])
        self.assertNotIn("/staging/", str(minio.s3.list_objects_v2(Bucket="lake")))
        self.assertEqual(self.copy("s3://lake/shop", "lake.db")["tables"], {"orders": 2, "ratio": 1})
        for number, entry in enumerate(minio.s3.list_objects_v2(Bucket="lake", Prefix="shop/orders/")["Contents"]):
            self.write(f"fetched/{number}.parquet", minio.s3.get_object(Bucket="lake", Key=entry["Key"])["Body"].read())
        script = f"import duckdb; print(duckdb.sql(\"FROM '{self.root}/fetched/*.parquet' ORDER BY id\").fetchall())"
        self.assertEqual(subprocess.check_output([SOURCE / "tests/servers/parquet/python.sh", "-c", script], text=True),
                         "[(1, Decimal('19.99')), (2, Decimal('5.00'))]\n")

        self.copy("s3://lake/shop/orders", WAREHOUSE)
        self.assertEqual(self.postgres.digest("warehouse", "orders"), self.postgres.digest("shop", "orders"))
        for key in ("in/people.csv.gz", "in/people.csv.gz.old"):
            minio.s3.put_object(Bucket="lake", Key=key, Body=gzip.compress(b"id,zip\n1,007\n"))
        self.assertEqual(self.copy("s3://lake/in/people.csv.gz", SHOP)["tables"], {"people": 1})
        self.assertIn("error: source: ", self.refusal("s3://lake/in/people.csv", SHOP, "--replace"))
        self.assertEqual(self.sql("TABLE people"), "1|007")

        self.sql("CREATE TABLE checked (id int CONSTRAINT small CHECK (id < 3), n int)")
        minio.s3.put_object(Bucket="lake", Key="checked.csv", Body=b"id,n\n1,1\n2,1\n3,1\n")
        self.assertIn("row 3 of the input", self.refusal("s3://lake/checked.csv", SHOP))
        self.sql("ALTER TABLE checked DROP CONSTRAINT small")
        minio.s3.put_object(Bucket="lake", Key="checked.csv", Body=b"id,n\n1,2\n2,2\n")
        self.copy("s3://lake/checked.csv", SHOP)
        self.assertEqual(self.sql("TABLE checked ORDER BY id"), "1|2\n2|2")


if __name__ == "__main__":
    main()
