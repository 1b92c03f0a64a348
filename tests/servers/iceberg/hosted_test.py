# SPDX-License-Identifier: Apache-2.0
"""iceberg_sink with the rules of AWS's services, which a proxy before Apache's catalog imitates."""
import json
import os
import socket
from unittest import mock

from tests.servers.iceberg.job import LakeJob, SinkCase
from tests.servers.iceberg.servers import CommitProxy, SlowLink, shared_catalog
from tests.servers.postgres.database import TOASTED
from tests.servers.postgres.mirror_case import shared_server
from tests.support.command_line import main
from tests.support.minio_server import SECRET, USER


def refusal(status, message):
    return status, json.dumps({"error": {"code": status, "type": "InvalidInputException", "message": message}}).encode()


def like_glue(request, body):
    if request.path.endswith("/tables") and not json.loads(body).get("location"):
        return refusal(400, "Location information cannot be null while creating an iceberg table")
    return refusal(406, "not supported") if request.path.endswith("/rename") else None


class WatchedLink(SlowLink):
    first_request = b""

    def finish_request(self, client, address):
        self.first_request = client.recv(4000, socket.MSG_PEEK)
        super().finish_request(client, address)


class Hosted(SinkCase):
    def job(self, **sink):
        job = self.enterContext(LakeJob(shared_server()))
        job.source("CREATE TABLE items (id int PRIMARY KEY, n int, body text); INSERT INTO items VALUES (1)")
        job.capture["tables"] = ["public.*"]
        job.sink |= sink
        return job

    def test_glue_gets_a_location_and_cannot_rename(self):
        proxy = self.enterContext(CommitProxy())
        proxy.guard = like_glue
        job = self.job(url=proxy.url, follow_migrations=True)
        shared_catalog().request("POST", "/v1/namespaces", {"namespace": [job.name], "properties": {"location": "s3://lake/glue/"}})
        job.start().converges("items")
        self.assertEqual(job.table("items").metadata()["location"], "s3://lake/glue/items")
        job.source("ALTER TABLE items RENAME TO things")
        job.complains("refused to rename", "follow_migrations")
        job.sink["follow_migrations"] = False
        job.reload()
        job.snapshot("things")
        job.arrives("things")

    def test_a_glue_database_without_a_location_is_named(self):
        proxy, bare = self.enterContext(CommitProxy()), json.dumps({"namespace": [self.namespace], "properties": {}}).encode()
        proxy.guard = lambda request, body: (200, bare) if request.path.endswith(self.namespace) else like_glue(request, body)
        self.deploy(url=proxy.url)
        self.daemon.start()
        self.daemon.http_post("/api/v1/topics", '{"name": "db/events"}')
        self.wait(lambda: "set the database's location" in str(self.status()["last_error"]), "the error")

    def test_s3_tables_gets_no_tags_and_no_retention(self):
        job = self.job(warehouse="arn:aws:s3tables:eu-west-1:123456789012:bucket/lake", **{"columns.n": "float"})
        job.start().settle()
        job.source(f"INSERT INTO items VALUES (2, 16777217, {TOASTED} || {TOASTED})")
        job.complains("held.*does not fit column n")
        job.source(f"INSERT INTO items VALUES (3, 0, {TOASTED} || {TOASTED})")
        job.settle()
        registry = job.table("sluice_registry")
        self.assertTrue(registry.rows())
        for table in registry, job.table("items"):
            metadata = table.metadata()
            self.assertEqual((list(metadata["refs"]), [name for name in metadata["properties"] if "expir" in name]), (["main"], []))
        for operation in "compact", "expire":
            registry.engine(operation)
        job.sink["columns.n"] = "double"
        job.reload()
        job.wait(lambda: job.table("items").values("id") == [1, 2, 3] and not registry.rows(), "the queue to be applied and deleted")

    def test_the_region_and_credentials_come_from_a_profile_or_the_environment(self):
        proxy, link, signed = self.enterContext(CommitProxy()), self.enterContext(WatchedLink(shared_catalog().minio.endpoint)), []
        proxy.guard = lambda request, _: signed.append(request.headers["Authorization"])
        self.daemon.write("keys.json", json.dumps({"Version": 1, "AccessKeyId": USER, "SecretAccessKey": SECRET}))
        self.daemon.write("aws", f"[profile lake]\nregion = eu-west-2\ncredential_process = cat {self.daemon.root}/keys.json\n")
        for number, (region, more) in enumerate((("eu-west-2", {}), ("ap-south-1", {"AWS_REGION": "ap-south-1"}))):
            with mock.patch.dict(os.environ, AWS_CONFIG_FILE=str(self.daemon.root / "aws"), AWS_PROFILE="lake", **more):
                self.start(url=proxy.url, s3__endpoint=link.url, s3__region="", s3__access_key_id="", s3__secret_access_key="",
                           **{'properties."rest.sigv4-enabled"': "true"})
            self.write_numbers(number, number + 1)
            for request in signed[-1], link.first_request.decode(errors="replace"):
                self.assertRegex(request, rf"Credential={USER}/\d+/{region}/")

    def test_other_clouds_are_refused_by_name(self):
        self.deploy(warehouse="abfss://lake@account/shop")
        self.assertIn("Azure Storage", "".join(self.daemon.run("check")[1:]))


if __name__ == "__main__":
    main()
