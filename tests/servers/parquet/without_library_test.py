# SPDX-License-Identifier: Apache-2.0
"""What works, and what Sluice says, without the package sluice-parquet. Usage: without_library_test.py BUILD_DIR [unittest arguments]"""
import os
import shutil
import tempfile
import unittest
from pathlib import Path

from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon


class WithoutLibrary(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        """A program finds the library beside itself, where a developer may have installed it."""
        os.environ.pop("LD_LIBRARY_PATH", None)
        cls.prefix = Path(cls.enterClassContext(tempfile.TemporaryDirectory(dir=BUILD)))
        shutil.copytree(BUILD / "bin", cls.prefix / "bin", copy_function=os.link,
                        ignore=lambda _, names: [name for name in names if name not in ("sluice", "sluice-plugin-host")])
        (cls.prefix / "plugins").symlink_to(BUILD / "plugins")

    def daemon(self, **configs):
        return self.enterContext(Daemon(self.prefix, {name: connector(name, name, "s/t", config=text) for name, text in configs.items()}))

    def test_check_names_the_package(self):
        configs = {"s3_sink": 'directory = "lake"', "s3_source": 'bucket = "lake"', "file_source": 'paths = ["*.parquet"]'}
        code, out, err = self.daemon(**{name: f'{text}\nformat = "parquet"' for name, text in configs.items()}).run("check")
        self.assertNotEqual(code, 0)
        self.assertEqual((out + err).count("needs the package sluice-parquet"), 3, out + err)

    def test_check_explains_the_sinks_settings(self):
        for config, expected in [("", "`directory` for local files"), ('directory = "d"\nbucket = "abc"', "a local directory has no bucket"),
                                 ('directory = "s3://abc/d"', "not a URL"),
                                 ('directory = "d"\nformat = "parquet"\ncompression = "gzip"', "parquet.codec"),
                                 ('directory = "d"\nformat = "parquet"\nparquet.columns.price = "decimal(50,2)"', "a number from 1 to 38")]:
            with self.subTest(config):
                self.assertIn(expected, self.daemon(s3_sink=config).output("check"))

    def test_lines_reach_a_local_directory_and_a_parquet_file_is_named(self):
        daemon = self.daemon(file_source='paths = ["../*.in"]', s3_sink='directory = "../lake"\nformat = "raw"\npath_template = "{topic}"')
        daemon.write("a.in", "PAR1\x15 a footer PAR1")
        daemon.write("b.in", "one\ntwo\n")
        code, out, err = daemon.run("run", "--until-drained", "--idle-seconds", "1")
        self.assertEqual(code, 1, out + err)
        self.assertRegex(out + err, r"a\.in as Parquet: Parquet needs the package sluice-parquet")
        self.assertEqual("".join(file.read_text() for file in sorted((daemon.root / "lake/t").iterdir())), "one\ntwo\n")


if __name__ == "__main__":
    main()
