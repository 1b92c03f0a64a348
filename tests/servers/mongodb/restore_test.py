# SPDX-License-Identifier: Apache-2.0
"""Restores of the source, for a user with only the role `read`. A mirror reloads, any other job stops, and neither does so without cause."""
import base64
import json
import shutil
import signal

import bson
import pymongo

from tests.servers.mongodb import adapter
from tests.servers.mongodb.deployments import Backup, Deployment, primary_of
from tests.servers.mongodb.mirror_case import MirrorCase
from tests.servers.mongodb.replica_set import ReplicaSet, running
from tests.servers.mongodb_source.adapter import ShortOplog
from tests.support.catalogue import PASSWORD, run
from tests.support.command_line import main
from tests.support.connector_files import job_section
from tests.support.faulty_proxy import FaultyProxy
from tests.support.waiting import wait_for

SLOW = {"rate_limit": {"records_per_second": 100}, "batching": {"max_records": 20}}
RESTORED = "restored or replaced"


class Standalone(adapter.Server):
    def command(self):
        return [word for word in super().command() if word != "--auth"]


class RestoreCase(MirrorCase):
    def add_reader(self, port):
        self.db.command("createUser", "reader", pwd=PASSWORD, roles=["read"])
        self.source = {"url": f"mongodb://reader:{PASSWORD}@127.0.0.1:{port}/shop"}

    def stored_state(self, key):
        return json.loads(self.daemon.run_json("state", "show", key)["state"]["bytes"])

    def roll_oplog(self):
        """Waits until the primary's oplog has dropped every write so far."""
        last = self.now()

        def is_forgotten():
            self.db.client.other.filler.replace_one({}, {"text": str(bson.ObjectId()) * 1000}, upsert=True)
            return self.db.client.local["oplog.rs"].find_one()["ts"] > last

        wait_for(is_forgotten, "the oplog to drop the last event", seconds=300, interval=0.2)

    def assert_reloads(self, count, snapshots):
        self.assertEqual((self.daemon.log().count(RESTORED), self.daemon.log().count("reading the snapshot")), (count, snapshots))

    def now(self):
        return wait_for(lambda: self.db.command("ping").get("operationTime"), "the server to load its signing keys", interval=0.2)

    def await_idle_seconds(self):
        last = self.now()
        wait_for(lambda: self.now().time > last.time + 3, "the last write to age", interval=0.5)

    def await_idle_position(self, key):
        """Waits until the stored token names only a time, which is later than every write so far."""
        now = self.now()

        def token():
            state = self.stored_state(key)
            return bson.decode(base64.b64decode(state.get("resume_token") or state["token"]))["_data"]

        wait_for(lambda: int(token()[2:10], 16) > now.time + 1, "the token of an idle stream", interval=0.5, tolerate=(TypeError, KeyError))

    def await_records(self, key, count):
        wait_for(lambda: self.daemon.status(key)["source"]["appended"] >= count, f"{count} records", tolerate=(TypeError,))

    def start_mirror(self, *systems):
        targets = self.mirror(*systems)
        self.daemon.start()
        self.await_equal(targets)
        return targets

    def lose_orders(self, targets):
        self.db.orders.delete_many({"_id": {"$lt": 2}})
        self.db.orders.insert_one({"_id": "lost"})
        self.await_equal(targets)
        for target in targets:
            self.await_idle_position(f"{target.system}_source")

    def deploy_events(self, **settings):
        self.daemon.deploy("events", "edition = 4\n" + job_section("source", "mongodb_source", **self.source, database="shop", **settings) +
                           job_section("sink", "file_sink", path=self.daemon.root / "events.json"))


class Restored(RestoreCase):
    kind = ReplicaSet

    def setUp(self):
        self.server = self.enterContext(running(self.kind))
        super().setUp()
        self.open_shop()
        self.add_reader(self.server.port)
        self.db.orders.insert_many([{"_id": n} for n in range(3)])

    def open_shop(self):
        self.server.wait_for_primary()
        self.db = self.enterContext(self.server.client()).shop

    def restore(self, backup):
        backup.restore()
        self.open_shop()

    def restart(self):
        self.server.stop()
        self.server.start()
        self.open_shop()


