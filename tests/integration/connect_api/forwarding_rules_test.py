# SPDX-License-Identifier: Apache-2.0
"""What must not reach a Connect worker, and what a hung one must not block. The worker is a stub that accepts everything."""
import http.server
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.support.access import ADMIN, add_http, edit_config, make_keys
from tests.support.command_line import BUILD, main
from tests.support.connect_api import CONNECT_API, call, file_sink, file_source, request
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

ONLY_IN_JAVA = {"key.converter": "org.apache.kafka.connect.converters.LongConverter"}
JAVA_CLASS = {"connector.class": "com.example.Java"}


class Worker(http.server.BaseHTTPRequestHandler):
    def respond(self, status, body):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        self.respond(200, b'["remote"]')

    def do_POST(self):
        self.server.posted.append(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.responds.wait()
        self.respond(201, b"{}")


class ForwardingRules(unittest.TestCase):
    def setUp(self):
        self.worker = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Worker))
        self.worker.posted, self.worker.responds = [], threading.Event()
        self.worker.responds.set()
        threading.Thread(target=self.worker.serve_forever, daemon=True).start()
        self.addCleanup(self.worker.shutdown)
        api = f'{CONNECT_API}anonymous_role = "admin"\nworker = "http://127.0.0.1:{self.worker.server_port}"\n'
        self.daemon = self.enterContext(Daemon(BUILD, settings=f'{api}[definitions]\nallowed_paths = ["files"]'))
        self.files = self.daemon.root / "files"
        self.files.mkdir()
        add_http(self.daemon, make_keys(self.daemon))
        self.daemon.api_socket = self.daemon.data / "sluice.sock"
        self.daemon.start()
        self.source = file_source(self.files / "in", "lines")

    def post(self, config, key=ADMIN, **fields):
        headers = {"Authorization": f"Bearer {key}"} if key else {}
        return request(self.daemon.port("connect"), "POST /connectors", {"name": "job", "config": config, **fields}, headers)

    def refused(self, config, problem, key=ADMIN):
        status, body = self.post(config, key)
        self.assertEqual((status, self.worker.posted), (400, []), config)
        self.assertIn(problem, body["message"])

    def test_forwarding_needs_an_admin_key(self):
        self.refused(JAVA_CLASS, "admin key", key=None)
        for route in "DELETE /connectors/remote", "POST /connectors/remote/restart":
            self.assertEqual(request(self.daemon.port("connect"), route)[0], 401)
        self.assertEqual(self.post(JAVA_CLASS)[0], 201)

    def test_the_allow_list_wins_over_other_refusals(self):
        for make in file_source, file_sink:
            self.refused(make(self.daemon.root / "outside", "lines") | ONLY_IN_JAVA, "allowed_paths")
        for config in JAVA_CLASS, {"connector.class": "PostgresConnector"} | ONLY_IN_JAVA:
            self.refused(config | {"database.password": "${env:NOT_ALLOWED}"}, "allowed_env")
        self.refused(JAVA_CLASS | {"password": f"${{file:{self.files}/../outside:key}}"}, "must not contain")
        for config in (self.source | ONLY_IN_JAVA, JAVA_CLASS | {"password": f"${{file:{self.files}/only-on-the-worker:key}}", "token": "${vault:a:b}"},
                       {"connector.class": "io.confluent.connect.jdbc.JdbcSinkConnector", "topics": "t", "connection.url": "jdbc:sqlite:db"}):
            self.assertEqual(self.post(config), (201, {}))

    def test_a_broken_plugin_is_no_reason_to_forward(self):
        self.daemon.stop()
        (broken := self.daemon.root / "broken").mkdir()
        for plugin in (BUILD / "plugins").glob("*file_source*.so"):
            (broken / plugin.name).write_text("not a library")
        edit_config(self.daemon, str(BUILD / "plugins"), str(broken))
        self.daemon.start()
        self.refused(self.source, "file_source")

    def test_stored_offsets_are_not_left_behind(self):
        (self.files / "in").write_text("a\n")
        call(self.daemon, "PUT /connectors/in/config", self.source)
        call(self.daemon, "PUT /connectors/job/config", sink := file_sink(self.files / "out", "lines"))
        wait_for(lambda: call(self.daemon, "GET /connectors/job/offsets")["offsets"], "an offset")
        call(self.daemon, "DELETE /connectors/job")
        self.refused(sink | ONLY_IN_JAVA, "sluice connector purge job")
        self.assertEqual(self.post(sink | ONLY_IN_JAVA, initial_state="STOPPED"), (201, {}))
        wait_for(lambda: self.daemon.run("connector", "purge", "job", "--yes")[0] == 0, "the purge")
        self.assertEqual(self.post(sink | ONLY_IN_JAVA), (201, {}))

    def test_a_hung_worker_leaves_threads_for_sluice(self):
        call(self.daemon, "PUT /connectors/in/config", self.source)
        pool = self.enterContext(ThreadPoolExecutor(12))
        self.addCleanup(self.worker.responds.set)
        self.worker.responds.clear()
        hung = [pool.submit(self.post, JAVA_CLASS, name=f"job{index}") for index in range(5)]
        wait_for(lambda: len(self.worker.posted) == 5, "five calls")
        self.assertEqual(set(pool.map(lambda index: self.post(JAVA_CLASS, name=f"more{index}")[0], range(7))), {503})
        self.assertEqual(self.post(self.source, name="job0")[0], 409)
        for path in "/health", "/connectors/in/status":
            call(self.daemon, f"GET {path}")
        self.worker.responds.set()
        self.assertEqual({future.result()[0] for future in hung}, {201})
        self.assertEqual(call(self.daemon, "GET /connectors"), ["in", "remote"])


if __name__ == "__main__":
    main()
