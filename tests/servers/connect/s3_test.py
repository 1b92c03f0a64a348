# SPDX-License-Identifier: Apache-2.0
"""Configurations of Confluent's S3 sink against MinIO. The expected names and contents follow its source, because its jar is not public."""
import base64
import datetime
import decimal
import gzip
import io
import json
import random
import tempfile
import unittest

import avro.datafile
import avro.io
import avro.schema
import confluent_kafka
import pyarrow
import pyarrow.parquet

from tests.servers.connect.rig import JSON, STRING, Sluice
from tests.support.command_line import BUILD, main
from tests.support.connect_api import sink_offsets
from tests.support.minio_server import SECRET, USER, Minio, isolate_from_aws
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for

PARTITIONER = "io.confluent.connect.storage.partitioner."
PARQUET = {"format.class": "io.confluent.connect.s3.format.parquet.ParquetFormat"}
AVRO = {"format.class": "io.confluent.connect.s3.format.avro.AvroFormat"}
PLAIN = {"value.converter": JSON, "value.converter.schemas.enable": "false"}
BY_TIME = {"partitioner.class": PARTITIONER + "TimeBasedPartitioner", "locale": "en-US", "timezone": "UTC", "partition.duration.ms": 3_600_000}
LOGICAL = "org.apache.kafka.connect.data."


def compact(value):
    return json.dumps(value, separators=(",", ":")).encode()


def struct(version=None, **fields):
    members = [({"type": kind} if isinstance(kind, str) else kind) | {"field": name} for name, kind in fields.items()]
    return {"type": "struct", "fields": members} | ({"version": version} if version else {})


def typed(schema, **payload):
    return compact({"schema": schema, "payload": payload})


def numbers(*values):
    return [compact({"n": value}) for value in values]


def lines(*values):
    return b"".join(value + b"\n" for value in numbers(*values))


def name(offset, directory="partition=0", extension=".json"):
    return f"topics/t/{directory}/t+0+{offset:010}{extension}"


def avro_rows(body):
    return list(avro.datafile.DataFileReader(io.BytesIO(body), avro.io.DatumReader()))


def avro_file(*values):
    file = io.BytesIO()
    schema = avro.schema.parse('{"type": "record", "name": "Row", "fields": [{"name": "n", "type": "int"}]}')
    writer = avro.datafile.DataFileWriter(file, avro.io.DatumWriter(), schema, "deflate")
    for value in values:
        writer.append({"n": value})
    writer.flush()
    return file.getvalue()


def milliseconds(text):
    return int(datetime.datetime.fromisoformat(text).timestamp() * 1000)


TYPES = struct(small="int8", big="int64", real="float", text={"type": "string", "optional": True}, blob="bytes",
               price={"type": "bytes", "name": LOGICAL + "Decimal", "parameters": {"scale": "2"}},
               day={"type": "int32", "name": LOGICAL + "Date"}, time={"type": "int32", "name": LOGICAL + "Time"},
               at={"type": "int64", "name": LOGICAL + "Timestamp"}, micros={"type": "int64", "name": "io.debezium.time.MicroTimestamp"},
               tags={"type": "array", "items": {"type": "string"}}, inner=struct(ok="boolean"),
               named={"type": "map", "keys": {"type": "string"}, "values": {"type": "int32"}},
               numbered={"type": "map", "keys": {"type": "int32"}, "values": {"type": "string"}})
VALUES = {"small": -3, "big": 2**62 + 1, "real": 0.5, "text": None, "blob": "AP8=", "price": base64.b64encode((1999).to_bytes(2)).decode(), "day": 19783,
          "time": 1500, "at": 1709251200123, "micros": 7, "tags": ["a"], "inner": {"ok": True}, "named": {"k": 1}, "numbered": [[1, "one"]]}
ROW = VALUES | {"blob": b"\0\xff", "price": decimal.Decimal("19.99"), "day": datetime.date(2024, 3, 1), "time": datetime.time(0, 0, 1, 500_000),
                "at": datetime.datetime(2024, 3, 1, 0, 0, 0, 123_000, datetime.UTC), "named": [("k", 1)], "numbered": [{"key": 1, "value": "one"}]}


