# SPDX-License-Identifier: Apache-2.0
"""The S3 connectors against MinIO, checked with boto3. Usage: s3_test.py BUILD_DIR [unittest arguments]"""
import gzip
import json
import os
import signal
import subprocess
import tempfile
import threading
import unittest
from contextlib import closing
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from unittest import mock

from tests.support.command_line import BUILD, main
from tests.support.demo import DemoDaemon
from tests.support.minio_server import SECRET, USER, Minio, isolate_from_aws
from tests.support.quiet_server import QuietHandler, QuietServer
from tests.support.waiting import wait_for

KEYS = f'access_key_id = "{USER}", secret_access_key = "{SECRET}"'


def zstd(data, *options):
    return subprocess.run(["zstd", "-c", *options], input=data, capture_output=True, check=True).stdout


class S3Test(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        isolate_from_aws()
        cls.server = cls.start_server()

    @classmethod
    def start_server(cls, tls=False):
        server = Minio(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="sluice-s3-")), tls)
        cls.addClassCleanup(server.kill)
        cls.addClassCleanup(server.s3.close)
        server.start()
        return server

    def setUp(self):
        self.bucket = self.id().split(".")[-1].replace("_", "")[:60]
        self.server.s3.create_bucket(Bucket=self.bucket)
        self.daemon = DemoDaemon({})
        self.addCleanup(self.daemon.remove)

    def connector(self, kind, key, settings, options="", credentials=KEYS, bucket=None):
        self.daemon.write(f"connectors.d/{key}.toml", f"""key = "{key}"
type = "{kind}"
plugin = "s3_{kind}"
restart.max_delay = "1s"
{options}
[[streams]]
stream = "s3"
topic = "lines"
[plugin_config]
url = "{self.server.endpoint}"
bucket = "{bucket or self.bucket}"
aws = {{ {credentials} }}
{settings}
""")

    def source(self, settings="", **more):
        self.connector("source", "in", f'prefix = "in/"\nscan_interval = "100ms"\npage_size = 3\n{settings}', **more)

    def sink(self, key, settings='format = "raw"', options="", flush="0s", path="Zürich +&/dt={date}", **more):
        options += f'\nbatching.flush_interval = "{flush}"' if flush else ""
        self.connector("sink", key, f'path_template = "{key}/{path}"\n{settings}', options, **more)

    def temporary_keys(self, *statements):
        """Credentials from MinIO's STS, limited to the given actions and resources if there are any."""
        allowed = [{"Effect": "Allow", "Action": action, "Resource": f"arn:aws:s3:::{self.bucket}{path}"} for action, path in statements]
        policy = {"Policy": json.dumps({"Version": "2012-10-17", "Statement": allowed})} if allowed else {}
        with closing(self.server.client("sts")) as sts:
            return sts.assume_role(RoleArn="arn:minio:iam:::role/test", RoleSessionName="test", **policy)["Credentials"]

    def put(self, key, body):
        self.server.s3.put_object(Bucket=self.bucket, Key=f"in/{key}", Body=body)

    def objects(self, sink):
        pages = self.server.s3.get_paginator("list_objects_v2").paginate(Bucket=self.bucket, Prefix=f"{sink}/")
        return [entry for page in pages for entry in page.get("Contents", [])]

    def lines(self, sink, count):
        """Waits for an object whose name covers `count` offsets, then returns the lines of all objects."""
        self.wait(lambda: any(int(entry["Key"].split("-")[-1].split(".")[0]) + 1 >= count for entry in self.objects(sink)), f"{count} lines in {sink}")
        decoders = {".gz": gzip.decompress, ".zst": lambda data: zstd(data, "-d")}
        return b"".join(decoders.get(Path(entry["Key"]).suffix, bytes)(self.server.s3.get_object(Bucket=self.bucket, Key=entry["Key"])["Body"].read())
                        for entry in self.objects(sink)).split(b"\n")[:-1]

    def wait(self, condition, what):
        try:
            wait_for(condition, what, 60, interval=0.12)  # boto3 is too costly to poll faster
        except AssertionError as error:
            error.add_note(self.daemon.read("daemon.log")[-4000:])
            raise

    def status(self, key):
        return json.dumps(self.daemon.get(f"/api/v1/connectors/{key}"))

    def wait_for_status(self, key, text):
        self.wait(lambda: text in self.status(key), f"'{text}' in the status of {key}")

    def test_only_edition_2_takes_the_region_from_the_environment(self):
        regions = {}

        class Handler(QuietHandler):
            def do_GET(self):
                regions[self.path.split("/")[1]] = self.headers["Authorization"].split("/")[2]
                self.answer(403)

        server = QuietServer(Handler)
        self.addCleanup(server.stop)
        self.enterContext(mock.patch.dict(os.environ, AWS_REGION="eu-north-1"))
        with mock.patch.object(self, "server", mock.Mock(endpoint=server.url.removesuffix("/records"))):
            self.connector("sink", "old", "", bucket="old")
            self.connector("sink", "new", "", "edition = 2", bucket="new")
            self.connector("source", "source", "", "edition = 2", bucket="source")
            self.connector("sink", "own", 'region = "eu-west-3"', "edition = 2", bucket="own")
        self.daemon.spawn()
        self.wait(lambda: len(regions) == 4, "a request of each connector")
        self.assertEqual(regions, {"old": "us-east-1", "new": "eu-north-1", "source": "eu-north-1", "own": "eu-west-3"})

    def test_drivers(self):
        for name in ("s3_sink_test", "s3_source_test"):
            with self.subTest(name):
                subprocess.run([f"{BUILD}/bin/{name}", "--gtest_brief=1", "--gtest_filter=-*Offline*"],
                               env={**os.environ, "SLUICE_TEST_S3_PORT": str(self.server.port)}, check=True, timeout=300)

    def test_untidy_keys_and_content(self):
        text = "één\r\n\r\ntwo"
        objects = {"a b+c%20&<x>?#.txt": text.encode(), "日本語/😀": text.encode("utf-16"), "bom": text.encode("utf-8-sig"),
                   "gzip": gzip.compress(text.encode()), "zstd": zstd(text.encode()[:3]) + zstd(text.encode()[3:])}
        for key, body in (objects | {"empty": b"", "skip.tmp": b"no", "broken": zstd(b"torn")[:-2], "huge": zstd(b"x" * 9_000_000)}).items():
            self.put(key, body)
        self.source('exclude = ["*.tmp"]', options='isolation = "process"')
        self.sink("out", "", options='isolation = "process"')
        self.daemon.start()
        records = [json.loads(line) for line in self.lines("out", 15)]
        self.assertEqual([(record["key"], record["payload"]) for record in records],
                         [(f"in/{key}", line) for key in sorted(objects) for line in text.splitlines()])
        self.assertIn("too_large", self.daemon.run("dlq", "list", "in", "--json")[1])
        self.wait_for_status("in", "truncated")
        self.put("broken", b"repaired")
        self.assertEqual([json.loads(line)["payload"] for line in self.lines("out", 16)[15:]], ["repaired"])
        self.wait(lambda: "s3.unreadable" not in self.status("in"), "cleared condition")

    def test_multipart_and_compression(self):
        lines = [b"%09d," % n * 10_000 for n in range(120)]
        self.put("large", zstd(b"\n".join(lines)))
        self.source()
        for name in ("none", "gzip", "zstd"):
            self.sink(name, f'format = "raw"\npart_size = "5MiB"\ncompression = "{name}"',
                      options='batching.linger = "1m"\nbatching.max_records = 120\nbatching.max_bytes = "16MiB"')
        self.daemon.start()
        for name in ("none", "gzip", "zstd"):
            self.assertTrue(self.lines(name, 120) == lines, name)
        self.assertEqual([entry["ETag"][-3:] for entry in self.objects("none")], ['-3"'])

    def test_flush_interval_rolls_a_slow_topic_by_time(self):
        self.put("slow", b"line\n" * 10)
        self.source(options="rate_limit.records_per_second = 5\nbatching.max_records = 1")
        self.sink("out", flush="3s")
        self.daemon.start()
        self.assertEqual(self.lines("out", 10), [b"line"] * 10)
        self.assertLess(len(self.objects("out")), 4)

    def test_default_settings_hold_a_slow_topic_but_do_not_delay_a_batch_run(self):
        self.put("slow", b"line\n" * 10)
        self.source(options="rate_limit.records_per_second = 10\nbatching.max_records = 1")
        self.sink("out", flush=None, path="all", options='isolation = "process"')
        self.daemon.start()
        self.wait_for_status("out", '"lag_records": 10')
        self.wait(lambda: self.daemon.status("out")["bytes_out"], "records in the sink")
        self.assertEqual(self.objects("out"), [])
        self.assertEqual((self.daemon.stop(), len(self.objects("out"))), (0, 1))
        self.put("batch", b"more")
        self.daemon.command("run", "--until-drained", "--idle-seconds", "1")
        self.assertEqual(self.lines("out", 11), [*[b"line"] * 10, b"more"])

    def test_encryption_storage_class_and_object_lock(self):
        self.bucket += "-locked"
        self.server.s3.create_bucket(Bucket=self.bucket, ObjectLockEnabledForBucket=True)
        self.server.s3.put_object_lock_configuration(Bucket=self.bucket, ObjectLockConfiguration={
            "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}}})
        self.put("1", b"audit")
        self.source()
        self.sink("out", 'format = "raw"\nkms_key_id = "test-key"\nstorage_class = "REDUCED_REDUNDANCY"')
        self.sink("misspelt", 'storage_class = "CHEAP"')
        self.daemon.start()
        self.assertEqual(self.lines("out", 1), [b"audit"])
        data, state = (self.server.s3.head_object(Bucket=self.bucket, Key=self.objects(name)[0]["Key"]) for name in ("out", "_sluice"))
        self.assertEqual((data["ServerSideEncryption"], data["StorageClass"]), ("aws:kms", "REDUCED_REDUNDANCY"))
        self.assertEqual((state["SSEKMSKeyId"], state.get("StorageClass")), ("arn:aws:kms:test-key", None))
        self.wait_for_status("misspelt", "InvalidStorageClass")

    def test_doctor_names_the_missing_permission(self):
        def limited_to(*statements):
            return 'access_key_id = "{AccessKeyId}", secret_access_key = "{SecretAccessKey}", session_token = "{SessionToken}"'.format(
                **self.temporary_keys(*statements))

        read = [("s3:ListBucket", ""), ("s3:GetObject", "/*")]
        write = ["s3:PutObject", "s3:AbortMultipartUpload"]
        cases = {"readonly": (read, "s3:PutObject"), "stateonly": ([*read, (write, "/_sluice/*")], "s3:PutObject"),
                 "noabort": ([*read, ("s3:PutObject", "/*")], "s3:AbortMultipartUpload"), "noget": ([read[0], (write, "/*")], "s3:GetObject"),
                 "enough": ([*read, (write, "/*")], "opened successfully")}
        for key, (statements, _) in cases.items():
            self.sink(key, credentials=limited_to(*statements))
        self.put("1", b"line")
        self.source(credentials=limited_to(read[0]))
        report = self.daemon.run("doctor")[1]
        self.assertRegex(report, "connector in .*s3:GetObject")
        for key, (_, finding) in cases.items():
            self.assertRegex(report, f"connector {key} .*{finding}")
        self.assertEqual([entry["Key"] for entry in self.server.s3.list_objects_v2(Bucket=self.bucket)["Contents"]], ["in/1"])

    def test_roles(self):
        """The container agent is a mock. Its first credentials are revoked long before their expiry."""
        keys = self.temporary_keys()
        valid = {"AccessKeyId": keys["AccessKeyId"], "SecretAccessKey": keys["SecretAccessKey"], "Token": keys["SessionToken"],
                 "Expiration": keys["Expiration"].isoformat()}
        answers = [valid | {"AccessKeyId": "revoked"}]

        class Agent(BaseHTTPRequestHandler):
            def do_GET(self):
                self.send_response(200)
                self.end_headers()
                self.wfile.write(json.dumps(answers.pop() if answers else valid).encode())

        agent = self.enterContext(HTTPServer(("127.0.0.1", 0), Agent))
        threading.Thread(target=agent.serve_forever, daemon=True).start()
        self.addCleanup(agent.shutdown)
        role = f'role_arn = "arn:minio:iam:::role/test", sts_url = "{self.server.endpoint}"'
        self.put("1", b"line")
        self.source(credentials=f"{KEYS}, {role}")
        self.sink("out", credentials=f'provider = "container", container_url = "http://127.0.0.1:{agent.server_port}/"')
        self.sink("refused", credentials=f'access_key_id = "{USER}", secret_access_key = "wrong-secret", {role}')
        self.daemon.start()
        self.assertEqual(self.lines("out", 1), [b"line"])
        self.wait_for_status("refused", "s3.no_credentials")
        for secret in (SECRET, "wrong-secret", keys["SecretAccessKey"], keys["SessionToken"]):
            self.assertNotIn(secret, self.daemon.read("daemon.log"))

    def test_kills_with_several_writers_and_directories_lose_and_repeat_nothing(self):
        self.source('discovery = "modified"\nformat = "json"', options="rate_limit.records_per_second = 1000\nbatching.max_records = 70")
        self.sink("out", 'format = "raw"\nobject_size = "1KiB"', path="app={field.app}")
        expected = []
        for kill in range(5):
            for writer in "ba":
                lines = [b'{"app":%d,"n":"%s-%d-%d"}' % (n % 3, writer.encode(), kill, n) for n in range(200)]
                expected += lines
                self.put(f"{writer}/{9 - kill}", b"\n".join(lines))
            before = len(self.objects("out"))
            self.daemon.start()
            self.wait(lambda before=before: len(self.objects("out")) > before, "progress")
            self.daemon.stop(signal.SIGKILL)
        self.daemon.command("run", "--until-drained", "--idle-seconds", "1.5")
        self.assertEqual(sorted(self.lines("out", len(expected))), sorted(expected))

    def test_tls_and_credentials(self):
        self.server = self.start_server(tls=True)
        self.server.s3.create_bucket(Bucket=self.bucket)
        role = self.temporary_keys()
        self.enterContext(mock.patch.dict(os.environ, AWS_ACCESS_KEY_ID=role["AccessKeyId"], AWS_SECRET_ACCESS_KEY=role["SecretAccessKey"],
                                          AWS_SESSION_TOKEN=role["SessionToken"]))

        def write_profile(secret):
            self.daemon.write("profile", f"\ufeff[lake] # comment\r\nAWS_ACCESS_KEY_ID={USER}\r\naws_secret_access_key = {secret} \r\n"
                                         "[default]\r\naws_access_key_id = other")

        write_profile(SECRET)
        trusted = f'format = "raw"\ntls.ca_file = "{self.server.certificate}"'
        self.source(trusted, credentials="")
        self.sink("out", trusted, credentials='file = "../profile", profile = "lake"')
        self.sink("untrusted")
        self.sink("missing", trusted, bucket="missing")
        self.server.s3.put_object(Bucket=self.bucket, Key="in/0", Body=b"x", SSECustomerAlgorithm="AES256", SSECustomerKey="k" * 32)
        self.put("1", b"before")
        self.daemon.start()
        self.assertEqual(self.lines("out", 1), [b"before"])
        self.wait_for_status("in", "cannot read s3://" + self.bucket + "/in/0")
        self.wait_for_status("untrusted", "certificate")
        self.wait_for_status("missing", "NoSuchBucket")
        write_profile("outdated-secret")
        self.put("2", b"after")
        self.wait_for_status("out", "SignatureDoesNotMatch")
        write_profile(SECRET)
        self.assertEqual(self.lines("out", 2), [b"before", b"after"])
        for secret in (SECRET, "outdated-secret", role["SessionToken"]):
            self.assertNotIn(secret, self.daemon.read("daemon.log"))

    def test_clean_restarts_of_the_server_and_the_daemon_leave_the_connectors_healthy(self):
        self.source()
        self.sink("out")
        self.daemon.start()
        expected = []
        for restarted in ("nothing", "server", "daemon"):
            if restarted == "server":
                self.server.process.terminate()
                self.server.process.wait(120)
                self.server.start()
            elif restarted == "daemon":
                self.assertEqual(self.daemon.stop(), 0)
                self.daemon.start()
            expected.append(restarted.encode())
            self.put(restarted, expected[-1])
            self.assertEqual(self.lines("out", len(expected)), expected)
            for key in ("in", "out"):
                self.wait(lambda key=key: self.daemon.status(key)["health"] == "healthy", f"the health of {key} after restarting {restarted}")

    def test_a_one_off_job_ends_after_one_listing(self):
        for name in "abcde":
            self.put(name, name.encode())
        self.connector("source", "in", 'prefix = "in/"\nscan_interval = "1h"\npage_size = 2\ndiscovery = "modified"')
        self.sink("out")
        self.daemon.command("run", "--until-drained")
        self.assertCountEqual(self.lines("out", 5), [b"a", b"b", b"c", b"d", b"e"])

    def test_a_long_record_is_whole_or_named(self):
        self.put("a.log", b"x" * 1_500_000 + b"\n" + b"y" * 35_000_000 + b"\nlast\n")
        self.put("b.csv", b'id,text\n1,"' + b"a\n" * 1000 + b'"\n')
        self.source()
        said = self.daemon.cli("run", "--until-drained", "--strict", code=1)
        self.assertRegex(said, r"(?s)1 dead letter\(s\) with record.too_large.*s3.record_split: .* in/b.csv")
        payloads = [json.loads(line)["payload"] for line in self.daemon.start().command("consume", "s3/lines").splitlines()]
        self.assertEqual([(text[0], len(text)) for text in payloads[:2]], [("x", 1_500_000), ("l", 4)])

    def test_a_one_off_job_fails_without_its_bucket(self):
        self.source(bucket="no-such-bucket")
        self.assertRegex(self.daemon.cli("run", "--until-drained", code=1), "cannot drain: in: .*NoSuchBucket")

    def test_auto_reads_tables_as_rows_and_logs_as_lines(self):
        self.put("a.csv.zst", zstd(b"id;name\r\n1;tea"))
        self.put("b.log", b"up,fine\n")
        self.source('format = "auto"')
        self.sink("out")
        self.daemon.command("run", "--until-drained")
        self.assertCountEqual(self.lines("out", 2), [b'{"id":"1","name":"tea"}', b"up,fine"])

    def test_edition_3_reads_later_objects_by_its_stored_plan(self):
        self.put("a.csv.zst", zstd("Report\n\ncafé;day;total\nthé;25/03/2026;1.234,50\n".encode("cp1252")))
        self.source(options="edition = 3")
        self.sink("out")
        self.daemon.command("run", "--until-drained")
        self.put("b.csv", b"day;total\n01/02/2026;1.000\n")
        self.daemon.command("run", "--until-drained")
        self.assertEqual(self.lines("out", 2), ['{"café":"thé","day":"2026-03-25","total":1234.50}'.encode(), b'{"day":"2026-02-01","total":1000}'])
        self.put("c.csv", b"a;b,c\nd;e,f\n")
        self.assertIn("csv.delimiter", self.daemon.cli("run", "--until-drained", code=1))

    def test_edition_4_finds_the_tables_of_text_and_json_objects(self):
        self.put("a.json.gz", gzip.compress(b'{"count":2,"results":[{"id":1},{"id":2}]}\n'))
        self.put("b.txt", b"id\tmass\n3\t9.5\n4\tNA\n5\t1.5\n")
        self.put("c.txt", b"started\n")
        self.source(options="edition = 4")
        self.sink("out")
        self.daemon.command("run", "--until-drained")
        self.assertCountEqual(self.lines("out", 6), [b'{"id":1}', b'{"id":2}', b'{"id":3,"mass":9.5}', b'{"id":4,"mass":null}', b'{"id":5,"mass":1.5}',
                                                     b"started"])
        self.put("d.xlsx", b"PK\x03\x04" + bytes(30))
        self.assertIn("`sluice copy` reads", self.daemon.cli("run", "--until-drained", code=1))

    def test_kills_of_the_daemon_and_the_server_lose_and_repeat_nothing(self):
        self.source(options="rate_limit.records_per_second = 3000\nbatching.max_records = 70")
        self.sink("out", 'format = "raw"\nobject_size = "1KiB"')
        expected = []
        for kill in range(8):
            lines = [b"%d-%d" % (kill, n) for n in range(1000)]
            expected += lines
            self.put(str(kill), (gzip.compress if kill % 2 else bytes)(b"\n".join(lines)))
            before = len(self.objects("out"))
            self.daemon.start()
            self.wait(lambda before=before: len(self.objects("out")) > before + 1, "progress")
            if kill < 7:
                self.daemon.stop(signal.SIGKILL)
        self.server.kill()
        self.server.start()
        self.put("last", b"end")
        self.assertEqual(self.lines("out", len(expected) + 1), [*expected, b"end"])
        self.assertEqual(self.daemon.stop(), 0)


if __name__ == "__main__":
    main()