class Mirrors(Restored):
    def test_a_restore_while_the_job_runs_is_reloaded_once(self):
        targets = self.start_mirror("postgres", "mongodb")
        backup = Backup([self.server])
        self.lose_orders(targets)
        self.restore(backup)
        self.await_equal(targets)
        self.restart()
        self.db.orders.insert_one({"_id": "later"})
        self.await_equal(targets)
        for target in targets:
            self.await_streaming(target.system, "orders")
            self.assertEqual(self.problems(target.system), [])
        self.assert_reloads(2, snapshots=4)

    def test_a_restore_while_the_job_is_stopped_is_reloaded(self):
        targets = self.start_mirror("postgres")
        backup = Backup([self.server])
        self.lose_orders(targets)
        self.daemon.kill()
        self.restore(backup)
        self.assertIn(RESTORED, self.drain())
        self.assert_equal(targets)

    def test_a_backup_from_before_the_job_is_restored_during_the_first_snapshot(self):
        self.db.orders.insert_many([{"_id": n} for n in range(3, 3000)])
        backup = Backup([self.server])
        self.db.orders.delete_one({"_id": 0})
        self.await_idle_seconds()
        (target,) = self.mirror("postgres", **SLOW)
        self.daemon.start()
        self.await_records("postgres_source", 100)
        self.daemon.stop()
        self.restore(backup)
        self.job(target)
        self.assertIn(RESTORED, self.drain())
        self.assert_equal([target])

    def test_a_lookup_that_was_ahead_of_the_stream_is_undone(self):
        (target,) = self.mirror("postgres")
        self.drain()
        self.db.orders.update_one({"_id": 0}, {"$set": {"state": "paid"}})
        self.db.orders.insert_many([{"_id": n} for n in range(3, 6000)])
        backup = Backup([self.server])
        self.db.orders.update_one({"_id": 0}, {"$set": {"state": "lost"}})
        self.await_idle_seconds()
        self.job(target, **SLOW)
        self.daemon.start()
        wait_for(lambda: target.client.sql("SELECT _id FROM orders WHERE doc->>'state' = 'lost'"), "the later version")
        self.daemon.kill()
        self.restore(backup)
        self.job(target)
        self.assertIn(RESTORED, self.drain())
        self.assert_equal([target])

    def test_a_state_with_a_single_landmark_is_checked(self):
        targets = self.start_mirror("postgres")
        backup = Backup([self.server])
        self.lose_orders(targets)
        self.daemon.command("connector", "pause", "postgres_source")
        wait_for(lambda: self.daemon.status("postgres_source")["state"] == "paused", "the paused source")
        shown, state = self.daemon.run_json("state", "show", "postgres_source"), self.stored_state("postgres_source")
        state["landmark"] |= state["landmark"].pop("shards")[""]
        shown["state"]["bytes"] = json.dumps(state)
        self.daemon.command("state", "import", "postgres_source", stdin=json.dumps(shown))
        self.restore(backup)
        self.daemon.command("connector", "resume", "postgres_source")
        self.await_equal(targets)

    def test_mongorestore_replaces_the_rows(self):
        targets = self.start_mirror("postgres")
        login = ["--uri", self.server.login_uri, "--authenticationDatabase=admin", f"--archive={self.daemon.root / 'dump'}"]
        run(adapter.PROGRAMS / "mongodump", *login, "--db=shop")
        for options in [], ["--preserveUUID"]:
            self.lose_orders(targets)
            run(adapter.PROGRAMS / "mongorestore", *login, "--drop", *options)
            self.await_equal(targets)
        self.assertEqual(sorted(row["_id"] for row in targets[0].client.sql("SELECT _id FROM orders")), ["0", "1", "2"])

    def test_a_new_replica_set_with_the_old_files_is_reloaded(self):
        """MongoDB's manual restores a backup like this. The collections keep their UUIDs, and the new oplog accepts any earlier time."""
        targets = self.start_mirror("postgres")
        backup = Backup([self.server])
        self.lose_orders(targets)
        self.daemon.stop()
        self.restore(backup)
        self.server.stop(signal.SIGTERM)  # a standalone server would not replay the oplog
        standalone = Standalone(self.server.directory)
        self.addCleanup(standalone.stop)
        standalone.start()
        with pymongo.MongoClient("127.0.0.1", standalone.port) as client:
            client.drop_database("local")
        standalone.stop(signal.SIGTERM)
        self.server.start()
        with self.server.client() as client:
            client.admin.command("replSetInitiate", {"_id": "rs0", "members": [{"_id": 0, "host": f"127.0.0.1:{self.server.port}"}]})
        self.open_shop()
        self.assertIn(RESTORED, self.drain())
        self.assert_equal(targets)

    def test_a_new_replica_set_with_other_documents_is_reloaded(self):
        self.deploy_events()
        targets = self.start_mirror("postgres")
        for key in "postgres_source", "events_source":
            self.await_idle_position(key)
        self.daemon.stop()
        self.server.stop()
        shutil.rmtree(self.server.directory / "data")
        (self.server.directory / "data").mkdir()
        self.server.start()
        self.server.provision()
        self.open_shop()
        self.db.command("createUser", "reader", pwd=PASSWORD, roles=["read"])
        self.db.orders.insert_one({"_id": "new"})
        self.daemon.start()
        self.await_equal(targets)
        wait_for(lambda: RESTORED in str(self.daemon.status("events_source")["last_error"]), "the other job to stop")


