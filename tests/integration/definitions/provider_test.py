# SPDX-License-Identifier: Apache-2.0
"""Connectors from the HTTP provider."""
import json
from unittest import mock

from tests.integration.definitions.definitions_fixture import StandaloneTest, definition, put
from tests.support.cluster import eventually
from tests.support.command_line import main
from tests.support.connector_files import connector


class Provider(StandaloneTest):
    provider = ('[definitions.provider]\nurl = "http://{host}/"\ntoken = "provider-token"\ninterval = "100ms"\n'
                'list_pointer = "/data"\nitem_pointer = "/config"\n')

    def serve(self, *documents):
        self.server.response = (200, json.dumps({"data": [{"config": document} for document in documents]}).encode("utf-8-sig"))

    def versions(self):
        return {row["key"]: row["version"] for row in self.node.get("definitions")["definitions"] if row["managed_by"] == "provider"}

    def await_error(self, text):
        eventually(lambda: text in "".join(self.node.get("definitions")["provider"]["errors"]), text)

    def test_the_store_follows_the_provider_and_outlasts_its_failures(self):
        put(self.node, definition("mine"))
        self.serve(definition("a"), connector("b", "null_sink", "s/b"), definition("mine", topic="other"), definition("filed"))
        self.await_error("managed by the API")
        self.await_error("filed.toml")
        with self.refuses(409, "managed by the provider"):
            put(self.node, definition("a"))
        self.serve(definition("a"), "key = ")
        self.await_error("not valid TOML")
        self.serve(definition("a", topic="x"), definition("a", topic="y"), definition("b", topic="${env:TEST_CLOSED}"))
        self.await_error("several items")
        self.await_error("allowed_env")
        for status, body, error in [(200, b"<html>", "not JSON"), (200, b'{"data": null}', "no array"), (500, b'{"data": []}', "500")]:
            self.server.response = (status, body)
            self.await_error(error)
        cut = b"HTTP/1.1 200 OK\r\nContent-Ty"
        with mock.patch.object(self.server.RequestHandlerClass, "respond", lambda handler, *_: handler.wfile.write(cut)):
            self.await_error("the request failed")
        self.node.stop()
        self.start()
        self.await_running("b")
        self.assertEqual(self.versions(), {"a": 1, "b": 1})

        self.serve(definition("a", topic="new"))
        eventually(lambda: self.versions() == {"a": 2}, "the update and the deletion")
        self.assertEqual(self.node.get("definitions/mine")["version"], 1)
        self.node.stop()
        self.config.write_text(self.config.read_text().split("[definitions.provider]")[0])
        self.start()
        put(self.node, definition("a", topic="new"))
        self.assertEqual(self.node.get("definitions/a")["managed_by"], "api")


if __name__ == "__main__":
    main()
