# SPDX-License-Identifier: Apache-2.0
"""Follows the README on a fresh Debian, in a clone of the current commit."""
import re

from tests.distributions.installation import SOURCE, InstallationTest
from tests.distributions.system import System, output_of

CLONE = "/home/sluice"


def pinned(package: str, script: str) -> str:
    return f"{package}=={re.findall(r'(?m)^version=(.+)', (SOURCE / script).read_text())[0]}"


class FromSource(InstallationTest):
    suite: str
    libjq: str
    glibc: str  # a pattern for the version that the archive needs

    @classmethod
    def setUpClass(cls) -> None:
        cls.system = System(cls.suite)
        cls.addClassCleanup(cls.system.close)
        cls.system.share_compiler_cache()
        cls.system.install("sudo")
        cls.system.offer_wheels("scikit-build-core", "cmake==4.4.*", pinned("pyarrow", "scripts/build-parquet.sh"),
                                pinned("confluent-kafka", "packaging/sluice-librdkafka.sh"))
        cls.system.write("/etc/sudoers.d/pip", 'Defaults env_keep += "PIP_NO_INDEX PIP_FIND_LINKS"\n').chmod(0o440)
        # pip makes a partial clone, and git 2.39 recurses without end if its source is shallow.
        output_of("git", "clone", "--quiet", SOURCE.as_uri(), cls.system.path(CLONE))
        # The README's order.
        cls.system.show(f"cd {CLONE}; scripts/quickstart.sh | tee /tmp/quickstart.log; scripts/quickstart.sh --stop")
        recipe = re.search(r"^\*\*Install\*\*.*?^```sh\n(.*?)^```", cls.system.path(f"{CLONE}/README.md").read_text(), re.DOTALL | re.MULTILINE)
        assert recipe, "README.md has no sh block after **Install**"
        cls.system.show(f"cd {CLONE}\n{recipe[1]}")

    def test_the_quickstart_copies_the_real_dpkg_log(self) -> None:
        self.assertIn("input and output are equal", self.system.path("/tmp/quickstart.log").read_text())
        copied = self.system.run(f"cat {CLONE}/.quickstart/dpkg_log-*/output.log")
        self.assertIn("status installed clang-19", copied)

    def test_the_recipe_installs_every_connector(self) -> None:
        self.assert_every_connector_loads("/usr/local/bin/sluice")

    def test_the_recipe_installs_parquet_and_the_current_librdkafka(self) -> None:
        self.system.run("cd /tmp; printf 'id,name\\n1,a\\n' >t.csv; sluice copy t.csv t.parquet")
        self.assertEqual(self.system.path("/tmp/t.parquet").read_bytes()[:4], b"PAR1")
        self.assertTrue(self.system.path("/opt/sluice/lib/sluice/lib/librdkafka.so.1").is_file())

    def test_a_jq_job_is_right(self) -> None:
        self.assertRegex(self.system.run("dpkg-query --show --showformat='${Version}' libjq1"), f"^{self.libjq}")
        self.assert_jq_job_is_right("/usr/local/bin/sluice")

    def test_the_packages_install_and_the_archive_names_its_glibc(self) -> None:
        self.system.run(f"cd {CLONE}/build/release; cpack")
        self.assertEqual(len(list(self.system.path(CLONE).glob(f"build/release/packages/*-glibc{self.glibc}.tar.gz"))), 1)
        # A second system shows that the packages declare all that they need.
        self.system, builder = System(self.suite), self.system
        self.addCleanup(self.system.close)
        self.system.share(builder.path(f"{CLONE}/build/release/packages"), "/packages", "ro")
        self.system.install("$(ls /packages/*.deb | grep -v sluice-sdk)")
        self.system.run("apt-get install --simulate /packages/sluice-sdk_*.deb")
        self.assert_every_connector_loads("/usr/bin/sluice")
        self.assert_jq_job_is_right("/usr/bin/sluice")


class Debian12(FromSource):
    suite, libjq, glibc = "bookworm", "1.6", "2.34"

    def test_pip_installs_from_a_git_url(self) -> None:
        self.system.run(f"{self.system.share_python()} -m venv /opt/venv; /opt/venv/bin/pip install git+file://{CLONE}", seconds=3600)
        self.assert_jq_job_is_right("/opt/venv/bin/sluice")


class Debian13(FromSource):
    suite, libjq, glibc = "trixie", "1.7", "2.[34][0-9]"

    def test_the_jq_unit_tests_pass(self) -> None:
        self.system.show(f"cd {CLONE}; cmake --build --preset release --target unit_runtime_transform")
        output = self.system.run(f"cd {CLONE}; build/release/bin/unit_runtime_transform")
        self.assertIn("[       OK ] Jq.", output)
