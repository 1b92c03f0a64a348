# SPDX-License-Identifier: Apache-2.0
"""Jobs between the source and the sink that the release's `sluice new` wrote, with the source's cursor and the IDs that the sink sent.

The projects are those of tests/compat/RELEASE, unchanged. They use the SDKs of this build.
"""
import json
from urllib.parse import parse_qsl, urlsplit

from tests.compat.sample import extract
from tests.compat.states.staged_job import URL, StagedJob, serve
from tests.support.quiet_server import QuietHandler


class Scaffolds(StagedJob):
    """Each stage adds five items. The last of them is a draft, which the source skips although its cursor passes it."""

    def setUp(self):
        super().setUp()
        self.projects = {kind: f"r{self.release.name}_{kind}" for kind in ("source", "sink")}
        self.jobs = {"shop.toml": "edition = 3\n" + "".join(f'[{kind}]\nplugin = "{name}"\nurl = "{URL}"\ntoken = "example-token"\n'
                                                            for kind, name in self.projects.items())}
        items, events, served = self.items, self.events, self.served = [], {}, []

        class Api(QuietHandler):
            def do_GET(self):
                query = dict(parse_qsl(urlsplit(self.path).query))
                page = [item for item in items if item["id"] > int(query.get("after", 0))][:int(query["limit"])]
                served.extend(item["id"] for item in page if query["limit"] != "1")  # not the connectivity check
                self.reply(200, json.dumps({"items": page}))

            def do_POST(self):
                for event in json.loads(self.read_body()):
                    events.setdefault(event["id"], event["data"])
                self.answer(200)

        serve(self, Api)

    def folders(self):
        raise NotImplementedError

    def variables(self):
        return {f"SLUICE__PLUGINS__PATH__{number}": str(folder) for number, folder in enumerate(self.folders())}

    def add(self, stage):
        self.served.clear()
        self.items += [{"id": n, "name": f"Zürich {n}", "price": 19.9, "draft": n % 5 == 0} for n in range(5 * stage + 1, 5 * stage + 6)]

    def dump(self):
        return dict(self.events)

    def load(self, dump):
        self.events.update(dump)

    def output(self):
        self.assertEqual([data["id"] for data in self.events.values()], [item["id"] for item in self.items if not item["draft"]])
        self.assertGreaterEqual(min(self.served), 15, "the source did not ask for the items after its cursor")
        return list(self.events.values())


class Cpp(Scaffolds):
    file = "scaffolds-cpp.json.xz"

    def folders(self):
        """tests/compat/CMakeLists.txt builds the projects."""
        return [self.build / "tests/compat" / name for name in self.projects.values()]


class Python(Scaffolds):
    file = "scaffolds-python.json.xz"

    def setUp(self):
        super().setUp()
        extract(self.release.parents[1] / self.release.name / "python-scaffolds.tar.xz", self.daemon.root)

    def folders(self):
        return [self.daemon.root / name for name in self.projects.values()]