class S3Sink(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        isolate_from_aws()
        cls.server = Minio(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="sluice-s3-")))
        cls.addClassCleanup(cls.server.kill)
        cls.addClassCleanup(cls.server.s3.close)
        cls.server.start()

    def setUp(self):
        self.bucket = self.id().split(".")[-1].replace("_", "")[:60]
        self.server.s3.create_bucket(Bucket=self.bucket)
        self.sluice = self.enterContext(Sluice(BUILD, {"key.converter": STRING}))
        self.daemon = self.sluice.daemon

    def post(self, size, settings):
        self.sluice.post("job", {
            "connector.class": "io.confluent.connect.s3.S3SinkConnector", "topics": "t", "s3.bucket.name": self.bucket, "s3.region": "us-east-1",
            "store.url": self.server.endpoint, "aws.access.key.id": USER, "aws.secret.access.key": SECRET, "flush.size": size,
            "storage.class": "io.confluent.connect.s3.storage.S3Storage", "format.class": "io.confluent.connect.s3.format.json.JsonFormat", **settings})

    def produce(self, values, times=None, topic="t"):
        producer = confluent_kafka.Producer({"bootstrap.servers": self.sluice.bootstrap, "enable.idempotence": True})
        for index, value in enumerate(values):
            producer.produce(topic, value, partition=0, timestamp=times[index] if times else 0)
        self.assertEqual(producer.flush(120), 0)

    def put(self, key, body):
        self.server.s3.put_object(Bucket=self.bucket, Key=key, Body=body)

    def keys(self):
        pages = self.server.s3.get_paginator("list_objects_v2").paginate(Bucket=self.bucket)
        return [entry["Key"] for page in pages for entry in page.get("Contents", []) if not entry["Key"].startswith("_sluice/")]

    def objects(self, count=0):
        wait_for(lambda: len(self.keys()) >= count, f"{count} objects", interval=0.1)
        return {key: self.server.s3.get_object(Bucket=self.bucket, Key=key)["Body"].read() for key in self.keys()}

    def wait_for_delivery(self, count):
        wait_for(lambda: self.sluice.is_running("job") and self.daemon.delivered("job") >= count, f"{count} delivered records", interval=0.1)

    def wait_for_failure(self, code):
        wait_for(lambda: self.sluice.status("job")["state"] == "error", "a failed connector", interval=0.1)
        self.assertIn(code, json.dumps(self.sluice.status("job")))

    def drain(self):
        self.assertEqual(self.daemon.stop(), 0)
        self.assertEqual(self.daemon.spawn("--until-drained").wait(120), 0, self.daemon.latest_log())

    def test_a_partial_object_waits_without_a_warning_until_the_job_ends(self):
        self.produce(numbers(*range(8)))
        self.post(3, PLAIN)
        self.wait_for_delivery(6)
        self.assertEqual(self.objects(), {name(0): lines(0, 1, 2), name(3): lines(3, 4, 5)})
        self.assertEqual(self.sluice.status("job")["conditions"], [])
        self.daemon.kill()
        self.assertEqual(self.daemon.spawn("--until-drained").wait(120), 0, self.daemon.latest_log())
        self.assertEqual(self.objects(), {name(0): lines(0, 1, 2), name(3): lines(3, 4, 5), name(6): lines(6, 7)})

    def test_a_schedule_uploads_an_idle_partition(self):
        self.produce(numbers(0, 1))
        before = datetime.datetime.now(datetime.UTC)
        self.post(1000, PLAIN | {"rotate.schedule.interval.ms": 500, "s3.compression.type": "gzip", "timezone": "UTC", "locale": "en",
                                 "partitioner.class": PARTITIONER + "DailyPartitioner"})
        ((key, body),) = self.objects(1).items()
        self.assertIn(key, [name(0, f"{now:year=%Y/month=%m/day=%d}", ".json.gz") for now in (before, datetime.datetime.now(datetime.UTC))])
        self.assertEqual(gzip.decompress(body), lines(0, 1))

    def test_json_has_no_envelope_and_a_new_schema_starts_an_object(self):
        self.produce([typed(TYPES, **VALUES), None, *[typed(struct(n="int32"), n=n) for n in (1, 2)]])
        self.post(2, {"behavior.on.null.values": "ignore"})
        self.assertEqual(self.objects(2), {name(0): compact(VALUES) + b"\n", name(2): lines(1, 2)})

    def test_a_null_value_fails_by_default(self):
        self.produce([b"text", None])
        self.post(1, {"value.converter": STRING})
        self.wait_for_failure("s3.tombstone")
        self.assertEqual(self.objects(), {name(0): b'"text"\n'})

    def test_bytes_with_other_delimiters(self):
        self.produce([b"\xff", b"b"], topic="shop.raw")
        self.post(2, {"topics": "shop.raw", "value.converter": "org.apache.kafka.connect.converters.ByteArrayConverter", "topics.dir": "{x}",
                      "format.class": "io.confluent.connect.s3.format.bytearray.ByteArrayFormat", "format.bytearray.separator": "\r\n",
                      "directory.delim": "_", "file.delim": "#", "filename.offset.zero.pad.width": 2})
        self.assertEqual(self.objects(1), {"{x}_shop.raw_partition=0_shop.raw#0#00.bin": b"\xff\r\nb\r\n"})

    def test_parquet_has_the_types_of_the_schema(self):
        self.produce([typed(TYPES, **VALUES)])
        self.post(1, PARQUET)
        table = pyarrow.parquet.read_table(io.BytesIO(self.objects(1)[name(0, extension=".snappy.parquet")]))
        self.assertEqual(table.to_pylist(), [ROW])
        self.assertEqual([str(kind) for kind in table.schema.types[:10]], [
            "int32", "int64", "float", "string", "binary", "decimal128(38, 2)", "date32[day]", "time32[ms]", "timestamp[ms, tz=UTC]", "int64"])

    def test_avro_has_the_types_of_the_schema_with_each_codec(self):
        texts = [None, *(letter * 40_000 for letter in "abc")]  # they fill two blocks
        self.produce([None, *(typed(TYPES, **VALUES | {"text": text}) for text in texts)])
        for count, codec in enumerate(("null", "deflate", "snappy"), 1):
            self.post(4, AVRO | {"avro.codec": codec, "topics.dir": codec, "behavior.on.null.values": "ignore"})
            self.sluice.call("PUT", "/connectors/job/resume")
            body = self.objects(count)[name(1, extension=".avro").replace("topics", codec)]
            self.assertEqual(avro_rows(body), [ROW | {"text": text, "named": {"k": 1}} for text in texts])
            self.assertEqual((body.count(body[-16:]), len(body) > 120_000), (3, codec == "null"))
            self.sluice.stop("job")
            self.sluice.call("DELETE", "/connectors/job/offsets")

    def test_avro_starts_an_object_for_each_schema_and_field(self):
        old, new = struct(1, n="int32"), struct(2, n="int32", added={"type": "string", "default": "d"})
        self.produce([typed(new, n=0, added="a"), typed(old, n=0), typed(old, n=1)])
        self.post(2, AVRO | {"schema.compatibility": "BACKWARD", "partitioner.class": PARTITIONER + "FieldPartitioner", "partition.field.name": "n"})
        self.assertEqual({key: avro_rows(body) for key, body in self.objects(3).items()}, {
            name(0, "n=0", ".avro"): [{"n": 0, "added": "a"}], name(1, "n=0", ".avro"): [{"n": 0}], name(2, "n=1", ".avro"): [{"n": 1}]})

    def test_avro_holds_values_that_are_no_structs(self):
        self.produce([compact({"schema": {"type": "bytes"}, "payload": "AP8="}), compact({"schema": None, "payload": "text"})])
        self.post(1, AVRO)
        (raw,), (anything,) = map(avro_rows, self.objects(2).values())
        self.assertEqual((raw, anything["string"]), (b"\0\xff", "text"))

    def test_avro_files_of_an_earlier_job_are_compared(self):
        self.put(name(0, extension=".avro"), avro_file(0, 1))
        self.put(name(3, extension=".avro"), avro_file(99))
        self.produce([typed(struct(n="int32"), n=n) for n in range(4)])
        self.post(1, AVRO)
        self.wait_for_failure("in the place of offset 3")
        self.assertEqual([[row["n"] for row in avro_rows(body)] for body in self.objects().values()], [[0, 1], [2], [99]])

    def test_backward_compatibility_converts_older_records(self):
        old, new = struct(1, n="int32", gone="string"), struct(2, n="int64", added={"type": "string", "default": "d"})
        self.produce([typed(old, n=0, gone="x"), typed(new, n=1, added="a"), typed(old, n=2, gone="y")])
        self.post(2, PARQUET | {"schema.compatibility": "BACKWARD", "parquet.codec": "gzip"})
        self.assertEqual({key: pyarrow.parquet.read_table(io.BytesIO(body)).to_pylist() for key, body in self.objects(2).items()}, {
            name(0, extension=".gz.parquet"): [{"n": 0, "gone": "x"}], name(1, extension=".gz.parquet"): [{"n": 1, "added": "a"}, {"n": 2, "added": "d"}]})

    def test_fields_are_not_escaped_and_the_size_counts_all_directories(self):
        schema = struct(city={"type": "string", "optional": True}, at=struct(floor="int32"))
        cities = ["São Paulo", None, "São Paulo", "a/../../b", "a/b"]
        self.produce([typed(schema, city=city, at={"floor": 1}) for city in cities])
        self.post(4, {"partitioner.class": PARTITIONER + "FieldPartitioner", "partition.field.name": "city,at.floor", "errors.tolerance": "all"})
        self.assertEqual({key: body.count(b"\n") for key, body in self.objects(3).items()},
                         {name(0, "city=São Paulo/at.floor=1"): 2, name(1, "city=null/at.floor=1"): 1, name(4, "city=a/b/at.floor=1"): 1})

    def test_a_missing_partition_field_fails(self):
        self.produce([typed(struct(n="int32"), n=0)])
        self.post(1, {"partitioner.class": PARTITIONER + "FieldPartitioner", "partition.field.name": "city"})
        self.wait_for_failure("record.invalid_name")
        self.assertEqual(self.objects(), {})

    def test_projected_records_of_an_earlier_job_are_recognized(self):
        old, new = struct(1, n="int32"), struct(2, n="int32", added="string")
        self.put(name(0), lines(0, 1))
        self.put(name(3), b'{"other":3}\n')
        self.produce([typed(old, n=0), typed(new, n=1, added="a"), typed(old, n=2), typed(old, n=3)])
        self.post(1, {"schema.compatibility": "FORWARD"})
        self.wait_for_failure("in the place of offset 3")
        self.assertEqual(self.objects(), {name(0): lines(0, 1), name(2): lines(2), name(3): b'{"other":3}\n'})

    def test_record_times_rotate_by_interval_and_directory(self):
        start = milliseconds("2024-03-01T10:59:00Z")
        self.produce(numbers(*range(6)), [start + seconds * 1000 for seconds in (0, 29, 30, 59, 60, 45)])
        self.post(1000, PLAIN | BY_TIME | {"path.format": "'h'=HH/", "timestamp.extractor": "Record", "rotate.interval.ms": 30_000,
                                           "timezone": "Asia/Tokyo"})
        self.assertEqual(self.objects(3), {name(0, "h=19"): lines(0, 1), name(2, "h=19"): lines(2, 3), name(4, "h=20"): lines(4)})

    def test_a_time_field_is_rounded_in_its_zone(self):
        times = [milliseconds("2024-03-10T09:59:00Z"), "2024-03-10T03:30:00-07:00", str(milliseconds("2024-03-10T11:00:00Z")), "2024-03-11"]
        self.produce([compact({"at": {"ms": time}}) for time in times])
        self.post(4, PLAIN | BY_TIME | {"path.format": "YYYY-MM-dd'T'HH.mm", "timestamp.extractor": "RecordField", "timestamp.field": "at.ms",
                                        "timezone": "America/Los_Angeles", "partition.duration.ms": 7_200_000})
        self.assertEqual(list(self.objects(4)), [name(n, f"2024-03-10T{hour}.00") for n, hour in enumerate(("00", "03", "04", "16"))])

    def test_objects_of_an_earlier_job_are_kept_through_restarts(self):
        earlier = {name(0): lines(0, 1), name(2): b'{"n":2}\n{ "n": 3.0 }\n' + lines(4, 5, 6)}
        for key, body in earlier.items():
            self.put(key, body)
        self.produce(numbers(0, 1, 2, 3))
        self.post(3, PLAIN)
        self.drain()  # commits an offset inside the second object
        self.daemon.start()
        self.produce(numbers(*range(4, 10)))
        self.assertEqual(self.objects(3), earlier | {name(7): lines(7, 8, 9)})

    def test_a_parquet_file_of_an_earlier_job_is_kept(self):
        kinds = {"price": pyarrow.decimal256(64, 2), "time": pyarrow.time32("ms"), "at": pyarrow.timestamp("ms", "UTC"),
                 "named": pyarrow.map_(pyarrow.string(), pyarrow.int32()), "text": pyarrow.string()}
        file = io.BytesIO()
        pyarrow.parquet.write_table(pyarrow.table({key: pyarrow.array([value] * 2, kinds.get(key)) for key, value in ROW.items()}), file)
        self.put(first := name(0, extension=".snappy.parquet"), file.getvalue())
        self.produce([typed(TYPES, **VALUES)] * 3)
        self.post(1, PARQUET)
        self.wait_for_delivery(3)
        self.assertEqual(self.keys(), [first, name(2, extension=".snappy.parquet")])
        self.assertEqual(self.objects()[first], file.getvalue())

    def test_an_object_with_other_records_stops_the_sink(self):
        self.put(name(0), lines(0, 99))
        self.produce(numbers(0, 1))
        self.post(2, PLAIN)
        self.wait_for_failure("s3.object_exists")
        self.assertEqual(self.objects(), {name(0): lines(0, 99)})
        self.server.s3.delete_object(Bucket=self.bucket, Key=name(0))
        self.drain()
        self.assertEqual(self.objects(), {name(0): lines(0, 1)})

    def test_an_object_of_a_concurrent_writer_is_not_replaced(self):
        self.produce(numbers(*range(4)))
        self.post(3, PLAIN)
        self.wait_for_delivery(3)
        self.put(name(3), lines(3, 4))
        self.produce(numbers(4, 5, 6, 7))
        wait_for(lambda: self.sluice.status("job")["state"] == "error" or name(5) in self.keys(), "the conflict", interval=0.1)
        self.drain()
        self.assertEqual(self.objects(), {name(0): lines(0, 1, 2), name(3): lines(3, 4), name(5): lines(5, 6, 7)})

    def test_a_full_object_is_uploaded_after_an_outage(self):
        self.produce(numbers(0))
        self.post(2, PLAIN)
        wait_for(lambda: self.sluice.is_running("job"), "a running connector")
        self.produce(numbers(1, 2))
        self.wait_for_delivery(2)
        self.server.kill()
        try:
            self.produce(numbers(3))
            wait_for(lambda: self.sluice.status("job")["last_error"], "a failed upload")
        finally:
            self.server.start()
        self.assertEqual(self.objects(2), {name(0): lines(0, 1), name(2): lines(2, 3)})
        wait_for(lambda: self.daemon.delivered("job") == 4, "the commit")

    def test_a_retried_dead_letter_gets_a_key_of_its_own(self):
        self.produce([*numbers(0), b"not json"])
        settings = PLAIN | {"errors.tolerance": "all"}
        self.post(1, settings)
        self.wait_for_delivery(1)
        wait_for(lambda: "transform_failed" in self.daemon.run("dlq", "list", "job", "--json")[1], "a dead letter")
        self.sluice.delete("job")
        self.post(1, settings | {"value.converter": STRING})
        wait_for(lambda: self.sluice.is_running("job"), "a running connector")
        self.daemon.command("dlq", "retry", "job")
        objects = self.objects(2)
        self.assertEqual(objects.pop(name(0)), lines(0))
        ((key, body),) = objects.items()
        self.assertRegex(key, r"^topics/t/partition=0/t\+0\+0000000000-.+\.json$")
        self.assertEqual(body, b'"not json"\n')

    def test_a_reset_writes_the_missing_objects_again(self):
        self.produce(numbers(0, 1, 2, 3))
        self.post(2, PLAIN)
        self.wait_for_delivery(4)
        self.sluice.stop("job")
        self.server.s3.delete_object(Bucket=self.bucket, Key=name(2))
        self.sluice.call("DELETE", "/connectors/job/offsets")
        self.sluice.call("PUT", "/connectors/job/resume")
        self.assertEqual(self.objects(2), {name(0): lines(0, 1), name(2): lines(2, 3)})

    def test_a_changed_offset_keeps_the_state_of_other_partitions(self):
        topics = ["t", "t-0", "shop.t"]
        for topic in topics:
            self.produce(numbers(0), topic=topic)
        self.post(1, PLAIN | {"topics": ",".join(topics)})
        self.wait_for_delivery(3)
        self.sluice.stop("job")
        self.server.s3.delete_object(Bucket=self.bucket, Key=name(0))
        self.sluice.call("PATCH", "/connectors/job/offsets", sink_offsets("t", 0))
        self.assertEqual(self.server.s3.list_objects_v2(Bucket=self.bucket, Prefix="_sluice/job/t-")["KeyCount"], 2)
        self.sluice.call("PUT", "/connectors/job/resume")
        self.assertEqual(self.objects(3)[name(0)], lines(0))

    def test_an_unsafe_template_is_refused(self):
        for template, problem in {"{kafka_topic}/{offset}": "{partition}", "{topic}+{partition}+{offset}": "{kafka_topic}",
                                  "{kafka_topic}+{partition}+{offset}{hour}": "fixed text", "../{kafka_topic}+{partition}+{offset}": "segment"}.items():
            self.daemon.write("connectors.d/own.toml", f"""key = "own"
type = "sink"
plugin = "s3_sink"
streams = [{{ stream = "s", topic = "t" }}]
plugin_config = {{ directory = "{self.daemon.root}/lake", object_template = "{template}" }}
""")
            code, *output = self.daemon.run("check")
            self.assertNotEqual(code, 0)
            self.assertIn(problem, "".join(output))

    def test_kills_lose_and_repeat_nothing(self):
        chance = random.Random(choose_seed())
        start = milliseconds("2024-03-01T00:00:00Z")
        hours = [chance.randrange(3) for _ in range(400)]
        for hour in range(3):
            earlier = [n for n in range(chance.randrange(40, 120)) if hours[n] == hour]
            self.put(name(earlier[0], f"0{hour}"), lines(*earlier))
        self.produce(numbers(*range(len(hours))), [start + hour * 3_600_000 for hour in hours])
        self.post(7, PLAIN | BY_TIME | {"path.format": "HH", "timestamp.extractor": "Record"})
        seen = {}
        for _ in range(6):
            target = len(seen) + chance.randrange(1, 8)
            wait_for(lambda target=target: len(self.keys()) >= min(target, 100), "more objects", interval=0.01)
            self.daemon.kill()
            self.assertLessEqual(seen.items(), (seen := self.objects()).items())
            self.daemon.start()
        self.drain()
        self.assertLessEqual(seen.items(), (seen := self.objects()).items())
        found = {key: [json.loads(line)["n"] for line in body.splitlines()] for key, body in seen.items()}
        self.assertEqual(sorted(n for values in found.values() for n in values), list(range(len(hours))))
        for key, values in found.items():
            self.assertEqual({name(values[0], f"0{hours[n]}") for n in values}, {key})


if __name__ == "__main__":
    main()
