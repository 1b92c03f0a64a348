# SPDX-License-Identifier: Apache-2.0
"""Observes the public names of a build by running it. Usage: surface.py BUILD SOURCE

Each output line is a subject, a tab, and the subject's facts separated by spaces.
"""
import collections
import http.server
import json
import re
import subprocess
import sys
import threading
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration/control"))
from daemon_fixture import BUILD, PROGRAM, Daemon, wait_for

JSON_TYPES = {bool: "bool", int: "number", float: "number", str: "string", list: "array", dict: "object"}


def json_fields(value, path=""):
    """Yields `path:type` for each value; a null, or a time that can be null at any moment, yields only its path."""
    if path:
        yield path if value is None or path.endswith("_at") else f"{path}:{JSON_TYPES[type(value)]}"
    if isinstance(value, dict) and not path.endswith(".config_schema"):  # schema_keys() covers schemas
        for name, child in value.items():
            yield from json_fields(child, f"{path}.{name}")
    elif isinstance(value, list):
        for child in value:
            yield from json_fields(child, f"{path}[]")


def json_documents(text):
    while text := text.lstrip():
        document, end = json.JSONDecoder().raw_decode(text)
        yield document
        text = text[end:]


def schema_keys(schema, prefix=""):
    for name, child in schema.get("properties", {}).items():
        path = prefix + name
        yield path
        yield from (f"{path}={value}" for value in child.get("enum", []))
        if name not in schema.get("required", []):
            yield f"{path}:optional"
        if "default" in child:
            yield f"{path}:default={json.dumps(child['default']).replace(' ', '')}"
        yield from schema_keys(child, path + ".")


class FailingBackEnd(http.server.BaseHTTPRequestHandler):
    """/down is unavailable. Any other path rejects the payload `bad line` and accepts the rest."""

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.reply(503 if self.path == "/down" else 400 if b"bad line" in body else 200)

    def do_HEAD(self):
        self.reply(200)

    def reply(self, status):
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


