# SPDX-License-Identifier: Apache-2.0
"""Kafka's file connectors beside a real worker, and the configurations of Confluent's and Lenses' MQTT connectors on Mosquitto."""
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.servers.connect.rig import JSON, STRING, Connect, Sluice
from tests.support.command_line import BUILD, main
from tests.support.connect_api import sink_offsets
from tests.support.server import Server
from tests.support.waiting import wait_for

BYTES = "org.apache.kafka.connect.converters.ByteArrayConverter"
SMT = "org.apache.kafka.connect.transforms."
LINES = b'plain\n\n{"a": 1}\r\n "quoted" \\ \t\n' + "é 😀\n".encode() + b"last\nno line end"
SCHEMALESS = {"value.converter": JSON, "value.converter.schemas.enable": False}
SOURCES = {
    "inherited": {"value.converter.schemas.enable": False},
    "schemaless": SCHEMALESS,
    "text": {"value.converter": STRING},
    "keyed": {"transforms": "wrap,key", "transforms.wrap.type": SMT + "HoistField$Value", "transforms.wrap.field": "line",
              "transforms.key.type": SMT + "ValueToKey", "transforms.key.fields": "line", "transforms.unlisted.type": SMT + "Filter",
              "topic.creation.default.partitions": 1, "topic.creation.default.replication.factor": 1},
    "wrapped": {"transforms": "wrap", "transforms.wrap.type": SMT + "HoistField$Value", "transforms.wrap.field": "line"},
}
DOCUMENTS = [(None, b'{"b": [1, 2.5, null], "a": {"c": true}}'), (None, b"not JSON"), (None, None), (None, b'"last"')]
SINKS = {  # with the number of lines
    "struct": ({"topics": "wrapped"}, 6),
    "raw": ({"topics.regex": "docu.*", "value.converter": STRING}, 4),
    "tolerant": ({"topics": "documents", "errors.tolerance": "all", **SCHEMALESS}, 3),
}


class Mosquitto(Server):
    def command(self):
        return ["/usr/sbin/mosquitto", "-p", self.port]

    def client(self, tool, *options):
        words = [f"mosquitto_{tool}", "-h", "127.0.0.1", "-p", str(self.port), "-q", "1", *options]
        return subprocess.run(words, capture_output=True, check=True, timeout=300).stdout