class LastMoment(Restored):
    """A read shows a change from just after the backup, and the server is lost before its stream has sent that change."""

    def setUp(self):
        super().setUp()
        self.proxy = self.enterContext(FaultyProxy())
        self.source = self.proxy.reroute(self.source)

    def lose_the_next_read(self, target, has_sent):
        backups, is_cut = [], []

        def intercept(link, data):
            if b"\x02find\0" in data and not backups:
                backups.append(Backup([self.server]))
                self.db.orders.update_one({"_id": 0}, {"$set": {"state": "lost"}})
                self.db.orders.with_options(write_concern=pymongo.WriteConcern("majority")).delete_one({"_id": 1})
            elif is_cut or (backups and b"\x12getMore\0" in data):
                is_cut.append(link)
                link.reset()

        self.proxy.before_forwarding = intercept
        self.daemon.start()
        wait_for(lambda: is_cut and has_sent(), "the result of the read", tolerate=(TypeError,))
        self.daemon.kill()
        self.proxy.before_forwarding = lambda link, data: None
        self.restore(backups[0])
        output = self.drain()
        self.assert_equal([target])
        self.assertIn(RESTORED, output)

    def test_in_a_snapshot(self):
        self.lose_the_next_read(*self.mirror("postgres"), lambda: self.daemon.status("postgres_source")["source"]["appended"] >= 3)

    def test_in_a_lookup(self):
        (target,) = self.mirror("postgres")
        self.drain()
        self.db.orders.update_one({"_id": 0}, {"$set": {"state": "paid"}})
        self.lose_the_next_read(target, lambda: target.client.sql("SELECT _id FROM orders WHERE doc->>'state' = 'lost'"))


class Quiet(Restored):
    """The last change has left the oplog before the job starts."""

    kind = ShortOplog

    def setUp(self):
        super().setUp()
        self.backup = Backup([self.server])
        self.db.orders.delete_one({"_id": 0})
        self.roll_oplog()

    def test_a_restore_is_told_from_a_restart(self):
        self.deploy_events()
        targets = self.start_mirror("postgres")
        self.restart()
        for key in "postgres_source", "events_source":
            self.await_idle_position(key)
        self.assert_reloads(0, snapshots=1)
        self.restore(self.backup)
        self.await_equal(targets)
        wait_for(lambda: RESTORED in str(self.daemon.status("events_source")["last_error"]), "the other job to stop")

    def test_writes_after_the_restore_do_not_hide_it(self):
        targets = self.mirror("postgres")
        self.drain()
        self.restore(self.backup)
        self.db.orders.insert_many([{"_id": n} for n in range(3, 500)])
        output = self.drain()
        self.assert_equal(targets)
        self.assertIn(RESTORED, output)

    def test_an_oplog_that_rolls_on_is_no_restore(self):
        targets = self.start_mirror("postgres")
        self.roll_oplog()
        self.await_idle_position("postgres_source")
        self.restart()
        self.db.orders.insert_one({"_id": "later"})
        self.await_equal(targets)
        self.assert_reloads(0, snapshots=1)

    def test_a_server_that_refuses_explain_is_mirrored(self):
        targets = self.mirror("postgres")
        self.drain()
        self.db.client.admin.command("configureFailPoint", "failCommand", mode="alwaysOn", data={"failCommands": ["explain"], "errorCode": 115})
        targets += self.mirror("mongodb")
        self.assertNotIn(RESTORED, self.drain())
        self.assert_equal(targets)


