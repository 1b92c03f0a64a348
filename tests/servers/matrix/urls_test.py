# SPDX-License-Identifier: Apache-2.0
"""Runs cells of the matrix with each address and login as one `url`. Usage: BUILD -k SERVER, with sdk/python in PYTHONPATH."""
import json
import os
import shlex

from tests.servers.matrix import destinations as to
from tests.servers.matrix import origins as of
from tests.servers.matrix.ends import TABLE, S3Server
from tests.servers.matrix.matrix_test import Cell, new_rows
from tests.servers.mirror_conformance.servers import shared
from tests.support.command_line import main


def by_url(end, form, tls=False):
    """Returns an end whose `url` replaces the settings that `form` names. Every byte of the password is percent-encoded."""
    class ByUrl(end):
        def addresses(self):
            settings = dict(super().addresses())
            if tls:
                settings = self.case.with_tls(settings, self.case.server.tls.ca)
            if "://" not in settings.get("connection", "://"):
                settings |= dict(word.split("=", 1) for word in shlex.split(settings.pop("connection")))
            parts = settings | {"password": "".join(f"%{byte:02X}" for byte in settings.get("password", "").encode()),
                                "server": settings.get("url", "").partition("://")[2].partition("/")[0]}
            return {name: value for name, value in settings.items() if "{" + name not in form} | {"url": form.format(**parts)}
    return ByUrl


class Urls(Cell):
    def deliver(self, origin, destination):
        self.prepare(origin, destination)
        self.create_job()
        self.run_and_compare(new_rows(1, 2), new_rows(1, 2))

    def test_mysql_and_postgres(self):
        postgres = "postgres://{user}:{password}@{host}:{port}/{dbname}?application_name=urls"
        mysql = "mysql://{username}:{password}@{host}:{port}/{database}"
        self.deliver(by_url(of.PostgresChanges, postgres), by_url(to.Mysql, mysql + "?ssl-mode=REQUIRED"))
        self.deliver(by_url(of.MysqlChanges, mysql), by_url(to.Postgres, "{connection}"))

    def test_queues(self):
        server = "://{username}:{password}@{address}"
        for origin, plain, destination, secure in ((of.Redis, f"redis{server}/0", to.Redis, "rediss"), (of.Mqtt, "mqtt" + server, to.Mqtt, "mqtts"),
                                                   (of.Nats, "nats" + server, to.Nats, "tls")):
            with self.subTest(secure):
                self.deliver(by_url(origin, plain), by_url(destination, secure + server, tls=True))

    def test_amqp(self):
        server = "://{username}:{password}@{address}"
        self.deliver(by_url(of.Amqp, f"amqp{server}/"), by_url(to.Amqp, f"amqps{server}/%2F", tls=True))

    def test_kafka(self):
        self.deliver(by_url(of.Kafka, "kafka://{brokers[0]},{brokers[0]}"), by_url(to.Kafka, "kafka://{brokers[0]}"))

    def test_s3(self):
        self.prepare(by_url(of.S3, "s3://{bucket}/1?endpoint={url}"), by_url(to.S3, "s3://{bucket}/lake?region=us-east-1&endpoint={url}"))
        self.create_job('format = "raw"\ncompression = "none"\n')
        self.origin.add(new_rows(5, 1))  # 5.csv lacks the prefix
        self.drain(new_rows(1, 2))
        client, bucket = shared(S3Server).minio.s3, self.destination.name
        keys = [entry["Key"] for entry in client.list_objects_v2(Bucket=bucket)["Contents"]]
        self.assertEqual({"/".join(key.split("/")[:2]) for key in keys}, {"lake/_sluice", f"lake/{TABLE}"})
        lines = b"".join(client.get_object(Bucket=bucket, Key=key)["Body"].read() for key in keys if "/_sluice/" not in key).splitlines()
        self.assertEqual([json.loads(line)["id"] for line in lines], [1, 2])

    def test_mongodb(self):
        self.deliver(of.Csv, by_url(to.Mongodb, "mongodb://{username}:{password}@{server}/{database}?authSource=admin"))

    def test_clickhouse(self):
        self.deliver(of.Csv, by_url(to.Clickhouse, "clickhouse://{username}:{password}@{server}/{database}"))


if __name__ == "__main__":
    os.environ["SLUICE__HTTP__ADDRESS"] = "127.0.0.1:0"
    main()
