# SPDX-License-Identifier: Apache-2.0
"""Builds the container image and the recipes of generated projects, and runs jobs in them. Needs root."""
import argparse
import json
import os
import re
import shutil
import sys
import tempfile
import unittest
from pathlib import Path

from tests.packaging.images import BASE, Images, enter_namespaces, run
from tests.support.connector_files import connector

SOURCE = Path(__file__).resolve().parents[2]
USER = 10001
SOURCE_BUILD_SECONDS = 3 * 3600
LINES = "".join(json.dumps({"id": number}, separators=(",", ":")) + "\n" for number in range(200))


class Image(unittest.TestCase):
    packages: list[Path] = []  # empty: compile them in the image's source stage

    @classmethod
    def setUpClass(cls):
        cls.images = Images()
        cls.addClassCleanup(cls.images.close)
        cls.images.make_base()
        recipe = ["--file", SOURCE / "deploy/container/Dockerfile", "--build-arg", f"BASE={BASE}"]
        context = cls.images.scratch / "packages"
        context.mkdir()
        for package in cls.packages:
            shutil.copy(package, context)
        if not cls.packages:
            cls.compile_packages(recipe, context)
        cls.images.build("sluice", context, *recipe, "--build-arg", "PACKAGES=prebuilt")
        cls.images.build("sluice-sdk", context, *recipe, "--build-arg", "PACKAGES=prebuilt", "--target", "sdk")
        cls.runtime, cls.sdk = cls.images.container("sluice"), cls.images.container("sluice-sdk")

    @classmethod
    def compile_packages(cls, recipe, folder):
        """Takes the packages from the default stages. Without a layer cache, each image would otherwise compile them again."""
        cache = Path(run("ccache", "--get-config", "cache_dir").strip())
        cache.mkdir(parents=True, exist_ok=True)
        cls.images.build("packages", SOURCE, *recipe, "--target", "packages", "--volume", f"{cache}:/root/.cache/ccache", timeout=SOURCE_BUILD_SECONDS)
        for package in Path(cls.images.buildah("mount", cls.images.container("packages")).strip()).glob("*.deb"):
            shutil.copy(package, folder)

    def setUp(self):
        self.home = Path(tempfile.mkdtemp(dir=self.images.scratch))
        self.data, self.connectors = self.home / "data", self.home / "connectors.d"
        self.connectors.mkdir()
        self.data.mkdir()
        (self.data / "in.txt").write_text(LINES)
        os.chown(self.data, USER, USER)
        self.volumes = {self.data: "/srv", self.connectors: "/etc/sluice/connectors.d:ro"}

    def shell(self, container, script):
        return self.images.run_in(container, "sh", "-ec", script, volumes=self.volumes)

    def add_connector(self, key, plugin, config):
        (self.connectors / f"{key}.toml").write_text(connector(key, plugin, "s/t", config=config))

    def scaffold(self, *arguments):
        self.images.run_in(self.sdk, "sluice", "new", *arguments, volumes={self.home: "/src"})
        return self.home / arguments[1]

    def build_recipe(self, project):
        self.images.build(project.name, project)
        self.addCleanup(self.images.buildah, "rmi", "--force", project.name)
        return self.images.container(project.name)

    def run_job(self, container, image, before=""):
        """Runs the image's own command as a one-off job on the image's own volume, and returns its standard output."""
        config = self.images.config(image)
        self.assertEqual(config["User"], f"{USER}:{USER}")
        output = self.shell(container, f"{before}\n{' '.join(config['Entrypoint'] + config['Cmd'])} --until-drained --strict")
        self.assertEqual(self.shell(container, "stat --format %u /var/lib/sluice/format"), f"{USER}\n")
        return output

    def test_every_plugin_loads(self):
        plugins = {path.name for kind in ("sources", "sinks") for path in (SOURCE / "connectors" / kind).iterdir() if (path / "README.md").exists()}
        self.assertIn("iceberg_sink", plugins)
        self.shell(self.runtime, f"for plugin in {' '.join(plugins)}; do sluice plugin inspect $plugin; done")

    def test_a_job_writes_parquet(self):
        self.add_connector("read", "file_source", 'paths = ["/srv/in.txt"]')
        self.add_connector("lake", "s3_sink", 'directory = "/srv/lake"\nformat = "parquet"')
        self.run_job(self.runtime, "sluice")
        program = 'import pyarrow.parquet as p; print(sorted(p.read_table("/srv/lake")["id"].to_pylist()))'
        self.assertEqual(json.loads(self.shell(self.runtime, f"python3 -c '{program}'")), list(range(200)))

    def test_the_iceberg_sink_and_the_http_client_have_their_libraries(self):
        shutil.copy(SOURCE / "connectors/sinks/iceberg_sink/config.example.toml", self.connectors / "shop.toml")
        self.assertIn("0 error(s)", self.shell(self.runtime, "sluice check"))
        self.shell(self.runtime, "pip check; PYTHONPATH=/usr/share/sluice/python:/usr/lib/sluice/plugins "
                                 "python3 -c 'import httpx, pyiceberg_core, sluice_iceberg.lake, sluice_iceberg.mirror, sluice.mirror._library as library; "
                                 "library._entry()'")

    def test_the_kafka_plugins_load_the_current_librdkafka(self):
        version = re.search(r"(?m)^version=(\d+\.\d+)", (SOURCE / "packaging/sluice-librdkafka.sh").read_text())[1]
        # This error names the version of the loaded library. Its patch number can differ from the wheel's.
        self.add_connector("kafka", "kafka_sink", 'brokers = ["127.0.0.1:9092"]\nsasl.mechanism = "GSSAPI"')
        self.assertIn(f"this build of librdkafka {version}.", self.shell(self.runtime, "! sluice check 2>&1"))

    def test_a_python_project_runs_with_its_dependencies_and_modules(self):
        project = self.scaffold("source", "acme_items", "--lang", "python")
        metadata, plugin = project / "pyproject.toml", project / "acme_items.py"
        metadata.write_text(metadata.read_text().replace("\ndependencies = [", '\ndependencies = ["iniconfig", '))
        plugin.write_text(plugin.read_text() + "\nimport acme_helper\n")
        (project / "acme_helper.py").write_text("import httpx\nimport iniconfig\n")
        # A developer's checkout has its own environment, and the permissions of any umask.
        (project / ".venv").mkdir()
        (project / ".venv/pyvenv.cfg").write_text("home = /nonexistent\n")
        plugin.chmod(0o666)
        (project / "acme_helper.py").chmod(0o600)
        container = self.build_recipe(project)

        run("chmod", "-R", "a+rX", project / "example")
        self.volumes |= {project / "example": "/mnt:ro"}
        (self.connectors / "demo.toml").write_text(example_job(project))
        start_api = "mkfifo /srv/api; PYTHONPATH=/usr/share/sluice/python python3 /mnt/acme_items_api.py >/srv/api 2>&1 & exec 3</srv/api; read line <&3"
        output = self.run_job(container, project.name, start_api)
        self.assertEqual([output.count(item) for item in ("tea", "cup", "pot")], [1, 1, 1], output)

    def test_a_cpp_project_runs_in_an_image_without_a_compiler(self):
        project = self.scaffold("sink", "acme_file")
        container = self.build_recipe(project)
        self.shell(container, "! command -v c++")

        (self.connectors / "demo.toml").write_text(example_job(project).replace("events.txt", "/srv/in.txt"))
        start_api = "PYTHONPATH=/usr/share/sluice/python python3 -m sluice.mock_api --port 8091 >/srv/out.txt 2>&1 &"
        self.run_job(container, project.name, f"{start_api}\nuntil test -s /srv/out.txt; do sleep 0.1; done")
        stored = re.findall(r"(?m)^stored (.*)", (self.data / "out.txt").read_text())
        self.assertEqual([json.loads(line) for line in stored], [json.loads(line) for line in LINES.splitlines()])


