# SPDX-License-Identifier: Apache-2.0
"""Every route of a cluster member, with each kind of key and against the OpenAPI files."""
import collections
import json
import re

from tests.support.access import (ADMIN, OWNER_OF_S, VIEWER, WRITER, WRITER_OF_OTHER, WRONG, add_limited_keys, https, operations, plain, secure,
                                  send)
from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import SOURCE, main
from tests.support.connector_files import connector

PUBLIC = {"GET /", "GET /console/{file}", "GET /console/{folder}/{file}", "GET /health", "GET /api/v1/whoami", "GET /api/v1/openapi.json"}
MONITORING = {"GET /health", "GET /ready", "GET /ready/{key}", "GET /metrics"}
RUN_ACTION = "POST /api/v1/connectors/{key}/actions/{name}"  # its handler checks the role that the action needs
APPEND = "POST /api/v1/topics/{stream}/{topic}/records"
ROLES = ["anonymous", "read_only", "read_write", "admin"]
# The only routes without a stream in their path that a limited key may call. limits_test.py checks what they return.
WITHOUT_STREAM = PUBLIC | {"GET /api/v1/version", "GET /api/v1/topics", "POST /api/v1/topics"}
PARAMETERS = collections.defaultdict(lambda: "1", key="drain", stream="s", topic="unused")


class Routes(ClusterTest):
    def test_every_route(self):
        self.cluster.configure()
        # The connector runs on n2, so n1 forwards its routes.
        self.cluster.deploy("drain", connector("drain", "null_sink", "s/t", top='node = "n2"'))
        for node in self.nodes:
            node.cli("cluster", "init")
            secure(node)
            add_limited_keys(node)
        self.cluster.start()
        node = self.nodes[0]
        eventually(lambda: node.get("connectors/drain")["state"] == "running", "the sink")
        node.create_topic("s/unused")
        routes = operations(node.get("openapi.json"))  # lists the router's routes, documented or not
        described = [route for file in SOURCE.glob("runtime/api/http/openapi/*.json") for route in operations(json.loads(file.read_text()))]
        self.assertCountEqual(routes, described, "the router (first) and runtime/api/http/openapi/*.json (second) must have the same routes")
        self.check_reference(routes)

        with https(node) as api, plain(node, "metrics") as metrics:
            for route, operation in routes.items():
                with self.subTest(route):
                    role = "anonymous" if route in PUBLIC else "read_only" if route.startswith("GET") or route == RUN_ACTION else "admin"
                    role = "read_write" if route == APPEND else role
                    self.assertEqual(operation["x-required-role"], role)
                    self.check_keys(api, route, role)
                    for key in (None, ADMIN):
                        self.assertEqual(send(metrics, route.format_map(PARAMETERS), key).status, 200 if route in MONITORING else 404)
            self.assertEqual(send(api, "GET /api/v1/topics", WRONG).status, 401)
            for route in set(routes) - set(PUBLIC):  # a key that is repeated quickly is throttled
                reply = send(api, route.format_map(PARAMETERS), WRONG)
                self.assertIn((reply.status, reply.body["code"]), [(401, "http.unauthorized"), (429, "http.login_throttled")], route)
            self.assertEqual(node.get("connectors/drain")["state"], "running")
            self.assertEqual(send(api, "POST /api/v1/connectors/drain/pause", ADMIN).body["node"], "n2")
        self.assertRegex(node.log(), r"admin: POST /api/v1/connectors/drain/pause by 127\.0\.0\.1:\d+ with key 'ops': 200")
        self.assertRegex(node.log(), r"admin: DELETE /api/v1/topics/s/unused by \S+ with key 'viewer': 403")
        audited = set(re.findall(r"admin: (\S+ \S+) by \S+ with key 'ops'", node.log()))
        self.assertEqual([route for route in routes if not route.startswith("GET") and route.format_map(PARAMETERS) not in audited], [APPEND])
        self.assertIn("invalid API key from 127.0.0.1", node.log())
        self.assertNotRegex(node.log(), f"{ADMIN}|{VIEWER}|{WRONG}")

    def check_reference(self, routes):
        page = (SOURCE / "docs/reference/http.md").read_text()
        self.assertEqual([route for route in routes if f"`{route}`" not in page.partition("<!-- begin routes -->")[2]], [], "run scripts/update-docs")
        documented = {route: int(number) << {"K": 10, "M": 20}[unit] for number, unit, cell in re.findall(r"\n\| (\d+) ([KM])iB \| (.*)", page)
                      for route in re.findall("`(.+?)`", cell)}
        limits = {route: limit for route, operation in routes.items() if (limit := operation.get("x-body-bytes-max", 64 << 10)) != 64 << 10}
        self.assertEqual(limits, documented, "the router (first) and 'Body limits' in http.md (second) differ")

    def check_keys(self, api, route, role):
        request = route.format_map(PARAMETERS)
        reads = request.startswith("GET")
        # None: the request reaches its handler.
        statuses = {key: None if ROLES.index(own) >= ROLES.index(role) else 403 if key else 401
                    for key, own in zip((None, VIEWER, WRITER, ADMIN), ROLES)}
        statuses[OWNER_OF_S] = None if route in WITHOUT_STREAM or "{stream}" in route else 403
        statuses[WRITER_OF_OTHER] = statuses[WRITER] if route in WITHOUT_STREAM else 403
        for key, status in statuses.items():
            if status is not None:
                reply = send(api, request, key)
                self.assertEqual((reply.status, reply.body["code"]), (status, "http.unauthorized" if status == 401 else "http.forbidden"))
                self.assertEqual(reply.headers["WWW-Authenticate"], 'Bearer realm="sluice"' if status == 401 else None)
            elif reads or "/actions/" in request:
                reply = send(api, request, key)
                self.assertIn(reply.status, (200, 400, 404, 409), reply.body)
            else:
                reply = send(api, request, key, '{"misspelled": 1}')  # only the handler can reject this, and nothing changes
                self.assertIn("misspelled", reply.body["detail"])
            if reads:
                self.assertEqual(send(api, request.replace("GET", "HEAD"), key).status, reply.status)


if __name__ == "__main__":
    main()
