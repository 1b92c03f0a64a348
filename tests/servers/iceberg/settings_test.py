# SPDX-License-Identifier: Apache-2.0
"""iceberg_sink: settings of existing tables, logs of change events, idle tables, logins and slow storage."""
import hashlib
import hmac
import itertools
import json
import re

from tests.servers.iceberg.job import QUICK, LakeJob, SinkCase
from tests.servers.iceberg.servers import PYTHON, CommitProxy, LakeTable, SlowLink, shared_catalog
from tests.servers.postgres.mirror_case import shared_server
from tests.support.command_line import main

IGNORED = "iceberg.setting_ignored"


def partitioning(table):
    metadata = table.metadata()
    return next([field["name"] for field in spec["fields"]] for spec in metadata["partition-specs"] if spec["spec-id"] == metadata["default-spec-id"])


class Tables(SinkCase):
    def test_each_table_follows_its_own_settings_or_says_why_not(self):
        a, b, c = (LakeTable(self.namespace, name) for name in "abc")
        common = {"table": "{field.to}", "partition_by": ["n"], "tables.b.partition_by": [], "tables.a.columns.at": "date"}
        self.start(**common)
        self.write({"to": "a", "n": 1, "at": "2024-01-02"}, {"to": "b", "n": 1, "at": "x"}, {"to": "c"})
        self.assertEqual([partitioning(table) for table in (a, b, c)], [["n"], [], []])
        self.assertEqual([table.columns().get("at") for table in (a, b, c)], ["date", "string", None])
        self.assertIn(f"{self.namespace}.c ignores `partition_by`, because it has no column n", self.conditions()[IGNORED]["text"])
        self.write({"to": "c", "n": 2})
        self.assertEqual((partitioning(c), self.conditions()), (["n"], {}))

        changed = common | {"tables.a.partition_by": ["month(at)", "n"], "table_properties.owner": "all", "tables.b.table_properties.owner": "b"}
        self.start(**changed)
        self.write({"to": "a", "n": 2, "at": "2024-02-02"}, {"to": "b", "n": 2})
        self.assertEqual((partitioning(a), a.values("n"), a.engine("misplaced"), self.conditions()), (["at_month", "n"], [1, 2], "[]", {}))
        self.assertEqual([table.metadata()["properties"]["owner"] for table in (a, b)], ["all", "b"])

        a.engine("partition", "to")
        self.start(**changed | {"tables.b.partition_by": ["bucket(2, n)"], "table_properties.owner": "new", "create_tables": False})
        self.write({"to": "a", "n": 3}, {"to": "b", "n": 3})
        self.assertEqual([condition["text"].count("`create_tables` is off") for condition in sorted(self.status()["conditions"], key=lambda each: each["text"])], [2, 1])
        self.start(**changed)
        self.write({"to": "a", "n": 4})
        self.assertIn("was changed since", self.conditions()[IGNORED]["text"])
        self.assertEqual(partitioning(a), ["at_month", "n", "to"])

    def test_a_declared_type_replaces_a_guessed_one_if_every_value_fits(self):
        proxy = self.enterContext(CommitProxy())
        self.start()
        self.write({"price": 0, "big": 0})
        self.write({"price": 10, "big": (1 << 53) + 1, "at": "2024-01-02T03:04:05Z", "tags": [1]}, {"price": 19.99})
        self.assertEqual(self.dead_letters(), 1)
        self.table.engine("append_copy")
        self.start(url=proxy.url, columns__price="decimal(9, 2)", columns__big="double", columns__at="timestamptz")
        proxy.faults = [lambda forward: forward() and None, lambda forward: self.table.engine("compact") and forward()]
        rows = self.table.rows()
        self.wait(lambda: self.daemon.run("dlq", "retry", "lake")[0] == 0, "the retry to start")
        self.wait(lambda: "19.99" in self.table.values("price"), "the dead letter")
        self.assertEqual(list(self.table.columns().items()), [("price", "decimal(9, 2)"), ("big", "long"), ("at", "timestamptz"), ("tags", "string")])
        self.assertCountEqual(self.table.rows(), [*(row | {"price": f"{row['price']}.00"} for row in rows), {"price": "19.99", "big": None, "at": None, "tags": None}])
        self.assertEqual(list(self.conditions()), [IGNORED])
        self.assertIn("column big, because the stored value '9007199254740993' does not fit", self.conditions()[IGNORED]["text"])

    def test_an_unchanged_setting_does_not_overrule_the_owner(self):
        self.table.create([{"id": 1, "name": "n", "type": "long", "required": False}])
        settings = {"partition_by": ["bucket(2, n)"], "table_properties.owner": "sink", "columns.n": "double"}
        for number in range(2):
            self.start(**settings)
            self.write({"n": number})
            self.assertEqual((partitioning(self.table), self.table.columns(), self.table.metadata()["properties"].get("owner")), ([], {"n": "long"}, None))
            self.assertEqual(self.conditions()[IGNORED]["text"].count("`tables.events`"), 3)
        self.start(**settings | {"table_properties.owner": "changed", "tables.events.columns.n": "double", "partition_by": []})
        self.write({"n": 2})
        self.assertEqual((self.table.columns(), self.table.metadata()["properties"]["owner"], self.conditions()), ({"n": "double"}, "changed", {}))
        self.table.engine("remove_property", "owner")
        self.start(table_properties__owner="changed")
        self.write({"n": 3})
        self.assertEqual((self.table.metadata()["properties"].get("owner"), list(self.conditions())), (None, [IGNORED]))

    def test_buffered_values_follow_a_column_that_another_writer_replaces(self):
        def replace_before_the_commit(price, kind):
            def replace(forward):
                metadata = self.table.metadata()
                field = {"id": metadata["last-column-id"] + 1, "name": "price", "type": kind, "required": False}
                self.table.catalog.request("POST", self.table.path, {"requirements": [], "updates": [
                    {"action": "add-schema", "schema": {"type": "struct", "fields": [field]}}, {"action": "set-current-schema", "schema-id": -1}]})
                return forward()

            proxy.faults = [replace]
            self.produce({"price": price})

        proxy = self.enterContext(CommitProxy())
        self.start(url=proxy.url)
        replace_before_the_commit(20, "decimal(9, 2)")
        self.settle()
        self.assertEqual((self.table.rows(), self.conditions()), ([{"price": "20.00"}], {}))
        replace_before_the_commit(0.5, "long")
        self.stops_with("iceberg.migration")
        self.start()
        self.settle()
        self.assertEqual((len(self.table.rows()), self.dead_letters()), (1, 1))

    def test_a_later_description_replaces_only_the_columns_whose_type_the_sink_chose(self):
        self.table.create([{"id": 1, "name": "own", "type": "decimal(5, 1)", "required": False}])
        self.start(table="{field.to}")
        for kinds, row in (("price: int64, note: date", {"price": 10, "note": "2024-01-02"}), ("own: double", {"own": 0.25, "to": "events"}),
                           ("price: decimal(18,2), note: string", {"price": 19.99, "note": "x"})):
            records = ({"payload": json.dumps({"to": to} | row), "headers": [{"name": "sluice.schema", "value": f"struct<{kinds}>"}]} for to in ("events", "new"))
            self.daemon.command("produce", "db/events", stdin="".join(json.dumps(record) + "\n" for record in records))
        self.settle()
        for table in self.table, LakeTable(self.namespace, "new"):
            self.assertEqual((table.values("price"), table.values("note")), (["10.00", "19.99"], ["2024-01-02", "x"]))
        self.assertEqual((self.table.columns()["own"], self.dead_letters(), self.conditions()), ("decimal(5, 1)", 2, {}))


