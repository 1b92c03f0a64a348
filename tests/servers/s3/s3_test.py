# SPDX-License-Identifier: Apache-2.0
"""The S3 connectors against MinIO, checked with boto3. Usage: s3_test.py BUILD_DIR [unittest arguments]"""
import gzip
import json
import os
import signal
import subprocess
import tempfile
import unittest
from contextlib import closing
from pathlib import Path
from unittest import mock

from tests.support.command_line import BUILD, main
from tests.support.demo import DemoDaemon
from tests.support.minio_server import SECRET, USER, Minio, isolate_from_aws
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
endpoint = "{self.server.endpoint}"
bucket = "{bucket or self.bucket}"
credentials = {{ {credentials} }}
{settings}
""")

    def source(self, settings="", **more):
        self.connector("source", "in", f'prefix = "in/"\nscan_interval = "100ms"\npage_size = 3\n{settings}', **more)

    def sink(self, key, settings='format = "raw"', **more):
        self.connector("sink", key, f'path_template = "{key}/Zürich +&/dt={{date}}"\n{settings}', **more)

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

    def test_drivers(self):
        for name in ("s3_sink_test", "s3_source_test"):
            with self.subTest(name):
                subprocess.run([f"{BUILD}/bin/{name}", "--gtest_brief=1"], env={**os.environ, "SLUICE_TEST_S3_PORT": str(self.server.port)},
                               check=True, timeout=300)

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
                      options='batching = { linger = "1m", max_records = 120, max_bytes = "16MiB" }')
        self.daemon.start()
        for name in ("none", "gzip", "zstd"):
            self.assertTrue(self.lines(name, 120) == lines, name)
        self.assertEqual([entry["ETag"][-3:] for entry in self.objects("none")], ['-3"'])

    def test_flush_interval_rolls_a_slow_topic_by_time(self):
        self.put("slow", b"line\n" * 10)
        self.source(options="rate_limit.records_per_second = 5\nbatching.max_records = 1")
        self.sink("out", options='batching.flush_interval = "3s"')
        self.daemon.start()
        self.assertEqual(self.lines("out", 10), [b"line"] * 10)
        self.assertLess(len(self.objects("out")), 4)

    def test_tls_and_credentials(self):
        self.server = self.start_server(tls=True)
        self.server.s3.create_bucket(Bucket=self.bucket)
        with closing(self.server.client("sts")) as sts:
            role = sts.assume_role(RoleArn="arn:minio:iam:::role/test", RoleSessionName="test")["Credentials"]
        self.enterContext(mock.patch.dict(os.environ, AWS_ACCESS_KEY_ID=role["AccessKeyId"], AWS_SECRET_ACCESS_KEY=role["SecretAccessKey"],
                                          AWS_SESSION_TOKEN=role["SessionToken"]))

        def write_profile(secret):
            self.daemon.write("profile", f"\ufeff[lake] # comment\r\nAWS_ACCESS_KEY_ID={USER}\r\naws_secret_access_key = {secret} \r\n"
                                         "[default]\r\naws_access_key_id = other")

        write_profile(SECRET)
        trusted = f'format = "raw"\nca_file = "{self.server.certificate}"'
        self.source(trusted, credentials="")
        self.sink("out", trusted, credentials='file = "../profile", profile = "lake"')
        self.sink("untrusted")
        self.sink("missing", trusted, bucket="missing")
        self.put("1", b"before")
        self.daemon.start()
        self.assertEqual(self.lines("out", 1), [b"before"])
        self.wait_for_status("untrusted", "certificate")
        self.wait_for_status("missing", "NoSuchBucket")
        write_profile("outdated-secret")
        self.put("2", b"after")
        self.wait_for_status("out", "SignatureDoesNotMatch")
        write_profile(SECRET)
        self.assertEqual(self.lines("out", 2), [b"before", b"after"])
        for secret in (SECRET, "outdated-secret", role["SessionToken"]):
            self.assertNotIn(secret, self.daemon.read("daemon.log"))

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
