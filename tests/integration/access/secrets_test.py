# SPDX-License-Identifier: Apache-2.0
"""Plants a marker in every secret setting of every plugin, lets the connectors fail, and searches all that the daemon shows or stores.

Run it in a private network: unshare --map-root-user --net. SLUICE_TEST_SEED selects the markers, and which of them are literals or references.
"""
import base64
import concurrent.futures
import json
import random
import re
import unittest
import urllib.parse

from tests.integration.access.echo_server import EchoServer
from tests.support.access import operations, set_up_private_network
from tests.support.certificates import make_certificate
from tests.support.command_line import BUILD, main
from tests.support.connector_files import toml
from tests.support.daemon import ApiError, Daemon
from tests.support.quiet_server import QuietHandler, QuietServer
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for

SEED = choose_seed()
CLOSED_PORT = 1
# Templates: ROOT is the daemon's directory, PORT is the server's, LISTEN is a free port, SECRET is the marker,
# and ENCODED is the marker with percent escapes.
HTTP = "http://127.0.0.1:PORT"
PROXY = "http://user:ENCODED@127.0.0.1:PORT"
AWS = {"aws.access_key_id": "AKIATEST", "aws.secret_access_key": "unmarked-key", "aws.region": "us-east-1", "aws.sts_url": HTTP}
AWS_LOGIN = {**AWS, "sasl.mechanism": "AWS_MSK_IAM"}
OAUTH = {"oauth2.token_url": HTTP, "oauth2.client_id": "id", "oauth2.client_secret": "unmarked-secret", "sasl.mechanism": "OAUTHBEARER"}
# Values for required settings, by name. A plugin that needs others fails the test until they are added.
REQUIRED = {"url": HTTP, "address": "127.0.0.1:PORT", "brokers": ["127.0.0.1:PORT"], "host": "127.0.0.1", "port": "LISTEN", "bucket": "bucket",
            "connection": "host=127.0.0.1 port=PORT user=u dbname=d", "topics": ["t"], "cursor_columns": ["id"],
            "command": ["/bin/sh", "-c", 'cat "$3" >&2; exit 1', "tap"]}
MONGODB = {"url": "mongodb://127.0.0.1:PORT/?serverSelectionTimeoutMS=500"}
BY_PLUGIN = {"mongodb_sink": MONGODB, "mongodb_source": MONGODB, "mysql_sink": {"port": "PORT"},
             "postgres_source": {"table": "t", "cursor_columns": ["id"]}, "mysql_source": {"port": "PORT", "table": "t", "cursor_columns": ["id"]},
             "postgres_cdc_source": {"tables": ["public.t"]}, "influxdb_sink": {"bucket": "b", "org": "o"},
             "amqp_sink": {"routing_key": "q"}, "nats_source": {"stream": "s"}, "beats_source": {"port": "LISTEN"},
             "forward_source": {"port": "LISTEN"}, "otlp_source": {"grpc_port": "LISTEN", "http_port": "LISTEN"},
             "s3_sink": {"url": HTTP, "bucket": "bucket", **AWS}, "s3_source": {"url": HTTP, **AWS},
             "mysql_cdc_source": {"port": "PORT"}, "kafka_sink": {"timeout": "1s"}, "kafka_source": {"timeout": "1s", "topics": ["t"]}}
# What makes a plugin use a secret setting. Settings that the plugin lacks are left out.
USES = {"password": {"username": "user", "password": "SECRET", "sasl.mechanism": "PLAIN"},
        "proxy": {"proxy": PROXY},
        "config": {"config": '{"api_token": "SECRET"}'},
        "connection": {"connection": "host=127.0.0.1 port=PORT user=u password=SECRET"},
        "url": {"url": "mongodb://user:ENCODED@127.0.0.1:PORT/?serverSelectionTimeoutMS=500"},
        "oauth2.client_secret": {**OAUTH, "oauth2.client_secret": "SECRET"},
        "sasl.token_proxy": {"sasl.token_proxy": PROXY, **OAUTH},
        "tls.key_password": {"tls.cert_file": "ROOT/client.pem", "tls.key_file": "ROOT/client.key"},
        "aws.secret_access_key": {**AWS_LOGIN, "aws.secret_access_key": "SECRET"},
        "aws.session_token": AWS_LOGIN,
        "aws.external_id": {**AWS_LOGIN, "aws.role_arn": "arn:aws:iam::123456789012:role/r"},
        "signature.secret": {"signature.header": "X-Signature"}}