class Observer:
    def __init__(self, daemon):
        self.daemon = daemon
        self.facts = collections.defaultdict(set)

    def run(self, *words, stdin=""):
        return subprocess.run([PROGRAM, *words], cwd=self.daemon.root, input=stdin, capture_output=True, text=True, timeout=120)

    def note_json(self, subject, outcome, text):
        self.facts[subject] |= {outcome, *(field for document in json_documents(text) for field in json_fields(document))}

    def cli(self, command, stdin=""):
        done = self.run(*command.split(), "--json", stdin=stdin)
        self.note_json(f"sluice {command} --json", f"exit={done.returncode}", done.stdout or done.stderr)
        return done.stdout

    def exit_code(self, situation, *words):
        self.facts[f"exit code: {situation}"].add(str(self.run(*words).returncode))

    def http(self, method, path, body=None):
        status, headers, text = self.daemon.http(method, path, body, {"Content-Type": "application/json", "X-Sluice-Request": "test"})
        self.note_json(f"{method} {path}", f"status={status}", text)
        self.facts[f"{method} {path}"] |= {name for name in headers if name.startswith("Sluice-")}
        return text

    def commands(self, *words):
        options, _, subcommands = self.run(*words, "--help").stdout.partition("\nSubcommands:\n")
        flags = ",".join(re.findall(r"^ {2,4}(-[-\w,]+)", options, re.MULTILINE)).split(",")
        self.facts[" ".join(["flags: sluice", *words])].update(flags)
        for name in re.findall(r"^  ([a-z][-\w]*)", subcommands.split("\n\n")[0], re.MULTILINE):
            self.commands(*words, name)

    def declarations(self):
        self.commands()
        for error in json.loads(self.cli("explain"))["errors"]:
            library, _, name = error["code"].partition(".")
            self.facts[f"error codes: {library}"].add(name)
        for plugin in Path(BUILD).glob("plugins/*.so"):
            description = json.loads(self.run("plugin", "inspect", plugin.stem, "--json").stdout)
            for connector in description["connectors"]:
                self.facts[f"plugin_config: {connector['id']}"] |= {f"type={connector['type']}", *schema_keys(connector.pop("config_schema"))}
            self.facts["sluice plugin inspect --json"].update(json_fields(description))

    def start_jobs(self, port):
        """Runs a plain source, a source with splits, and a healthy, a dead-lettering and a retrying sink."""
        root = Path(self.daemon.root)
        (root / "in/a").mkdir(parents=True)
        (root / "in/a/app.log").write_text("one\ntwo\nthree\nbad line\nfive\n")
        for key, plugin, topic, settings in [
            ("numbers", "random_source", "numbers", "count = 5"),
            ("files", "file_source", "lines", f'paths = ["{root}/in/*/*.log"]\nsplit_by_folder = true'),
            ("drain", "null_sink", "numbers", ""),
            ("picky", "http_sink", "lines", f'url = "http://127.0.0.1:{port}/"\nmode = "individual"'),
            ("stuck", "http_sink", "lines", f'url = "http://127.0.0.1:{port}/down"'),
        ]:
            self.daemon.write(f"connectors.d/{key}.toml", f'key = "{key}"\ntype = "{plugin.split("_")[1]}"\nplugin = "{plugin}"\n'
                              f'[[streams]]\nstream = "s"\ntopic = "{topic}"\n[plugin_config]\n{settings}\n')
        self.daemon.start()
        for key, count in ("drain", 5), ("picky", 4):
            wait_for(lambda: sum(p["accounting"]["delivered"] for p in self.status(key)["partitions"]) == count, 60, f"delivery by {key}")
        wait_for(lambda: any(p["problem"] for p in self.status("stuck")["partitions"]), 60, "failed delivery")
        wait_for(lambda: "open_files" in self.status("files")["plugin_metrics"], 60, "plugin metrics")

    def status(self, key):
        return self.daemon.get(f"/api/v1/connectors/{key}")

    def reads(self):
        for path in "/health", "/ready", "/ready/drain", "/api/v1/version", "/api/v1/topics", "/api/v1/topics/s/absent", "/api/v1/connectors":
            self.http("GET", path)
        for path in ("numbers", "files", "drain", "stuck", "stuck/why", "picky/audit", "numbers/audit", "files/state",
                     "picky/dead-letters?offset=0&limit=1", "picky/dead-letters/0"):
            self.http("GET", f"/api/v1/connectors/{path}")
        for command in ("version", "plugin list", "topic list", "topic describe s/lines", "consume s/lines", "connector list", "connector status drain",
                        "connector status absent", "why drain", "connector audit drain", "dlq list picky", "dlq show picky 0"):
            self.cli(command)
        metrics = self.daemon.http("GET", "/metrics")[2]
        for name, kind in re.findall(r"^# TYPE (\w+) (\w+)$", metrics, re.MULTILINE):
            self.facts[f"metric: {name}"].add(f"type={kind}")
        for name, labels in re.findall(r"^(\w+)\{(.*)\}", metrics, re.MULTILINE):
            for label, value in re.findall(r'(\w+)="([^"]*)"', labels):
                self.facts[f"metric: {name}"].add(f"{label}={value}" if label in ("state", "outcome", "name") else label)

    def topic_changes(self):
        topic = "/api/v1/topics/s/new"
        self.http("POST", "/api/v1/topics", json.dumps({
            "name": "s/new", "partitions": 1, "enforce_fsync": False, "flush_interval_ms": 500, "segment_bytes": 1 << 20,
            "retention_bytes": 1 << 30, "retention_age_ms": 86400000, "wait_for_consumers": True, "hard_bytes": 1 << 31}))
        text = {"key": "k", "payload": "p", "headers": [{"name": "n", "value": "v"}], "id": "01" * 16, "format": 0, "schema_id": 0}
        binary = {"key_base64": "/w==", "payload_base64": "/w==", "headers": [{"name": "n", "value_base64": "/w=="}], "origin_timestamp_us": 1}
        self.http("POST", f"{topic}/records?partition=0&producer={'01' * 16}&request=1&origin_timestamp_us=1", f"{json.dumps(text)}\n{json.dumps(binary)}\n")
        self.http("GET", f"{topic}/records?partition=0&offset=earliest&limit=5&bytes_max=4096&wait_ms=0")
        self.http("GET", f"{topic}/records?time=2000-01-01T00:00:00Z")
        self.http("GET", topic)
        self.http("POST", f"{topic}/purge", "{}")
        self.http("DELETE", topic, "{}")
        for command in "topic create s/new", "produce s/new --lines", "topic purge s/new", "topic purge s/new --yes", "topic delete s/new --yes":
            self.cli(command, stdin="a line\n")

    def connector_changes(self):
        connectors = "/api/v1/connectors"
        self.cli("state show numbers")
        self.http("POST", f"{connectors}/numbers/state", self.http("GET", f"{connectors}/numbers/state"))
        self.http("POST", f"{connectors}/picky/dead-letters/retry", '{"offset": 0}')
        for action, body, state in [("pause", "{}", "paused"), ("resume", "{}", "running"), ("restart", "{}", "running"),
                                    ("seek", '{"to": "latest", "topic": "s/numbers", "partition": 0}', "running")]:
            self.http("POST", f"{connectors}/drain/{action}", body)
            wait_for(lambda: self.status("drain")["state"] == state, 60, f"{state} sink")

    def offline_commands(self):
        self.exit_code("data directory in use", "run")
        self.facts["exit code: drained"].add(str(self.daemon.stop()))
        self.exit_code("no daemon", "connector", "list")
        self.exit_code("wrong usage", "version", "--absent")
        self.cli("log dump data")
        self.cli("log repair data/groups/0-0")
        self.cli("new sink example")
        self.cli("log verify data")
        self.daemon.write("connectors.d/stuck.toml", "absent = 1\n")
        self.cli("check")
        self.cli("doctor")


def observe():
    """Returns the set of facts for each subject."""
    observer = Observer(Daemon({}))
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), FailingBackEnd) as back_end:
        threading.Thread(target=back_end.serve_forever).start()
        try:
            observer.declarations()
            observer.start_jobs(back_end.server_port)
            observer.reads()
            observer.topic_changes()
            observer.connector_changes()
            observer.offline_commands()
        finally:
            back_end.shutdown()
            observer.daemon.remove()
    return observer.facts


if __name__ == "__main__":
    for subject, facts in sorted(observe().items()):
        print(f"{subject}\t{' '.join(sorted(facts))}")
