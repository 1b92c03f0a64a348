# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-defs, no-check-untyped-defs
"""Daemons with TLS, an admin key, a read-only key and a metrics listener."""
import collections
import contextlib
import http.client
import json
import secrets
import ssl
import subprocess

from tests.support.certificates import write_certificate
from tests.support.cluster import eventually

ADMIN, VIEWER, WRITER, OWNER_OF_S, WRITER_OF_OTHER, WRONG = (secrets.token_hex(32) for _ in range(6))
TLS = 'tls = { cert_file = "tls.crt", key_file = "tls.key" }\n'
METRICS = 'metrics_address = "127.0.0.1:0"\n'
Reply = collections.namedtuple("Reply", "status headers body")


def edit_config(node, old, new):
    file = node.root / "sluice.toml"
    assert old in file.read_text()
    file.write_text(file.read_text().replace(old, new))


def add_http(node, lines):
    edit_config(node, "[http]\n", "[http]\n" + lines)


def make_certificate(node, name="tls", hosts="IP:127.0.0.1,IP:192.0.2.1,DNS:*.sluice.test"):
    write_certificate(node.root / f"{name}.crt", node.root / f"{name}.key", name, hosts=hosts)


def make_keys(node):
    """Returns the `api_keys` setting. One key is in a file, the other in the daemon's environment."""
    (node.root / "admin.key").write_text(ADMIN + "\n")
    node.prefix = ["env", f"VIEWER_KEY={VIEWER}"]
    return (f'api_keys = [{{ name = "ops", role = "admin", key = "${{file:{node.root}/admin.key}}" }},\n'
            '{ name = "viewer", role = "read_only", key = "${env:VIEWER_KEY}" }]\n')


def add_limited_keys(node):
    """Adds a read-write key and two keys that are limited to streams to the node's `api_keys`."""
    edit_config(node, "api_keys = [", f'api_keys = [{{ name = "writer", role = "read_write", key = "{WRITER}" }},\n'
                f'{{ name = "owner", role = "admin", streams = ["s"], key = "{OWNER_OF_S}" }},\n'
                f'{{ name = "other", role = "read_write", streams = ["other", "s2"], key = "{WRITER_OF_OTHER}" }},\n')
    node.config.chmod(0o600)


def secure(node):
    make_certificate(node)
    add_http(node, TLS + METRICS + make_keys(node))


def start(node):
    node.start()
    eventually(lambda: not node.running() or node.request("GET", "/ready"), "the daemon")
    assert node.running(), node.log()


def https(node, ca_file="tls.crt"):
    context = ssl.create_default_context(cafile=node.root / ca_file)
    return contextlib.closing(http.client.HTTPSConnection("127.0.0.1", node.port(), context=context, timeout=60))


def plain(node, listener="http"):
    return contextlib.closing(http.client.HTTPConnection("127.0.0.1", node.port(listener), timeout=60))


def send(connection, route, key=None, body=None, **headers):
    """`route` is "METHOD /path". A JSON response body is parsed."""
    authorization = {"Authorization": f"Bearer {key}"} if key else {}
    connection.request(*route.split(), body, {"Content-Type": "application/json", "X-Sluice-Request": "test", **authorization, **headers})
    response = connection.getresponse()
    text = response.read().decode()
    is_json = text and response.headers["Content-Type"].endswith(("/json", "+json"))
    return Reply(response.status, response.headers, json.loads(text) if is_json else text)


def operations(document):
    return {f"{method.upper()} {path}": operation for path, item in document.get("paths", {}).items() for method, operation in item.items()}


def set_up_private_network():
    assert "state DOWN" in subprocess.check_output(["ip", "link", "show", "lo"], text=True), "run this test with: unshare --map-root-user --net"
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