# Secrets in settings that are not declared as secret, and mistakes that make a library quote its input.
URLS = [PROXY, HTTP + "/in?api_key=ENCODED", HTTP + "/hooks/ENCODED"]
MISTAKES = [("mongodb_sink", {"url": "mongodb+srv://user:ENCODED@127.0.0.1:PORT"}),
            ("postgres_sink", {"connection": "postgres://127.0.0.1:PORT/d?user=u&password=ENCODED"}),
            ("postgres_sink", {"connection": "postgres://u:ENCODED%zz@127.0.0.1:PORT/d"}),
            ("postgres_sink", {"connection": "jdbc:postgresql://127.0.0.1:PORT/d?password=ENCODED"}),
            ("kafka_sink", {"secret_properties": {"socket.timeout.ms": "SECRET"}}),
            ("kafka_sink", {"properties": {"password": "SECRET"}}),
            ("nats_sink", {"credentials": "-----BEGIN NATS USER JWT-----\nSECRET\n------END NATS USER JWT------\n"}),
            ("http_sink", {"url": "htp://user:ENCODED@127.0.0.1:PORT"}),
            ("http_sink", {"headers": {"Authorization": "Bearer SECRET"}})]


def leaves(schema, prefix=""):
    for name, member in schema.get("properties", {}).items():
        if "properties" in member:
            yield from leaves(member, f"{prefix}{name}.")
        else:
            yield prefix + name, member


def secret_settings(settings):
    for name, schema in settings.items():
        inner = schema.get("additionalProperties") or schema.get("items")
        if schema.get("writeOnly"):
            yield name, "SECRET"
        elif isinstance(inner, dict) and inner.get("writeOnly"):
            yield name, ["SECRET"] if "items" in schema else {"ssl.keystore.password" if "properties" in name else "X-Planted": "SECRET"}


def case_for(name, value, declared):
    """The settings that plant a marker in `name`. An alias replaces the setting that it stands for."""
    current = declared[name].get("x-sluice-alias-of", name)
    case = {path: item for path, item in ({current: value} | USES.get(current, {})).items() if path in declared}
    return case | {current: None} | {name: case[current]}


def nested(settings):
    out = {}
    for path, value in settings.items():
        *tables, name = path.split(".")
        into = out
        for table in tables:
            into = into.setdefault(table, {})
        into[name] = value
    return out


class Planter:
    """Writes connector files, each with a marker of its own."""

    def __init__(self, node):
        self.node, self.random = node, random.Random(SEED)
        self.keys, self.fragments, self.environment = {}, {}, {}

    def plant(self, plugin, connector, settings, port):
        key = f"{plugin}_{len(self.keys)}"
        halves = [f"{self.random.getrandbits(64):016x}" for _ in range(2)]
        secret = ('/+&"é%41' if settings.get("password") == "SECRET" else "/+").join(halves)
        for half in halves:
            self.fragments[half[:8]] = self.fragments[half[8:]] = key
            self.fragments.update({base64.b64encode(half[shift:shift + 6].encode()).decode(): key for shift in range(3)})

        def filled(value):
            if isinstance(value, (dict, list)):
                return {name: filled(item) for name, item in value.items()} if isinstance(value, dict) else [filled(item) for item in value]
            if value is None:
                return None
            if value in ("PORT", "LISTEN"):
                return port if value == "PORT" else 10_000 + len(self.keys)
            text = value.replace("PORT", str(port)).replace("ROOT", str(self.node.root))
            text = text.replace("ENCODED", urllib.parse.quote(secret, safe="")).replace("SECRET", secret)
            return self.literal_or_reference(key, text, "/hooks/" in text) if "SECRET" in value or "ENCODED" in value else text

        self.keys[key] = settings
        self.node.deploy(key, f'key = "{key}"\ntype = "{connector["type"]}"\nplugin = "{plugin}"\nconnector = "{connector["id"]}"\n'
                              f'plugin_config = {toml(nested(filled(settings)))}\n[[streams]]\nstream = "s"\ntopic = "t"\n')
        return key

    def literal_or_reference(self, key, text, needs_reference):
        kind = (len(self.keys) + SEED) % (2 if needs_reference else 3)
        if kind == 0:
            self.environment[f"PLANTED_{key.upper()}"] = text
            return f"${{env:PLANTED_{key.upper()}}}"
        if kind == 1:
            self.node.write(f"{key}.secret", text)
            return f"${{file:{self.node.root}/{key}.secret}}"
        return text

    def fragments_in(self, text):
        words = set(re.findall("[0-9A-Za-z]{8,}", text))
        return {word[at:at + 8] for word in words for at in range(len(word) - 7)} & self.fragments.keys()

    def leaks(self, outputs):
        return sorted(f"{self.fragments[found]} in {place}: {text[max(text.find(found) - 150, 0):][:220]!r}"
                      for place, text in outputs.items() for found in self.fragments_in(text))


