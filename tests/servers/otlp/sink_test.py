# SPDX-License-Identifier: Apache-2.0
"""otlp_sink against a grpcio server and an HTTP server, as a relay and with other sources."""
import json
import random
import threading
from http.client import HTTPException

from google.protobuf import any_pb2
from google.rpc import error_details_pb2, status_pb2
from grpc import StatusCode

from tests.servers.otlp.ends import Otlp
from tests.servers.otlp.fixture import PROTOCOLS, SINK, SOURCE, OtlpCase
from tests.servers.otlp.messages import SIGNALS, fill, items, log_records, log_request, plain
from tests.servers.otlp.receiver import Refusal
from tests.support.certificates import Certificates
from tests.support.command_line import main
from tests.support.connector_files import job_section
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for


def bodies(requests):
    return [plain(record.body) for record in log_records(requests)]


class ForEachProtocol:
    protocol: str

    def relay(self, judge, **settings):
        sink = self.otlp_sink(self.protocol, **settings)
        self.receiver.judge = judge
        self.start(self.source(), sink)

    def wait_until_handled(self, count):
        wait_for(lambda: sum(part["in"] - part["pending"] for part in self.daemon.status(SINK)["partitions"]) >= count, "the sink to commit")

    def dead_letters(self):
        listed = self.daemon.command("dlq", "list", SINK).splitlines()[1:]
        return [self.daemon.command("dlq", "show", SINK, line.split()[0]).replace("\n", "") for line in listed]

    def test_random_requests_pass_without_loss(self):
        chance, sent = random.Random(choose_seed()), {name: [] for name in SIGNALS}
        self.start(self.source(), self.otlp_sink(self.protocol))
        for protocol in PROTOCOLS * 3:
            for name, signal in SIGNALS.items():
                request = fill(signal.request(), chance)
                self.export(protocol, request, name)
                sent[name] += items(request)
        self.wait_for_delivery(sum(map(len, sent.values())))
        for name, expected in sent.items():
            received = [item for request in self.receiver.requests[name] for item in items(request)]
            for one, other in zip(received, expected, strict=True):
                self.assertEqual(one, other)
        self.assertEqual(self.conditions(), [])

    def test_a_rejected_record_is_a_dead_letter_and_an_outage_is_retried(self):
        outages = [Refusal(503, StatusCode.UNAVAILABLE), Refusal(429, StatusCode.RESOURCE_EXHAUSTED), Refusal(500, StatusCode.INTERNAL)]

        def judge(_signal, request, _headers):
            if bodies([request]) and outages:
                raise outages.pop()
            if "3" in bodies([request]):
                raise Refusal(400, StatusCode.INVALID_ARGUMENT, "no 3 für dich")

        self.relay(judge)
        self.export("grpc", log_request(*"012345"))
        self.wait_until_handled(6)
        self.assertEqual(bodies(self.receiver.requests["logs"]), list("01245"))
        [letter] = self.dead_letters()
        self.assertRegex(letter, "no 3 f")

    def test_a_partial_success_is_reported_and_not_repeated(self):
        self.relay(lambda _signal, request, _headers: {"rejected_log_records": 1, "error_message": "too old"} if bodies([request]) else None)
        self.export("grpc", log_request("a", "b"))
        self.wait_until_handled(2)
        self.assertEqual((bodies(self.receiver.requests["logs"]), self.conditions()), (["a", "b"], ["otlp.partial_success"]))
        self.export("grpc", log_request("c"))
        self.wait_until_handled(3)
        [letter] = self.dead_letters()
        self.assertIn("too old", letter)

    def test_a_signal_that_the_server_lacks_waits_without_holding_back_the_others(self):
        missing, refused = {"spans"}, threading.Event()

        def judge(signal, _request, _headers):
            if signal in missing:
                refused.set()
                raise Refusal(404, StatusCode.UNIMPLEMENTED)

        self.relay(judge)
        self.export("grpc", SIGNALS["spans"].request(resource_spans=[{"scope_spans": [{"spans": [{"name": "pay"}]}]}]), "spans")
        wait_for(refused.is_set, "the refusal")
        self.export("grpc", log_request("a"))
        self.wait_for_delivery(1)
        self.assertNotIn("backing off on all partitions", self.daemon.log())
        self.assertIn("drop it with a filter", self.daemon.command("why", "otel"))
        missing.clear()
        self.wait_for_delivery(2)
        self.assertEqual(len(self.receiver.requests["spans"]), 1)

    def test_a_token_for_one_signal_is_enough(self):
        def judge(signal, _request, _headers):
            if signal != "metrics":
                raise Refusal(401, StatusCode.UNAUTHENTICATED) if signal == "logs" else Refusal(403, StatusCode.PERMISSION_DENIED)

        self.relay(judge)
        metric = {"name": "load", "gauge": {"data_points": [{"as_int": 1}]}}
        self.export("grpc", SIGNALS["metrics"].request(resource_metrics=[{"scope_metrics": [{"metrics": [metric]}]}]), "metrics")
        self.wait_for_delivery(1)
        self.assertEqual(self.conditions(), [])

    def test_doctor_finds_a_wrong_token_and_accepts_a_server_for_traces_alone(self):
        def judge(signal, _request, headers):
            if signal != "spans":
                raise Refusal(404, StatusCode.UNIMPLEMENTED)
            if headers.get("authorization") != "Bearer right":
                raise Refusal(401, StatusCode.UNAUTHENTICATED, "unknown token")

        sink = self.otlp_sink(self.protocol, token="wrong", connect={"max_attempts": 1})
        self.receiver.judge = judge
        self.daemon.deploy("otel", "edition = 4\n" + self.source() + sink)
        self.assertRegex(self.daemon.cli("doctor", code=1), f"{SINK} +FAILED.*unknown token")
        self.daemon.deploy("otel", "edition = 4\n" + self.source() + sink.replace("wrong", "right"))
        self.assertRegex(self.daemon.output("doctor"), f"{SINK} +ok")