class Changes(SinkCase):
    def test_the_settings_of_one_mirrored_table_stop_no_other(self):
        job = self.enterContext(LakeJob(shared_server()))
        job.source("""CREATE TABLE orders (id int PRIMARY KEY, at date); INSERT INTO orders VALUES (1, '2024-01-01'), (2, '2024-02-01');
                      CREATE TABLE lands (code text PRIMARY KEY, n int); INSERT INTO lands VALUES ('DE', 1);
                      CREATE TABLE refused (id int PRIMARY KEY); INSERT INTO refused VALUES (1)""")
        job.capture["tables"] = ["public.*"]
        job.sink |= {"partition_by": ["month(at)"], "tables.refused.partition_by": [], 'tables.refused.table_properties."write.metadata.metrics.column.x"': "full"}
        job.start().settle()
        job.complains("setting_ignored.*lands.*no column at", "tables.lands")
        job.complains("mirror.held.*refused to create", "table_properties")
        self.assertEqual(job.differences("orders", "lands"), "")
        del job.sink['tables.refused.table_properties."write.metadata.metrics.column.x"']
        job.sink |= {"tables.lands.partition_by": [], "tables.orders.partition_by": ["bucket(2, id)"]}
        job.reload()
        job.source("UPDATE orders SET at = NULL WHERE id = 1; UPDATE lands SET n = 2")
        job.converges("orders", "lands", "refused")
        self.assertEqual(partitioning(job.table("orders")), ["id_bucket"])

    def test_markers_and_the_tombstone_after_a_delete_event_are_skipped(self):
        def send(payload, *headers):
            record = {"key": '{"id": 1}', "payload": payload and json.dumps(payload), "headers": [{"name": name, "value": "1"} for name in headers]}
            self.daemon.command("produce", "db/events", stdin=json.dumps(record) + "\n")
            self.settle()

        self.start()
        send(None, "sluice.marker")
        self.assertEqual(self.dead_letters(), 0)
        send(None)
        self.assertEqual(self.dead_letters(), 1)
        send({"op": "d", "before": {"id": 1}, "source": {"table": "t"}})
        send(None)
        self.assertEqual(self.dead_letters(), 1)
        self.start()
        before = self.dead_letters()
        send(None)
        self.assertEqual((self.table.values("op"), self.status()["last_error"], self.conditions()), (["d"], None, {}))
        self.assertEqual(self.dead_letters(), before)

    def test_an_idle_table_is_checked_before_its_history_is_gone(self):
        self.start(mode="cdc")
        record = {"key": '{"id": 1}', "payload": json.dumps({"op": "c", "after": {"id": 1}, "source": {"table": "events"}})}
        self.daemon.command("produce", "db/events", stdin=json.dumps(record) + "\n")
        self.settle()
        for operation in ("compact", "compact", "expire"):
            self.table.engine(operation)
        self.wait(lambda: self.table.metadata()["properties"]["sluice.checked.lake"], "the check")
        self.table.forget_metadata()
        self.start(mode="cdc")
        self.assertEqual(self.conditions(), {})
        self.table.engine("delete_first_row")
        self.assertIn("another writer", self.wait(lambda: self.conditions()["iceberg.table_changed"], "the next check")["text"])


