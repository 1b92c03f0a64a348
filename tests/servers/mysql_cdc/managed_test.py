# SPDX-License-Identifier: Apache-2.0
"""Servers that require TLS or limit their statements."""
import shutil

from tests.integration.copy.copy_case import SHOP, CopyCase
from tests.servers.mysql_cdc.job import CaptureCase, shared_mysql
from tests.servers.postgres.snapshot_only_test import numbered
from tests.support.catalogue import PASSWORD
from tests.support.command_line import main
from tests.support.mysql_server import MysqlServer


class Tls(CopyCase):
    def test_an_account_that_requires_tls(self):
        server = shared_mysql()
        server.sql(f"""CREATE DATABASE secured; CREATE TABLE secured.t (id INT PRIMARY KEY); INSERT INTO secured.t VALUES (1);
            CREATE USER secure IDENTIFIED BY '{PASSWORD}' REQUIRE SSL; GRANT SELECT ON secured.* TO secure""")
        self.env["MYSQL_PWD"] = PASSWORD
        shutil.copy(server.tls.ca, self.root / "ca.pem")
        url = f"mysql://secure@127.0.0.1:{server.port}/secured"
        for parameters in ("", "?ssl-mode=REQUIRED", "?ssl-ca=ca.pem", "?ssl-mode=verify_identity&ssl-ca=ca.pem"):
            self.assertEqual(self.copy(url + parameters, SHOP, "--replace")["rows"], 1)
        # Another spelling of the address counts as a remote server, which gets TLS without asking for it.
        for host, uses_tls in (("127.1", True), ("127.0.0.1", False)):
            before = server.sql("SHOW GLOBAL STATUS LIKE 'Ssl_accepts'")
            self.copy(f"mysql://sluice@{host}:{server.port}/secured", SHOP, "--replace")
            self.assertEqual(server.sql("SHOW GLOBAL STATUS LIKE 'Ssl_accepts'") != before, uses_tls, host)
        for parameters, error in (("ssl-mode=DISABLED", "Access denied"), (f"ssl-mode=REQUIRED&ssl-ca={server.tls.other_ca}", "has signed")):
            self.assertIn(error, self.refusal(f"{url}?{parameters}", SHOP, "--replace"))
        for parameters, error in (("ssl-mode=VERIFY_CA", "need ssl-ca"), ("ssl-mode=on", "must be DISABLED"), ("ssl-ca", "takes only"),
                                  ("charset=utf8", "takes only"), ("ssl-mode=DISABLED&ssl-ca=ca.pem", "contradicts")):
            self.assertIn(error, self.refusal(f"{url}?{parameters}", SHOP, code=2))


class Limits(CaptureCase):
    into_mysql = True

    def mysql_target(self):
        return self.server

    def test_the_limits_of_the_server_end_no_copy_and_no_comparison(self):
        self.server = MysqlServer.launch(self.addCleanup)
        job = self.job(f"CREATE TABLE items (id INT, v TEXT); {numbered('items', 20_000)}", self.server)
        job.sink_topics = job.table_topics()
        time_limit = "max_statement_time = 0.001" if self.server.is_mariadb else "max_execution_time = 1"
        job.source(f"SET GLOBAL {time_limit}, GLOBAL max_join_size = 100, GLOBAL sql_select_limit = 1, GLOBAL wait_timeout = 1")
        job.start().settle()
        self.assertIn("1 equal", job.verify("items"))
        self.assertEqual(job.complaints(), [])


if __name__ == "__main__":
    main()
