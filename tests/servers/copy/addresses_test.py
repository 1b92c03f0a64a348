# SPDX-License-Identifier: Apache-2.0
"""Addresses, names and sizes that the servers' own clients accept."""
import gzip
import http.server
import subprocess
import threading

from tests.integration.copy.copy_case import CommandCase
from tests.support.command_line import PROGRAM, main
from tests.support.mysql_server import HostedMysql
from tests.support.ports import reserve_port
from tests.support.postgres_server import HostedPostgres

ROWS = "id,v\n1,a\n"


class Databases(CommandCase):
    @classmethod
    def setUpClass(cls):
        cls.postgres = cls.enterClassContext(HostedPostgres())
        cls.url = cls.postgres.create_database("shop")

    def test_the_systems_certificates(self):
        self.env.update(HOME=str(self.root))
        for options in ("sslmode=verify-full", "sslrootcert=system", "sslmode=require&sslrootcert=system"):
            command = (f"{self.url.partition('?')[0]}?{options}", "-", "--query", "SELECT 1 n")
            self.env["SSL_CERT_FILE"] = str(self.postgres.ca)
            self.assertEqual(self.finish(self.start(*command))[0], "n\n1\n")
        del self.env["SSL_CERT_FILE"]
        self.assertIn("certificate verify failed", self.refusal(*command))

    def test_names_an_unknown_parameter_but_no_part_of_a_password(self):
        self.assertIn('parameter "schema"', self.refusal(self.url + "&schema=public", "-", "--table", "t"))
        self.write("job.toml", '[source]\nplugin = "postgres_cdc_source"\nconnection = "${env:LOGIN}"\n[sink]\nplugin = "stdout_sink"\n')
        error = subprocess.run([PROGRAM, "check", "--config", "job.toml"], env=self.env | {"LOGIN": "host=127.0.0.1 password=top hidden=1"},
                               cwd=self.root, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False).stdout
        self.assertIn("not a valid libpq connection string", error)
        self.assertNotIn("hidden", error)

    def exports_what_it_loaded(self, url, *names):
        for name in names:
            self.write("t.csv", f"id,v\n1,{name}\n")
            self.copy("t.csv", url, "--table", name, "--key", "id")
            self.assertEqual(self.finish(self.start(url, "-", "--table", name))[0], f"id,v\n1,{name}\n")

    def test_postgres_exports_by_the_name_that_loaded(self):
        self.exports_what_it_loaded(self.url, "sales 2026", "public.Sales 2027", "Costs", "public.Rates")

    def test_mysql_exports_by_the_name_that_loaded(self):
        self.exports_what_it_loaded(HostedMysql.launch(self.addCleanup).create_database("shop"), "Sales 2026", "sales.v2")

    def test_a_wide_file(self):
        self.write("wide.csv", ",".join(f"a_long_name_for_the_column_with_the_number_{n}" for n in range(1600)) + "\n" + "a," * 1599 + "z\n")
        self.copy("wide.csv", self.url)
        self.assertEqual(self.postgres.sql("shop", "SELECT a_long_name_for_the_column_with_the_number_1599 FROM wide"), "z")

    def test_too_many_field_names(self):
        self.write("t.jsonl", "".join(f'{{"f{n}": 1}}\n' for n in range(20_000)))
        self.assertRegex(self.refusal("t.jsonl", self.url), "16385.*more than 16384 different field names")

    def test_a_long_line_is_refused_before_its_end(self):
        for name, start in (("t.csv.gz", b"id,v\n1,"), ("t.jsonl.gz", b'{"v": 1}\n{"v": "')):
            # Reading on would find that the file is cut off.
            self.write(name, gzip.compress(start + b"x" * (20 << 20))[:-100])
            self.assertRegex(self.refusal(name, self.url), r"(?s)max_line_bytes \(8MiB\).*--source-option max_line_bytes=")


class RegionalBucket(http.server.BaseHTTPRequestHandler):
    """Serves one object to requests that are signed for eu-west-1. The bucket's name selects the refusal of other requests."""

    def do_GET(self):
        status = 200
        if self.headers["Host"] != f"127.0.0.1:{self.server.server_port}":
            status, body = 404, "<Error><Code>NoSuchBucket</Code></Error>"
        elif "/eu-west-1/s3/" not in self.headers["Authorization"]:
            status, body = 400, "<Error><Code>AuthorizationHeaderMalformed</Code><Region>eu-west-1</Region></Error>"
            if "/moved/" in self.path:
                status, body = 301, "<Error><Code>PermanentRedirect</Code></Error>"
        elif "list-type" in self.path:
            listed = "" if "start-after" in self.path else f'<Contents><Key>t.csv</Key><ETag>"1"</ETag><Size>{len(ROWS)}</Size></Contents>'
            body = f"<ListBucketResult><IsTruncated>false</IsTruncated>{listed}</ListBucketResult>"
        else:
            first, last = map(int, self.headers["Range"].removeprefix("bytes=").split("-"))
            status, body = 206, ROWS[first:last + 1]
        self.send_response(status)
        if status == 301:
            self.send_header("x-amz-bucket-region", "eu-west-1")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *arguments):
        pass


class Buckets(CommandCase):
    def setUp(self):
        super().setUp()
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), RegionalBucket))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        self.endpoint = f"http://127.0.0.1:{server.server_port}"
        self.closed = f"http://127.0.0.1:{reserve_port()}"
        self.env.update(AWS_CONFIG_FILE=str(self.root / "config"), AWS_PROFILE="own")

    def assert_reads(self, bucket, profile):
        self.write("config", f"[profile own]\naws_access_key_id = test\naws_secret_access_key = test-only\n{profile}\n")
        # The mock is also the proxy, so no request can leave the machine.
        self.assertEqual(self.finish(self.start(f"s3://{bucket}/t.csv", "-", "--source-option", f"proxy={self.endpoint}"))[0], ROWS)

    def test_follows_the_buckets_region(self):
        self.env["AWS_ENDPOINT_URL"] = self.endpoint
        for bucket in ("moved", "signed"):
            self.assert_reads(bucket, f"endpoint_url = {self.closed}")

    def test_the_profiles_endpoint(self):
        self.assert_reads("lake", f"endpoint_url = {self.endpoint}")
        self.assert_reads("lake", f"endpoint_url = {self.closed}\nservices = local\n[services local]\ns3 =\n  endpoint_url = {self.endpoint}")


if __name__ == "__main__":
    main()