class EndlessPages(QuietHandler):
    def do_GET(self):
        body = b'{"items": [{"id": 1}], "next": "2"}'
        self.send_response(503 if "page=" in self.path else 200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class Secrets(unittest.TestCase):
    def plant_everywhere(self, planter, port):
        """Returns the keys of each plugin's connectors. The configuration of at least one must be accepted."""
        bases, working = {}, []
        files = sorted(planter.node.build.glob("plugins/*.so"))
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            descriptions = list(pool.map(lambda file: planter.node.run_json("plugin", "inspect", file.stem), files))
        for file, description in zip(files, descriptions):
            for connector in description["connectors"]:
                schema = connector["config_schema"] or {}
                declared = dict(leaves(schema))
                base = {name: REQUIRED.get(name, "x") for name in schema.get("required", [])} | BY_PLUGIN.get(file.stem, {})
                bases[file.stem] = connector, base
                cases = [case_for(name, value, declared) for name, value in secret_settings(declared)]
                if "url" in declared and not declared["url"].get("writeOnly"):
                    cases += [{"url": url} for url in URLS]
                keys = [planter.plant(file.stem, connector, base | case, port) for case in cases]
                if keys:
                    working.append(keys)
                    planter.plant(file.stem, connector, base | planter.random.choice(cases), CLOSED_PORT)
        for plugin, case in MISTAKES:
            planter.plant(plugin, bases[plugin][0], bases[plugin][1] | case, port)
        return working

    def outputs(self, node, keys):
        routes = [route.split()[1] for route in operations(node.get("openapi.json")) if route.startswith("GET")]
        paths = {route.replace("{key}", key) for route in routes for key in keys if not route.endswith("/audit")}
        paths = [path for path in paths if "{" not in path]
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            outputs = dict(zip(paths, pool.map(lambda path: node.http("GET", path)[2], paths)))
        outputs["reload"] = node.output("reload")
        outputs["backup"] = node.output("backup", node.root / "backup")
        self.assertEqual(node.stop(), 0, node.log_tail())
        files = [file for folder in ("data", "backup") for file in (node.root / folder).rglob("*") if file.is_file() and file.suffix != ".so"]
        self.assertTrue(any(file.is_relative_to(node.root / "backup") for file in files), outputs["backup"])
        return outputs | {"log": node.log()} | {str(file): file.read_bytes().replace(b"\0", b"").decode("latin-1") for file in files}

    def test_no_marker_leaves(self):
        server = self.enterContext(EchoServer())
        node = self.enterContext(Daemon(BUILD, settings='[log]\nlevel = "trace"'))
        make_certificate(node.root, "client", password="unmarked-password")
        planter = Planter(node)
        working = self.plant_everywhere(planter, server.port)
        pages = QuietServer(EndlessPages)
        self.addCleanup(pages.stop)
        paged = planter.plant("http_source", {"id": "http_source", "type": "source"},
                              {"url": HTTP + "/items?token=ENCODED", "records_field": "items", "paging.type": "token", "paging.field": "next",
                               "paging.parameter": "page"}, pages.server.server_port)
        node.prefix = ["env", *(f"{name}={value}" for name, value in planter.environment.items())]
        node.start()
        wait_for(lambda: node.get(f"connectors/{paged}/state")["state"], "a record for the sinks", tolerate=(ApiError,))

        def settled():
            rows = {row["key"]: row for row in node.get("connectors")["connectors"]}
            self.waiting = [key for key, row in rows.items() if not row["last_error"] and "LISTEN" not in planter.keys[key].values()]
            return not self.waiting and rows
        self.addCleanup(lambda: self.waiting and print("no error from", [(key, planter.keys[key]) for key in self.waiting]))
        rows = wait_for(settled, "an error from every connector", interval=0.5)
        for keys in working:
            errors = [rows[key]["last_error"] for key in keys]
            self.assertTrue(any(not error or error["code"] != "config.rejected" for error in errors), f"{keys[0]} needs other settings: {errors}")

        outputs = self.outputs(node, planter.keys) | {"check": "".join(node.run("check", environment=planter.environment)[1:])}
        self.assertEqual("\n".join(planter.leaks(outputs)[:40]), "")
        # The search means something only if the markers travelled to the server and back.
        received = b"".join(server.received).decode("latin-1")
        sent = {planter.fragments[fragment] for fragment in planter.fragments_in(received)}
        masked = {key.rsplit("_", 1)[0] for key in sent if "***" in json.dumps(rows[key]["last_error"])}
        self.assertLessEqual({"http_sink", "http_source", "clickhouse_sink", "postgres_sink", "nats_sink", "s3_sink"}, masked)
        self.assertTrue(any("***" in text for place, text in outputs.items() if place.endswith("/dead-letters")))


if __name__ == "__main__":
    set_up_private_network()
    main()
