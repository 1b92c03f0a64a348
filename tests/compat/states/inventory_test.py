# SPDX-License-Identifier: Apache-2.0
"""Checks that every stateful connector has a sample, and that the table in README.md names exactly the samples and tests that exist."""
import re
import unittest

from tests.compat.states import sample

STATELESS = {"webhook_source", "mqtt_sink", "null_sink", "otlp_sink", "otlp_source"}
BUNDLED = {path.parent.name: path.parent for kind in ("sources", "sinks") for path in sample.ROOT.glob(f"connectors/{kind}/*/CMakeLists.txt")}
# No release has written their state. They need samples as soon as a release's surface names them.
SURFACES = "".join(path.read_text(encoding="utf-8") for path in sample.HERE.parent.glob("*/surface.txt"))
UNRELEASED = {name for name in BUNDLED if f"plugin_config: {name}\t" not in SURFACES}
RELEASED_MIRRORS = set(re.findall(r'^plugin_config: (\w+_sink)\t.*\smode\S*cdc', SURFACES, re.M))


class Inventory(unittest.TestCase):
    def setUp(self):
        table = re.search(r"^\| Connector .*?\n\n", (sample.HERE / "README.md").read_text(encoding="utf-8"), re.M | re.S)[0]
        heading, _, *self.rows = [[cell.strip() for cell in line.strip("|").split("|")] for line in table.strip().splitlines()]
        self.samples = [(connector.strip("`"), sample.HERE / release / name, test.strip("`")) for connector, _, *cells, test in self.rows
                        for release, cell in zip(heading[2:-1], cells, strict=True) for name in re.findall(r"`(.+?)`", cell)]

    def test_lists_every_connector(self):
        self.assertEqual({row[0].strip("`") for row in self.rows if row[0].startswith("`")}, set(BUNDLED))

    def test_every_stateful_connector_has_a_sample(self):
        self.assertEqual(BUNDLED.keys() - {connector for connector, _, _ in self.samples}, STATELESS | UNRELEASED)

    def test_a_stateless_connector_sets_no_state(self):
        self.assertEqual([path for name in STATELESS for path in BUNDLED[name].glob("src/**/*pp") if b"set_state" in path.read_bytes()], [])

    def test_every_mirroring_connector_is_in_a_frozen_mirror(self):
        jobs = [path.stem.split("-") for _, path, _ in self.samples if "-to-" in path.name]
        sinks = {name for name, folder in BUNDLED.items() if re.search(r"^\| `mode` .*`cdc`", (folder / "README.md").read_text(encoding="utf-8"), re.M)}
        self.assertEqual({f"{job[0]}_cdc_source" for job in jobs}, {name for name in BUNDLED if name.endswith("_cdc_source")})
        self.assertEqual({f"{job[2]}_sink" for job in jobs}, sinks & RELEASED_MIRRORS)

    def test_every_sample_is_listed_and_loaded_by_its_test(self):
        self.assertEqual({path for _, path, _ in self.samples}, {path for path in sample.HERE.glob("*/*.json*") if path.name != "log.json"})
        for _, path, test in self.samples:
            self.assertIn(f'"{path.name}"', (sample.HERE / f"{test.removeprefix('States.')}_samples.py").read_text(encoding="utf-8"))


if __name__ == "__main__":
    unittest.main(argv=["inventory_test"])
