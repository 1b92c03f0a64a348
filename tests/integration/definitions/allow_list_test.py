# SPDX-License-Identifier: Apache-2.0
"""The allow-list, tried on files that the test creates. Validation opens no connection."""
import json
import os
from unittest import mock

from tests.integration.definitions.definitions_fixture import StandaloneTest, definition, put
from tests.support.command_line import main


def adding(value):
    return definition("c", top={"transforms": [{"type": "add_fields", "fields": {"a": value}}]})


class AllowList(StandaloneTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.outside = cls.node.root / "files-private"
        cls.outside.mkdir()
        (cls.outside / "x").write_text("private-value")
        (cls.files / "deep/er").mkdir(parents=True)
        (cls.files / "ok").write_text("fine")
        links = {"link": cls.outside / "x", "dir": "../files-private", "dangling": cls.outside / "new", "loop": "loop", "inner": "ok",
                 "deep/er/x.txt": cls.outside / "x"}
        for name, target in links.items():
            (cls.files / name).symlink_to(target)

    def check(self, document, problem=None):
        with self.subTest(document):
            result = self.node.post("validate", definition={**document, "enabled": False})
            self.assertEqual(result["valid"], problem is None, result)
            self.assertNotIn("private-value", json.dumps(result))
            self.assertRegex(json.dumps(result), problem or "valid")

    def test_plugins_are_named_by_id(self):
        for plugin in (f"{self.node.build}/plugins/null_sink.so", "null_sink.so", "../plugins/null_sink", "${env:TEST_OPEN}"):
            self.check(definition("c", top={"plugin": plugin}), "must be an id")

    def test_variables(self):
        self.check(adding("${env:TEST_OPEN} $${env:TEST_CLOSED}"))
        for name in ("TEST_CLOSED", "SLUICE_TEST_OPEN", "TEST_UNSET"):
            self.check(adding(f"${{env:{name}}}"), "allowed_env")
        with self.refuses(400, "allowed_env"):
            self.node.post("preview", definition=adding("${env:TEST_CLOSED}"), records=[{"payload": "{}"}])

    def test_the_aws_profiles_cannot_be_written(self):
        self.node.stop()
        with mock.patch.dict(os.environ, HOME=str(self.files), AWS_CONFIG_FILE="~/profiles", AWS_SHARED_CREDENTIALS_FILE=f"{self.files}/keys"):
            self.start()
        (self.files / "to-keys").symlink_to("keys")
        self.addCleanup((self.files / "to-keys").unlink)
        for name in (".aws/config", ".aws//./credentials", ".aws", "profiles", "keys", "to-keys"):
            self.check(definition("c", "file_sink", path=f"{self.files}/{name}"), "can run commands")
        self.check(definition("c", "file_sink", path=f"{self.files}/keys.ndjson"))

    def test_paths(self):
        self.check(adding(f"${{file:{self.files}/inner}}"))
        cases = {f"{self.files}/{name}": "allowed_paths" for name in ("link", "dir/x", "dangling", "loop")}
        cases |= {f"{self.outside}/x": "allowed_paths", str(self.files): "allowed_paths", "files/ok": "absolute",
                  f"{self.files}/../files-private/x": "must not contain", f"{self.files}/link\0/x": "NUL"}
        for path, problem in cases.items():
            self.check(adding(f"${{file:{path}}}"), problem)
            self.check(adding(f"${{properties:{path}:key}}"), problem)
            self.check(definition("c", "file_sink", path=path), problem)
            self.check(definition("c", "file_source", paths=[path]), problem)
            self.check(definition("c", top={"input_format": {"type": "avro", "schema": path}}), problem)
            self.check(definition("c", top={"output_key_format": {"type": "avro", "schema": path}}), problem)
            secured = {"type": "avro", "registry": "https://127.0.0.1:1", "tls": {"cert_file": path}}
            self.check(definition("c", top={"input_key_format": secured}), problem)
        (self.files / "name").write_text(f"{self.outside}/new")
        self.check(definition("c", "file_sink", path=f"${{file:{self.files}/name}}"), "allowed_paths")

    def test_globs(self):
        for pattern in ("/*.log", "/**/*.log", "/in*", "/later/*"):
            self.check(definition("c", "file_source", paths=[f"{self.files}{pattern}"]))
        for pattern in ("*/x", "/l?nk", "/di[r]/x", "/**/*.txt", "/deep/**", "/*/../../x", "/{..,a}/x", "/\\.\\./x"):
            self.check(definition("c", "file_source", paths=[f"{self.files}{pattern}"]), "allowed|must not contain")

    def test_schema_imports(self):
        (self.files / "part.proto").write_text('syntax = "proto3";')
        for statement, problem in [('import "part.proto"; import "google/protobuf/timestamp.proto";', None),
                                   ('import public "link";', "allowed_paths"), ('import /**/ "link";', "without comments"),
                                   ('import "li" "nk";', "without comments")]:
            (self.files / "m.proto").write_text(f'syntax = "proto3"; {statement} message M {{}}')
            self.check(definition("c", top={"input_format": {"type": "protobuf", "schema": f"{self.files}/m.proto"}}), problem)
        (self.files / "m.fbs").write_text('include "link"; table T {} root_type T;')
        with self.refuses(400, "allowed_paths"):
            self.node.post("preview", definition={"output_format": {"type": "flatbuffers", "schema": f"{self.files}/m.fbs"}}, records=[{}])

    def test_lookup_files(self):
        (self.files / "names.csv").write_text("id,name\n")
        for file, problem in [(f"{self.files}/names.csv", None), (f"{self.outside}/names.csv", "allowed_paths"), ("names.csv", "absolute")]:
            step = {"type": "lookup", "file": file, "field": "id", "key_column": "id", "target": "."}
            self.check(definition("c", top={"transforms": [step]}), problem)

    def test_client_library_settings(self):
        for connection, problem in [(f"sslrootcert={self.files}/ok host=127.0.0.1", None), (f"passfile = {self.outside}/x", "passfile"),
                                    (f"postgres://{self.host}/d?ssl%6bey={self.outside}/x", "sslkey"), ("service=x", "ambient")]:
            self.check(definition("c", "postgres_sink", connection=connection, table="t", password="test-password"), problem)
        self.check(definition("c", "postgres_sink", connection="host=127.0.0.1", table="t"), "ambient")
        self.check(definition("c", "s3_sink", bucket="bucket", endpoint=f"http://{self.host}"), "ambient")
        self.check(definition("c", "s3_sink", directory=f"{self.files}/deep"))
        self.check(definition("c", "s3_sink", directory=str(self.outside)), "allowed_paths")
        url = f"http://{self.host}"
        for table, keys, problem in [("aws", {"provider": "container", "container_url": url}, "ambient"),
                                     ("aws", {"role_arn": "arn:aws:iam::1:role/r", "sts_url": url}, "ambient"),
                                     ("aws", {"file": f"{self.files}/ok"}, None), ("aws", {"file": f"{self.outside}/x"}, "allowed_paths"),
                                     ("credentials", {"file": f"{self.outside}/x"}, "allowed_paths")]:
            self.check(definition("c", "s3_sink", bucket="bucket", url=url, **{table: keys}), problem)
        for signs, problem in (True, "ambient"), (False, None):
            self.check(definition("c", "elasticsearch_sink", url=url, index="i", sigv4=signs), problem)
        for name, problem in [("client.id", None), ("ssl.key.location", "only in connector files")]:
            self.check(definition("c", "kafka_source", brokers=[self.host], topics=["t"], properties={name: "x"}), problem)
        self.check(definition("c", "kafka_sink", brokers=[self.host], tls={"enabled": True}, sasl={"mechanism": "AWS_MSK_IAM"}), "ambient")
        for settings in {}, {"s3": {"access_key_id": "id", "secret_access_key": "test-secret"}, "properties": {"s3.role-arn": "role"}}:
            self.check(definition("c", "iceberg_sink", url=url, namespace="n", **settings), "ambient")
        self.check(definition("c", "delta_sink", url="s3://lake", s3={"endpoint": url}), "ambient")
        self.check(definition("c", "delta_sink", url=f"file://{self.config.parent}/lake"), "use `directory`")

    def test_a_listed_command_must_be_absolute_and_out_of_reach(self):
        original = self.config.read_text()
        self.addCleanup(self.config.write_text, original)
        (self.files / "venv/bin").mkdir(parents=True)
        (self.outside / "to-files").symlink_to(self.files / "ok")
        tap = f"{self.outside}/bin/tap"

        def check(command, code, paths='"files"'):
            self.config.write_text(original.replace('["files"]', f"[{paths}]\nallowed_commands = [{json.dumps(command)}]"))
            return self.node.cli("check", code=code)

        check([tap, "--url=http://127.0.0.1/x", "-m", "shop"], 0)
        self.assertIn("must be absolute", check(["python3"], 5))
        for command in ([f"{self.files}/venv/bin/tap"], [f"{self.files}/link"], [f"{self.outside}/to-files"], [tap, f"{self.files}/x.py"],
                        ["/usr/bin/env", f"PYTHONPATH=/opt/x:{self.files}", tap]):
            self.assertIn("could replace the code", check(command, 5))
        check([tap], 0, f'"{self.outside}/lib"')
        (self.outside / "pyvenv.cfg").touch()
        self.assertIn("could replace the code", check([tap], 5, f'"{self.outside}/lib"'))

    def test_the_list_is_checked_again_on_reload_and_restart(self):
        original = self.config.read_text()
        put(self.node, adding("${env:TEST_OPEN}"))
        for directory in (".", "data/groups"):
            self.config.write_text(original.replace('"files"', f'"{directory}"'))
            self.assertIn("belongs to the daemon", self.node.cli("check", code=5))
        self.config.write_text(original.replace("*_OPEN", "OTHER"))
        self.node.post("reload")
        self.assertIn("allowed_env", self.node.get("connectors/c")["config_rejected"])
        self.node.stop()
        self.start()
        self.assertEqual(self.node.get("connectors/c")["state"], "error")
        self.config.write_text(original)
        self.node.post("reload")
        self.await_running("c")


if __name__ == "__main__":
    main()