class HttpProtobuf(ForEachProtocol, OtlpCase):
    protocol = "http/protobuf"

    def test_lines_of_a_file_become_log_records(self):
        line = {"time": "2026-03-01T12:00:00.5Z", "level": "Warning", "message": "slow", "trace_id": "ab" * 16, "span_id": "7", "flags": [1, 2.0],
                "resource": "cart", "big": 2**70}
        (self.daemon.root / "app.log").write_bytes(json.dumps(line).encode() + b'\nplain text\n{"cut\n')
        sink = self.otlp_sink(self.protocol, compression="none").replace('"\nprotocol', '/v1/logs"\nprotocol')
        self.assertIn("/v1/logs", sink)
        self.start(job_section("source", "file_source", paths=[str(self.daemon.root / "app.log")]), sink)
        self.wait_for_delivery(3)
        requests = self.receiver.requests["logs"]
        first = log_records(requests)[0]
        self.assertEqual(bodies(requests), ["slow", "plain text", '{"cut'])
        self.assertEqual((first.time_unix_nano, first.severity_text, first.severity_number, first.trace_id, first.span_id),
                         (1_772_366_400_500_000_000, "Warning", 13, b"\xab" * 16, b""))
        self.assertEqual(plain(first.attributes) | {"message": "slow"}, line | {"big": str(2**70), "file": str(self.daemon.root / "app.log")})
        self.assertEqual(plain(requests[-1].resource_logs[0].resource.attributes), {"service.name": "otel"})
        self.assertEqual(self.conditions(), [])


class HttpJson(ForEachProtocol, OtlpCase):
    protocol = "http/json"


