# SPDX-License-Identifier: Apache-2.0
"""A one-off copy reads MySQL 5.7, whose changes cannot be captured."""
import getpass

from tests.integration.copy.copy_case import SHOP, WAREHOUSE, CopyCase
from tests.servers.mysql_cdc import stages_test
from tests.support.catalogue import PASSWORD, run
from tests.support.command_line import main
from tests.support.mysql_server import MysqlServer


class OldServer(MysqlServer):
    is_stock = True

    def prepare(self):
        self.common.remove("--innodb-redo-log-capacity=48M")
        run(self.program, *self.common, "--initialize-insecure", f"--user={getpass.getuser()}")


class Copies(CopyCase):
    def test_rows_and_schema(self):
        server = OldServer.launch(self.addCleanup, "5.7")
        server.sql(f"""CREATE DATABASE shop; USE shop; {stages_test.SHOP}
            CREATE TABLE old (a VARCHAR(5) CHARSET utf8 PRIMARY KEY, b TEXT CHARSET latin1); INSERT INTO old VALUES ('é', 'ü')""")
        self.env["MYSQL_PWD"] = PASSWORD
        url = f"mysql://sluice@127.0.0.1:{server.port}/shop"
        self.assertIn("without `--follow`", self.refusal(url, WAREHOUSE, "--follow"))
        self.assertEqual(self.copy(url, WAREHOUSE)["tables"], {"Customer": 2, "OrderLine": 2, "Part": 2, "old": 1})
        self.assertEqual(self.sql('TABLE old; SELECT tags FROM "Customer" WHERE "Id" = 1', "warehouse"), 'é|ü\n{"a": [], "b": 1}')
        self.finish(self.start(url, SHOP, "--with-schema"))
        self.assertEqual(self.sql("INSERT INTO Customer (eMail) VALUES ('c') RETURNING Id, active, opens"), "3|t|09:00:00")


if __name__ == "__main__":
    main()