def has_signature(request, body, secret):
    """Checks AWS's Signature Version 4."""
    found = re.fullmatch(r"AWS4-HMAC-SHA256 Credential=KEY/(\d+/eu-west-1/glue/aws4_request), SignedHeaders=(\S+), Signature=(\w+)", request.headers["Authorization"])
    if not found:
        return False
    path, _, query = request.path.partition("?")
    headers = "".join(f"{name}:{request.headers[name]}\n" for name in found[2].split(";"))
    canonical = "\n".join([request.command, path, query, headers, found[2], hashlib.sha256(body).hexdigest()])
    key = f"AWS4{secret}".encode()
    for part in *found[1].split("/"), f"AWS4-HMAC-SHA256\n{request.headers['X-Amz-Date']}\n{found[1]}\n{hashlib.sha256(canonical.encode()).hexdigest()}":
        key = hmac.digest(key, part.encode(), "sha256")
    return key.hex() == found[3]


class Servers(SinkCase):
    def test_an_expired_token_is_renewed(self):
        proxy, numbers, state = self.enterContext(CommitProxy()), itertools.count(), {"token": None, "status": 401}

        def guard(request, body):
            if request.headers["Authorization"] not in (None, f"Bearer {state['token']}"):
                return state["status"], b"{}"
            if not request.path.endswith("/oauth/tokens"):
                return None if request.headers["Authorization"] else (401, b"{}")
            self.assertIn(b"client_secret=hidden", body)
            state["token"] = f"token{next(numbers)}"
            return 200, json.dumps({"access_token": state["token"], "token_type": "bearer"}).encode()

        proxy.guard = guard
        self.start(url=proxy.url, credential="id:hidden")
        for number, status in enumerate((403, 401, 419)):
            state.update(token="expired", status=status)
            self.write_numbers(number, number + 1)
        self.assertEqual((self.table.values("n"), self.status()["last_error"]), ([0, 1, 2], None))

    def test_requests_are_signed_and_an_incomplete_setup_is_named(self):
        proxy = self.enterContext(CommitProxy())
        proxy.guard = lambda request, body: None if has_signature(request, body, "hidden") else (403, b"{}")
        properties = {"rest.sigv4-enabled": "true", "rest.signing-name": "glue"}

        def settings():
            return {"url": proxy.url} | {f'properties."{name}"': value for name, value in properties.items()}

        for missing, more in (("region", {"rest.signing-region": "eu-west-1"}),
                              ("AWS credentials", {"client.access-key-id": "KEY", "client.secret-access-key": "hidden"})):
            self.deploy(**settings())
            self.assertRegex("".join(self.daemon.run("doctor")[1:]), f"SigV4 needs.* {missing}")
            properties |= more
        self.start(**settings())
        self.write_numbers(0, 1)
        self.assertEqual((self.table.values("n"), self.status()["last_error"]), ([0], None))

        self.daemon.write("sitecustomize.py", 'import sys\nsys.modules["boto3"] = None\n')
        self.daemon.write("python", f'#!/bin/sh\nPYTHONPATH={self.daemon.root} exec {PYTHON} "$@"\n')
        (self.daemon.root / "python").chmod(0o755)
        self.daemon.write("sluice.toml", self.daemon.read("sluice.toml").replace(str(PYTHON), str(self.daemon.root / "python")))
        self.assertIn("pip install boto3", "".join(self.daemon.run("check")[1:]))

    def test_a_slow_upload_is_not_killed_and_a_stalled_one_is(self):
        link = self.enterContext(SlowLink(shared_catalog().minio.endpoint))
        self.start(QUICK + '\nprocess.call_timeout = "20s"', s3__endpoint=link.url, timeout="10m")
        self.write_numbers(0, 1)
        seen = len(self.daemon.log())
        link.crawl_for(25)
        self.write({"n": 1, "text": "".join(hashlib.sha256(b"%d" % n).hexdigest() for n in range(10_000))})
        self.assertNotIn("did not return", self.daemon.log()[seen:])
        link.flowing.clear()
        self.produce({"n": 2})
        self.wait(lambda: "process.call_timeout" in self.daemon.run("connector", "why", "lake")[1], "the kill")
        link.flowing.set()
        self.wait(lambda: self.table.values("n") == [0, 1, 2], "the repeated commit")


if __name__ == "__main__":
    main()
