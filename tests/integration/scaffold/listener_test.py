# SPDX-License-Identifier: Apache-2.0
"""The example of a listener builds against the installed SDK, and acknowledges what it has stored. Usage: listener_test.py BUILD"""
import shutil
import socket
import unittest

from tests.support.catalogue import CaseDaemon, run
from tests.support.command_line import BUILD, main
from tests.support.ports import reserve_port
from tests.support.waiting import wait_for

PROJECT = """cmake_minimum_required(VERSION 3.25)
project(nul_source VERSION 0.1.0 LANGUAGES CXX)
find_package(sluice-sdk REQUIRED)
sluice_add_connector(nul_source DEPS sluice::sdk_listener)
"""


class Listener(unittest.TestCase):
    def test_the_example_stores_and_acknowledges(self):
        daemon, port = self.enterContext(CaseDaemon(BUILD)), reserve_port()
        prefix, built = daemon.root / "prefix", daemon.root / "build"
        run("cmake", "--install", BUILD, "--component", "sdk", "--prefix", prefix)
        daemon.write("CMakeLists.txt", PROJECT)
        (daemon.root / "src").mkdir()
        shutil.copy(prefix / "share/sluice/examples/listener_source.cpp", daemon.root / "src")
        run("cmake", "-S", daemon.root, "-B", built, f"-DCMAKE_PREFIX_PATH={prefix}", "-DCMAKE_CXX_COMPILER=g++-12",
            f"-DSLUICE_PLUGIN_OUTPUT_DIRECTORY={built}/plugins")
        run("cmake", "--build", built)
        daemon.write("sluice.toml", daemon.read("sluice.toml").replace(str(daemon.build / "plugins"), str(built / "plugins")))
        daemon.start()
        daemon.command("topic", "create", "test/data")
        daemon.define("nul", "nul_source", {"port": port})
        wait_for(lambda: daemon.status("nul")["state"] == "running", "the listener")
        with socket.create_connection(("127.0.0.1", port), 60) as connection:
            connection.sendall(b"first\0unfinished")
            self.assertEqual(connection.recv(1), b"+")
        self.assertEqual([(record["key"], record["payload"]) for record in daemon.consume()], [("127.0.0.1", "first")])


if __name__ == "__main__":
    main()