class FileAndMqtt(unittest.TestCase):
    def run_files(self, stack):
        folder = stack.files
        (folder / "in").write_bytes(LINES)
        for name, config in SOURCES.items():
            stack.post(name, {"connector.class": "FileStreamSource", "file": str(folder / "in"), "topic": name, **config})
        found = {name: stack.records(name, 6) for name in SOURCES}
        self.assertGreater(found["text"][0].timestamp, 0)
        stack.produce("documents", DOCUMENTS)
        for name, (config, _) in SINKS.items():
            stack.post(name, {"connector.class": "FileStreamSink", "file": str(folder / name), **config})
        for name, (_, count) in SINKS.items():
            file = folder / name
            wait_for(lambda file=file, count=count: file.exists() and file.read_bytes().count(b"\n") >= count, name, seconds=300)
            found[name] = file.read_bytes()
        stack.stop("text")
        # Connect counts UTF-16 code units, but skips that many bytes when it resumes.
        complete = LINES.removesuffix(b"no line end")
        position = len(complete) if isinstance(stack, Sluice) else len(complete.decode().encode("utf-16-le")) // 2
        offsets = [{"partition": {"filename": str(folder / "in")}, "offset": {"position": position}}]
        wait_for(lambda: stack.call("GET", "/connectors/text/offsets")["offsets"] == offsets, f"position {position}")
        return found

    def test_the_file_connectors_give_the_records_and_lines_of_a_real_worker(self):
        with Sluice(BUILD) as sluice:
            found = self.run_files(sluice)
        with Connect() as connect:
            expected = self.run_files(connect)
        for name in expected:
            with self.subTest(name):
                self.assertEqual(found[name], expected[name])

    def test_a_file_sink_appends_again_after_a_reset(self):
        sluice = self.enterContext(Sluice(BUILD))
        file = sluice.files / "out"
        sluice.produce("lines", [(None, b"a"), (None, b"b")])
        sluice.run("out", {"connector.class": "FileStreamSink", "file": str(file), "topics": "lines", "value.converter": STRING})
        wait_for(lambda: file.read_text() == "a\nb\n", "the lines")
        sluice.stop("out")
        sluice.call("DELETE", "/connectors/out/offsets")
        sluice.call("PUT", "/connectors/out/resume")
        wait_for(lambda: file.read_text() == "a\nb\n" * 2, "the repeated lines")

    def test_a_file_sink_forgets_only_the_changed_offset(self):
        sluice = self.enterContext(Sluice(BUILD))
        file = sluice.files / "out"
        for topic in "changed", "kept":
            sluice.produce(topic, [(None, b"a")])
        sluice.run("out", {"connector.class": "FileStreamSink", "file": str(file), "topics": "changed,kept", "value.converter": STRING})
        wait_for(lambda: sluice.daemon.delivered("out") == 2, "the lines")
        sluice.stop("out")
        sluice.call("PATCH", "/connectors/out/offsets", sink_offsets("changed", 0))
        position = file.with_suffix(".position").read_bytes()
        self.assertEqual((b"changed" in position, b"kept" in position), (False, True))

    def test_messages_pass_from_mqtt_through_a_topic_back_to_mqtt(self):
        broker = Mosquitto(Path(self.enterContext(tempfile.TemporaryDirectory())))
        self.addCleanup(broker.stop)
        broker.start()
        broker.client("pub", "-t", "plant/1", "-r", "-m", "21.5")
        sluice = self.enterContext(Sluice(BUILD))
        common = {"mqtt.server.uri": f"tcp://127.0.0.1:{broker.port}", "value.converter": BYTES}
        sluice.run("in", {"connector.class": "MqttSource", "mqtt.topics": "plant/#", "kafka.topic": "plant.readings", **common})
        (record,) = sluice.records("plant.readings", 1)
        self.assertEqual((record.key, record.value), (b'{"schema":{"type":"string","optional":false},"payload":"plant/1"}', b"21.5"))
        self.assertGreater(record.timestamp, 0)
        sluice.run("out", {"connector.class": "MqttSink", "topics": "plant.readings", "transforms": "route", **common,
                           "transforms.route.type": SMT + "RegexRouter", "transforms.route.regex": r"plant\.(.*)",
                           "transforms.route.replacement": "copy/$1"})
        self.assertEqual(broker.client("sub", "-t", "copy/#", "-v", "-C", "1"), b"copy/readings 21.5\n")

    def test_the_lenses_source_infers_a_schema_for_each_message(self):
        broker = Mosquitto(Path(self.enterContext(tempfile.TemporaryDirectory())))
        self.addCleanup(broker.stop)
        broker.start()
        message = '{"z":1,"in":{"r":[2.5]},"n":null}'
        broker.client("pub", "-t", "plant/1", "-r", "-m", message)
        sluice = self.enterContext(Sluice(BUILD))
        package = "com.datamountaineer.streamreactor."
        common = {"connector.class": package + "connect.mqtt.source.MqttSourceConnector", "connect.mqtt.hosts": f"tcp://127.0.0.1:{broker.port}"}
        sluice.run("raw", {**common, "connect.mqtt.kcql": "INSERT INTO raw SELECT * FROM plant/+", "value.converter": BYTES})
        sluice.run("typed", {**common, "connect.mqtt.kcql": "INSERT INTO typed SELECT * FROM plant/+ "
                             f"WITHCONVERTER=`{package}connect.converters.source.JsonSimpleConverter`"})
        (raw,), (typed,) = sluice.records("raw", 1), sluice.records("typed", 1)
        key = ('{"schema":{"type":"struct","fields":[{"type":"string","optional":false,"field":"topic"},'
               '{"type":"string","optional":false,"field":"id"}],"optional":false,'
               '"name":"' + package + 'common.converters.MsgKey"},"payload":{"topic":"plant/1","id":"0"}}').encode()
        self.assertEqual((raw.key, raw.value, typed.key), (key, message.encode(), key))
        self.assertEqual(typed.value.decode(),
                         '{"schema":{"type":"struct","fields":[{"type":"int64","optional":true,"field":"z"},{"type":"struct","fields":['
                         '{"type":"array","items":{"type":"double","optional":true},"optional":true,"field":"r"}],"optional":false,'
                         '"name":"in","field":"in"},{"type":"string","optional":true,"field":"n"}],"optional":false,"name":"plant_1"},'
                         '"payload":' + message + "}")
        for text in "not JSON", '{"z":"last"}':
            broker.client("pub", "-t", "plant/2", "-m", text)
        last = sluice.records("typed", 2)[1].json()[1]
        self.assertEqual((last["schema"]["name"], last["payload"]), ("plant_2", {"z": "last"}))


if __name__ == "__main__":
    main()