def example_job(project):
    return (project / "example/demo.toml").read_text().partition("[daemon]")[0]


def packages_of(build):
    """Returns the packages that cpack has made in the build, and the Parquet package. It builds that one if they do not include it."""
    packages = list(build.glob("packages/*.deb"))
    if not packages:
        sys.exit(f"image_test: {build}/packages has no .deb files; run cpack in {build}")
    if not any(package.name.startswith("sluice-parquet_") for package in packages):
        run(SOURCE / "scripts/build-parquet.sh", "--deb", timeout=1800)
        packages += SOURCE.glob(f"build/parquet/sluice-parquet_{(SOURCE / 'VERSION').read_text().strip()}_*.deb")
    return packages


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    origin = parser.add_mutually_exclusive_group(required=True)
    origin.add_argument("build", nargs="?", type=Path, help="a build in which cpack has run")
    origin.add_argument("--from-source", action="store_true", help="compile the packages in the image's source stage")
    parser.add_argument("-k", metavar="TEXT", default="", help="run only the tests with this text in their name")
    arguments = parser.parse_args()
    if os.geteuid() != 0:
        sys.exit("image_test: run this as root")
    if "SLUICE_TEST_UNSHARED" not in os.environ:
        run(SOURCE / "scripts/setup.sh", "--build", "tests/distributions", "tests/packaging", "packaging", timeout=1800)
        enter_namespaces()
    os.umask(0o022)
    Image.packages = [] if arguments.from_source else packages_of(arguments.build)
    result = unittest.main(__name__, argv=[sys.argv[0], "-k", f"*{arguments.k}*"], verbosity=2, exit=False).result
    sys.exit(0 if result.wasSuccessful() and result.testsRun > 0 else 1)


if __name__ == "__main__":
    main()
