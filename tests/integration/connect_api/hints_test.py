# SPDX-License-Identifier: Apache-2.0
"""The user of a posted connector can follow its hints."""
import unittest

from tests.support.command_line import BUILD, main
from tests.support.connect_api import CONNECT_API, call, file_sink, file_source
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for


class Hints(unittest.TestCase):
    def test_a_setting_without_a_key_changes_as_the_hint_says_and_the_offsets_stay(self) -> None:
        daemon = self.enterContext(Daemon(BUILD, settings=f'{CONNECT_API}[definitions]\nallowed_paths = ["files"]'))
        source, output = daemon.root / "files/in.txt", daemon.root / "files/out.txt"
        source.parent.mkdir()
        daemon.start()
        call(daemon, "PUT /connectors/in/config", file_source(source, "lines"))
        call(daemon, "PUT /connectors/out/config", file_sink(output, "lines"))
        source.write_text("first\n")
        wait_for(lambda: output.exists() and output.read_text() == "first\n", "the first line")
        with source.open("a") as file:
            file.write("x" * (9 << 20) + "\nlast\n")

        why = wait_for(lambda: "longer than" in (text := daemon.run("why", "in")[1]) and text, "the hint", interval=0.1)
        self.assertIn("No Connect key sets `plugin_config.long_line`: run `sluice connector show in > in.toml`", why)
        self.assertIn("In Connect, `max_line_bytes` is at its maximum.", why)

        daemon.write("in.toml", daemon.command("connector", "show", "in").replace('long_line = "stop"', 'long_line = "skip"'))
        daemon.command("connector", "apply", daemon.root / "in.toml")
        wait_for(lambda: output.read_text().endswith("last\n"), "the last line")
        self.assertEqual(output.read_text(), "first\nlast\n")
        self.assertEqual(call(daemon, "GET /connectors"), ["out"])


if __name__ == "__main__":
    main()
