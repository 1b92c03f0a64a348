# SPDX-License-Identifier: Apache-2.0
"""Builds a clone with the preset that BUILD is named after, installs it and runs a job. Usage: clone_test.py BUILD"""
import os
import subprocess
import tempfile

from tests.packaging.private_root import BUILD, SOURCE, PrivateRootTest, main


class Clone(PrivateRootTest):
    def test_an_installed_clone_runs_a_job_without_its_sources(self):
        with tempfile.TemporaryDirectory(prefix="sluice-clone-") as clone:
            for command in (["git", "clone", "--depth", "1", SOURCE.as_uri(), "."],
                            ["cmake", "--preset", BUILD.name],
                            ["cmake", "--build", "--preset", BUILD.name, "--target", "product"],
                            ["cmake", "--install", f"build/{BUILD.name}", "--prefix", "/opt/sluice", "--component", "daemon"]):
                result = subprocess.run(command, cwd=clone, env=os.environ | {"DESTDIR": str(self.root)}, capture_output=True, text=True, check=False)
                self.assertEqual(result.returncode, 0, result.stdout[-4000:] + result.stderr)
        self.shell("""mkdir -p /srv/job/connectors.d; echo 'data_dir = "data"' >/srv/job/sluice.toml""")
        self.configure_job("srv/job/connectors.d", "nobody")
        daemon = self.spawn(self.command("cd /srv/job; exec /opt/sluice/bin/sluice run", "nobody"))
        self.assert_job_copies_more_lines()
        self.stop(daemon)


if __name__ == "__main__":
    main()
