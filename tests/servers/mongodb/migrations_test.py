# SPDX-License-Identifier: Apache-2.0
"""A collection that replaces another leaves no copy under its old name."""
from tests.servers.mongodb.mirror_test import SLOW, Shop
from tests.support.command_line import main
from tests.support.waiting import wait_for


class Migrations(Shop):
    def converge(self, targets, kept=()):
        names = self.db.list_collection_names()
        self.await_equal(targets)
        for target in targets:
            def copies(target=target):
                return {name for name in target.client.tables() if "sluice" not in name}

            self.await_streaming(target.system, *names)
            wait_for(lambda: copies() == {*names, *kept}, f"{target.system} to have only {names} and {kept}", interval=0.2)
            if not kept:
                wait_for(lambda target=target: not self.problems(target.system), f"{target.system} to be healthy", interval=0.2)

    def rebuild(self, name, working):
        self.db[name].aggregate([{"$set": {"built": {"$rand": {}}}}, {"$out": working}])

    def test_out_and_rename_with_drop_target_leave_no_copy(self):
        for name in "users", "orders", "items":
            self.fill(name, 3)
        self.rebuild("users", "work")
        self.rebuild("orders", "stage")
        targets = self.mirror("postgres", "mongodb")
        self.daemon.start()
        self.converge(targets)
        self.rebuild("items", "items")
        self.db.work.rename("users", dropTarget=True)
        self.db.orders.drop()
        self.db.stage.rename("orders")
        self.converge(targets)
        for _ in range(10):
            self.rebuild("users", "work")
            self.db.work.rename("users", dropTarget=True)
        self.converge(targets)

    def test_a_collection_that_is_replaced_twice_unseen_leaves_no_copy(self):
        for name in "users", "orders", "items", "items_new":
            self.fill(name, 3)
        self.rebuild("users", "work")
        self.rebuild("orders", "stage")
        targets = self.mirror("postgres", "mongodb")
        self.drain()
        self.db.work.rename("users", dropTarget=True)
        self.rebuild("users", "work")
        self.db.work.rename("users", dropTarget=True)
        self.db.orders.drop()
        self.db.stage.rename("orders")
        self.rebuild("orders", "orders")
        self.db.items_new.drop()
        self.rebuild("items", "items")
        self.drain()
        self.assert_equal(targets)
        for target in targets:
            self.assertEqual({name for name in target.client.tables() if "sluice" not in name}, {"users", "orders", "items", "items_new"})

    def test_a_name_that_is_taken_and_left_before_its_snapshot_leaves_no_copy(self):
        self.fill("users", 3)
        self.db.work.insert_many([{"_id": n, "pad": "x" * 2000} for n in range(8000)])
        targets = self.mirror("postgres")
        self.drain()
        self.db.work.rename("users", dropTarget=True)
        self.fill("work", 3)
        self.job(targets[0], **SLOW)
        self.daemon.start()
        wait_for(lambda: self.daemon.status("postgres_source")["source"]["appended"] > 100, "a part of the snapshot", tolerate=(TypeError,))
        self.db.work.rename("users", dropTarget=True)
        self.converge(targets)

    def test_a_collection_that_is_filled_during_its_snapshot_leaves_no_copy(self):
        self.fill("users", 3)
        targets = self.mirror("postgres", "mongodb")
        self.daemon.start()
        self.converge(targets)
        for batch in range(200):
            self.db.users_new.insert_many([{"_id": (batch * 20 + n) * 7919 % 4001} for n in range(20)])
        self.converge(targets)
        self.db.users_new.rename("users", dropTarget=True)
        self.converge(targets)


if __name__ == "__main__":
    main()