class QuietFailover(RestoreCase):
    def test_a_member_with_a_longer_oplog_is_no_restore(self):
        deployment = self.enterContext(Deployment())
        members = [deployment.launch(adapter.PROGRAMS / "mongod", "--dbpath=data", "--replSet=rs", "--wiredTigerCacheSizeGB=0.5", "--syncdelay=1",
                                     f"--oplogSize={size}", "--setParameter=periodicNoopIntervalSecs=1") for size in (1, 100)]
        members[0].admin("replSetInitiate", {"_id": "rs", "members": [{"_id": n, "host": each.address} for n, each in enumerate(members)]})
        self.assertIs(primary_of(members), members[0])
        self.source = {"url": f"mongodb://{members[0].address},{members[1].address}/shop?replicaSet=rs"}
        self.db = self.enterContext(pymongo.MongoClient(self.source["url"], w=2)).shop
        self.db.orders.insert_many([{"_id": n} for n in range(3)])
        self.roll_oplog()
        targets = self.start_mirror("postgres")
        self.assertEqual(self.stored_state("postgres_source")["landmark"]["shards"][""]["time"], 0)
        members[0].admin("replSetStepDown", 300, secondaryCatchUpPeriodSecs=60)
        self.assertIs(primary_of(members), members[1])
        self.daemon.kill()
        self.db.orders.insert_one({"_id": "later"})
        self.daemon.start()
        self.await_equal(targets)
        self.assert_reloads(0, snapshots=1)


class OtherEnvelopes(Restored):
    def test_a_restore_stops_the_source_until_it_starts_over(self):
        self.deploy_events(pipeline='[{"$project": {"documentKey": 1, "ns": 1, "wallTime": "$$NOW"}}]')
        self.daemon.start()
        self.await_records("events_source", 3)
        backup = Backup([self.server])
        self.db.orders.delete_one({"_id": 0})
        self.await_idle_position("events_source")
        self.restart()
        self.db.orders.delete_one({"_id": 1})
        self.await_idle_position("events_source")
        self.restore(backup)
        self.daemon.wait_for_log(RESTORED)
        self.daemon.stop()
        self.assertIn("sluice state reset events_source", self.drain(code=1))
        self.deploy_events(position_name="again")
        self.drain()
        self.assertEqual([json.loads(line)["documentKey"]["_id"] for line in self.daemon.read("events.json").splitlines()], [0, 1, 2, 0, 1, 0, 1, 2])


class Unchanged(Restored):
    kind = ShortOplog

    def test_restarts_are_no_restore_even_when_the_last_event_has_left_the_oplog(self):
        self.deploy_events()
        targets = self.start_mirror("postgres")
        self.db.other.insert_one({})
        self.db.other.rename("orders", dropTarget=True)
        self.await_equal(targets)
        self.await_streaming("postgres", "orders")
        snapshots = self.daemon.log().count("reading the snapshot")

        def restart():
            self.restart()
            for key in "postgres_source", "events_source":
                self.await_idle_position(key)

        restart()
        self.roll_oplog()
        restart()
        self.db.orders.insert_one({"_id": "later"})
        self.await_equal(targets)
        wait_for(lambda: "later" in self.daemon.read("events.json"), "the event")
        self.assertNotIn(RESTORED, self.daemon.log())
        self.assertEqual(self.daemon.log().count("reading the snapshot"), snapshots)
        self.assertEqual(self.problems("events"), [])

    def test_a_search_of_the_oplog_that_takes_too_long_is_given_up(self):
        self.deploy_events(snapshot=False)
        self.db.client.admin.command("configureFailPoint", "failCommand", mode={"skip": 1}, data={"failCommands": ["aggregate"], "errorCode": 50})
        self.daemon.start()
        self.await_idle_position("events_source")
        self.db.orders.insert_one({"_id": "later"})
        wait_for(lambda: "later" in self.daemon.read("events.json"), "the event", tolerate=(FileNotFoundError,))
        self.assertEqual((self.daemon.status("events_source")["last_error"], self.problems("events")), (None, []))

    def test_the_collection_of_the_last_event_can_be_deselected(self):
        (target,) = self.mirror("postgres")
        self.deploy_events()
        self.daemon.start()
        self.await_equal([target])
        self.db.logs.insert_one({})
        for key in "postgres_source", "events_source":
            self.await_idle_position(key)
        self.daemon.stop()
        self.job(target, exclude_tables=["logs"])
        self.deploy_events(collection="orders")
        self.db.orders.insert_one({"_id": "later"})
        self.assertNotRegex(self.drain(), f"{RESTORED}|reading the snapshot")
        self.assert_equal([target], "orders")
        self.assertIn("later", self.daemon.read("events.json"))


if __name__ == "__main__":
    main()
