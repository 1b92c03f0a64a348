# SPDX-License-Identifier: Apache-2.0
"""The example sources read a newest-first API with child resources, rotating tokens and a rate limit, through kills, and miss nothing.

Usage: feed_test.py BUILD
"""
import json
import random
import shutil
import tempfile
import unittest
from pathlib import Path

from sluice.mock_api import FAULTS, MockApi, OauthServer

from tests.integration.scaffold import scaffold_test
from tests.support.command_line import BUILD, main
from tests.support.connector_files import toml
from tests.support.daemon import Daemon
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for

EXAMPLES = Path(__file__).resolve().parents[3] / "sdk/examples"
KILLS = 6
LINES_MAX = 59


class Feed(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        scratch = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="sluice-feed-"))
        prefix, compilers = scaffold_test.installed([BUILD], scratch)
        world = scaffold_test.World(f"{scratch}/world", prefix, compilers[0])
        configure, build, *_ = world.scaffold("source", "feed_source")
        project = Path(world.folder) / "feed_source"
        shutil.rmtree(project / "src")
        (project / "src").mkdir()
        shutil.copy(f"{prefix}/share/sluice/examples/feed_source.cpp", project / "src")
        world.run(f"{configure} -DBUILD_TESTING=OFF")
        world.run(build)
        cls.plugins = {"cpp": project / "build/feed_source.so", "python": Path(shutil.copy(f"{prefix}/share/sluice/examples/feed_source.py", scratch))}

    def connector(self, key, language, api):
        oauth = api.oauth
        settings = {"url": api.url, "max_requests_per_second": 150,
                    "oauth2": {"token_url": f"{api.url}/oauth/token", "client_id": oauth.client_id, "client_secret": oauth.client_secret,
                               "refresh_token": oauth.first_refresh_token}}
        return (f'key = "{key}"\ntype = "source"\nplugin = "{self.plugins[language]}"\nstreams = [{{ stream = "{key}", topic = "items" }}]\n'
                f"plugin_config = {toml(settings)}\n")

    def start(self, files):
        self.daemon = self.enterContext(Daemon(BUILD, files))
        self.daemon.write("sluice.toml", self.daemon.read("sluice.toml") + 'python = "/usr/bin/python3"\n')  # it has Debian's httpx
        return self.daemon

    def latest(self, topic):
        lines = self.daemon.run("consume", topic, "--payloads")[1].splitlines()
        return {row["id"]: row for row in map(json.loads, lines)}

    def missing(self, key, api):
        items, comments = self.latest(f"{key}/items"), self.latest(f"{key}/comments")
        return ([item for item in api.items if items.get(item["id"]) != item]
                + [comment for listed in api.comments.values() for comment in listed if comments.get(comment["id"]) != comment])

    @staticmethod
    def change(api, chance):
        for _ in range(20):
            api.add(name="new")
            api.add_comment(chance.choice(api.items)["id"], text="late")
            api.update(chance.choice(api.items)["id"], name=f"edit {chance.random()}")
        api.delete(chance.choice(api.items)["id"])

    def test_each_is_shorter_than_60_lines(self):
        self.assertEqual({path.name: len(path.read_text().splitlines()) <= LINES_MAX for path in EXAMPLES.glob("feed_source.*")},
                         {"feed_source.cpp": True, "feed_source.py": True})

    def test_kills_miss_nothing(self):
        chance = random.Random(choose_seed())
        # The server's limit is lower than the configured one, so the sources also meet 429.
        apis = {key: self.enterContext(MockApi(paging="token", newest_first=True, oauth=OauthServer(lifetime=2), requests_per_second=60))
                for key in self.plugins}
        for api in apis.values():
            for number in range(330):
                item = api.add(name="old")
                for _ in range(230 if number % 150 == 0 else number % 3):
                    api.add_comment(item["id"], text="early")
        daemon = self.start({key: self.connector(key, key, api) for key, api in apis.items()})
        for _ in range(KILLS):
            wanted = {key: len(api.history) + chance.randrange(2, 70) for key, api in apis.items()}
            daemon.start()
            for api in apis.values():
                self.change(api, chance)
                api.failures.append(chance.choice(list(FAULTS)))
            wait_for(lambda wanted=wanted: all(len(api.history) >= wanted[key] for key, api in apis.items()), "more requests")
            daemon.kill()
        daemon.start()
        for key, api in apis.items():
            wait_for(lambda key=key, api=api: not self.missing(key, api), f"all records of {key}", 300, interval=0.5)
            api.add(name="committed late", updated=api.items[0]["updated"] - 2)
            wait_for(lambda key=key, api=api: not self.missing(key, api), f"the late item of {key}", 300, interval=0.5)
            wait_for(lambda key=key: daemon.status(key)["health"] == "healthy", f"{key} to be healthy")
            self.assertGreater(api.oauth.grants, 2)
            self.assertFalse(api.oauth.revoked)
        shown = daemon.log() + "".join(daemon.output(*words, key) for key in apis for words in (("state", "show"), ("why",), ("connector", "logs")))
        self.assertEqual([token for api in apis.values() for token in api.oauth.issued if token in shown], [])

    def test_doctor_spends_no_token_and_the_other_language_continues_the_login(self):
        api = self.enterContext(MockApi(paging="token", newest_first=True, oauth=OauthServer(single_use=True)))
        api.add(name="first")
        daemon = self.start({})
        for language in ("python", "cpp"):
            daemon.deploy("feed", self.connector("feed", language, api))
            requests = len(api.history)
            self.assertIn("could spend its refresh token", daemon.output("doctor"))
            self.assertEqual(len(api.history), requests)
            daemon.cli("run", "--until-drained", "--strict", "--fresh")
            api.oauth.expire_access_tokens()
        self.assertEqual((api.oauth.grants, api.oauth.revoked), (2, False))


if __name__ == "__main__":
    main()