class Grpc(ForEachProtocol, OtlpCase):
    protocol = "grpc"

    def test_unknown_fields_and_deep_values_pass_over_tls(self):
        tls, later = Certificates(self.daemon.root), b"\xfa\x07\x02hi"
        self.start(self.source(), self.otlp_sink("grpc", server_tls=tls, tls={"ca_file": tls.ca}))
        request = log_request("a", "b")
        resource = request.resource_logs[0]
        record = resource.scope_logs[0].log_records[0]
        value = record.attributes.add(key="deep").value
        for message in request, resource, resource.resource, resource.scope_logs[0], resource.scope_logs[0].scope, record, record.body:
            message.MergeFromString(later)
        for _ in range(40):
            value = value.array_value.values.add()
        for count in 1, 2:
            self.export("grpc", request)
            self.wait_for_delivery(2 * count)
        self.assertEqual([found for found in self.receiver.requests["logs"] if found.resource_logs], [request] * 2)

    # github.com/curl/curl/issues/10634
    def test_repeated_calls_without_tls_need_no_retry(self):
        self.start(self.source(), self.otlp_sink("grpc"))
        for count in range(1, 6):
            self.export("grpc", log_request("a"))
            self.wait_for_delivery(count)
        self.assertEqual(len(log_records(self.receiver.requests["logs"])), 5)
        self.assertNotIn("backing off", self.daemon.log())

    def test_transforms_and_a_table_see_the_events_of_a_relay(self):
        steps = [{"type": "filter", "keep": {"field": "message", "equals": "keep"}}, {"type": "delete_fields", "fields": ["attributes.card"]},
                 {"type": "add_fields", "fields": {"region": "eu"}}]
        self.start(self.source(transforms=steps), self.otlp_sink("grpc", "sinks.relay"), self.tables("sinks.tables"))
        request = log_request("drop", "keep")
        log_records([request])[1].attributes.add(key="card", value={"string_value": "4111"})
        log_records([request])[1].attributes.add(key="ratio", value={"double_value": 1.0})
        self.export("grpc", request)
        for sink in "otel_relay", "otel_tables":
            self.wait_for_delivery(1, sink)
        [record] = log_records(self.receiver.requests["logs"])
        self.assertEqual((plain(record.body), repr(plain(record.attributes))), ("keep", "{'ratio': 1.0, 'region': 'eu'}"))
        self.assertEqual(self.sql("SELECT message, region FROM logs"), [("keep", "eu")])

    def test_a_sources_dead_letter_may_follow_a_newer_record_with_its_key(self):
        sink, key = self.otlp_sink("grpc"), {"type": "set_key", "field": "otlp_signal"}
        self.start(self.source(transforms=[{"type": "cast", "fields": {"message": "integer"}}, key]), sink)
        for body in "old", "2":
            self.export("grpc", log_request(body))
        self.wait_for_delivery(1)
        self.daemon.deploy("otel", "edition = 4\n" + self.source(transforms=[key]) + sink)
        self.daemon.command("reload")
        self.daemon.command("dlq", "retry", SOURCE)
        wait_for(lambda: bodies(self.receiver.requests["logs"]) == [2, "old"], "the retried record")

    def test_a_full_backlog_makes_senders_retry_and_loses_nothing_acknowledged(self):
        chance, acknowledged, is_up = random.Random(choose_seed()), [], threading.Event()

        def judge(*_):
            if not is_up.is_set():
                raise Refusal(503, StatusCode.UNAVAILABLE)

        def send():
            body = chance.randbytes(100_000).hex()
            status = self.call(log_request(body).SerializeToString())
            if status == StatusCode.OK:
                acknowledged.append(body)
            return status

        sink = self.otlp_sink("grpc", restart={"max_delay": "1s"})
        self.receiver.judge = judge
        self.start('topic = { segment_bytes = "1MiB", retention.hard_bytes = "2MiB" }\n', self.source(), sink)
        wait_for(lambda: send() == StatusCode.UNAVAILABLE or len(acknowledged) > 100, "back pressure")
        self.assertEqual(self.post(log_request("refused").SerializeToString())[0], 503)
        wait_for(lambda: "pipeline.sink_behind" in self.conditions(SOURCE), "the reason")
        is_up.set()
        wait_for(lambda: send() == StatusCode.OK, "the source to resume", interval=0.2)
        wait_for(lambda: set(bodies(self.receiver.requests["logs"])) >= set(acknowledged), "every acknowledged record", interval=0.2)

    # github.com/open-telemetry/opentelemetry-collector/issues/6046
    def test_a_request_above_the_servers_limit_is_split(self):
        self.start(self.source(), self.otlp_sink("grpc"))
        texts = [f"{n} {'x' * 50_000}" for n in range(200)]
        self.export("grpc", log_request(*texts, "y" * 5_000_000, "last"))
        self.wait_until_handled(202)
        self.assertTrue(bodies(self.receiver.requests["logs"]) == [*texts, "last"])
        self.assertEqual(len(self.daemon.command("dlq", "list", SINK).splitlines()[1:]), 1)

    def test_an_exhausted_quota_with_a_retry_delay_rejects_no_record(self):
        delay = any_pb2.Any()
        delay.Pack(error_details_pb2.RetryInfo(retry_delay={"nanos": 300_000_000}))
        details = status_pb2.Status(code=8, message="refused", details=[delay]).SerializeToString()
        refusals = [Refusal(429, StatusCode.RESOURCE_EXHAUSTED, trailers=[("grpc-status-details-bin", details)])]

        def judge(_signal, request, _headers):
            if bodies([request]) and refusals:
                raise refusals.pop()

        self.relay(judge)
        self.export("grpc", log_request("x" * 50_000))
        self.wait_until_handled(1)
        self.assertEqual((bodies(self.receiver.requests["logs"]), refusals), (["x" * 50_000], []))

    def test_kills_of_the_daemon_and_the_server_lose_nothing_acknowledged(self):
        chance, end, acknowledged, done = random.Random(choose_seed()), Otlp(self.daemon, self.addCleanup), set(), threading.Event()
        self.start(self.source(), job_section("sink", "otlp_sink", **end.addresses(), restart={"max_delay": "1s"}))

        def send(name, is_acknowledged):
            number = 0
            while not done.wait(0.01):
                request, number = log_request("a", "b"), number + 1
                for part, record in enumerate(log_records([request])):
                    record.attributes.add(key="id", value={"string_value": f"{name} {number} {part}"})
                try:
                    if is_acknowledged(request.SerializeToString()):
                        acknowledged.update([f"{name} {number} 0", f"{name} {number} 1"])
                except (OSError, HTTPException):
                    continue

        senders = [threading.Thread(target=send, args=("grpc", lambda body: self.call(body) == StatusCode.OK)),
                   threading.Thread(target=send, args=("http", lambda body: self.post(body)[0] == 200))]
        self.addCleanup(done.set)
        for sender in senders:
            sender.start()
        for victim in chance.sample(["daemon", "server"], counts=[4, 2], k=6):
            goal = len(end.rows()) + chance.randrange(20, 300)
            wait_for(lambda goal=goal: len(end.rows()) >= goal, "progress")
            if victim == "server":
                end.server.stop()
                end.server.start()
            else:
                self.daemon.kill()
                self.daemon.start()
        done.set()
        for sender in senders:
            sender.join()
        self.assertEqual({key.split()[0] for key in acknowledged}, {"grpc", "http"})
        wait_for(lambda: acknowledged <= {row["id"] for row in end.rows()}, "every acknowledged record", interval=0.2)


if __name__ == "__main__":
    main()
