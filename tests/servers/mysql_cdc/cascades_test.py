# SPDX-License-Identifier: Apache-2.0
"""Cascading foreign keys as bulk changes, and the rate of snapshots. These need a server that does not log cascades."""
import contextlib
import itertools
import threading

from tests.servers.mysql_cdc.job import CaptureCase
from tests.support.command_line import main

DELETES = "ON DELETE CASCADE"


def table(name, parent=None, action=DELETES, rows=9, key="INT"):
    """Row n references row n of the parent."""
    reference = f", CONSTRAINT {name}_up FOREIGN KEY (up) REFERENCES {parent} (id) {action}" if parent else ""
    values = ", ".join(f"({number}, {number})" for number in range(1, rows + 1))
    return f"CREATE TABLE {name} (id {key} PRIMARY KEY, up {key}{reference}); INSERT INTO {name} VALUES {values};"


@contextlib.contextmanager
def steadily(job, statement):
    """Repeats the statement, with a counter for {0}."""
    done = threading.Event()

    def write():
        with job.source.server.connect(job.name) as connection, connection.cursor() as cursor:
            for number in itertools.count(1):
                cursor.execute(statement.format(number))
                if done.wait(0.01):
                    return

    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


class Cascades(CaptureCase):
    whole_transactions = True

    def job(self, script, server=None, **capture):
        return super().job(script, server, **{"mirror_protocol": 3} | capture)

    def follows(self, job, script, *tables):
        """The tables become equal without a snapshot."""
        before = [job.snapshots(name) for name in tables]
        job.source(script)
        job.converges(*tables)
        self.assertEqual([job.snapshots(name) for name in tables], before, script)

    def held(self, job):
        job.settle()
        return {name for name, shown in job.tables(job.source_key).items() if shown["state"] == "held"}

    def test_first_snapshots_end_under_steady_deletes(self):
        rows = 6000
        job = self.job(table("top", rows=rows) + table("middle", "top", rows=rows) + table("bottom", "middle", rows=rows), snapshot_chunk_rows=300)
        with steadily(job, f"DELETE FROM top WHERE id = {{0}} * 3571 % {rows}"):
            job.start().settle()
            job.verify()
        job.converges("top", "middle", "bottom")
        self.assertEqual((job.snapshots("middle"), job.snapshots("bottom"), job.complaints()), (1, 1, []))

    def test_a_tree_is_read_in_one_statement_if_deletes_interrupt_its_chunks(self):
        values = ", ".join(f"({number}, {number + 1 if number % 3 else 'NULL'})" for number in range(6000, 0, -1))
        job = self.job(f"CREATE TABLE tree (id INT PRIMARY KEY, up INT, FOREIGN KEY (up) REFERENCES tree (id) {DELETES});"
                       f"INSERT INTO tree VALUES {values}", snapshot_chunk_rows=50, cascades="snapshot")
        with steadily(job, "DELETE FROM tree WHERE id = {0} * 3"):
            job.start().wait(lambda: job.state(job.source_key, "tree") == "streaming", "a snapshot without a gap")
        job.converges("tree")

    def test_the_keys_of_a_backlog_are_those_of_its_time(self):
        job = self.mirror(table("top") + table("early", "top") + table("late") + table("kept", "top", "ON DELETE SET NULL"))
        with job.down():
            job.source(f"""DELETE FROM top WHERE id = 1; ALTER TABLE early DROP FOREIGN KEY early_up; DELETE FROM top WHERE id = 2;
                SET foreign_key_checks = 0; ALTER TABLE late ADD FOREIGN KEY (up) REFERENCES top (id) {DELETES}; DELETE FROM top WHERE id = 3;
                SET foreign_key_checks = 1; DELETE FROM top WHERE id = 4; ALTER TABLE kept ADD n INT; DELETE FROM top WHERE id = 5;
                CREATE TABLE fresh (id INT PRIMARY KEY, up INT, FOREIGN KEY (up) REFERENCES late (id) {DELETES});
                INSERT INTO fresh SELECT * FROM late; DELETE FROM top WHERE id = 6""")
        tables = ("top", "early", "late", "kept", "fresh")
        job.converges(*tables)
        self.assertEqual([job.snapshots(name) for name in tables], [1, 1, 1, 1, 0])

    def test_the_keys_follow_the_swap_of_an_uncaptured_parent(self):
        job = self.mirror(table("top") + table("items", "top"), exclude_tables=["top"])
        self.follows(job, f"""CREATE TABLE _top_new LIKE top; INSERT INTO _top_new SELECT * FROM top;
            RENAME TABLE top TO _top_old, _top_new TO top;
            ALTER TABLE items DROP FOREIGN KEY items_up, ADD CONSTRAINT _items_up FOREIGN KEY (up) REFERENCES top (id) {DELETES};
            DROP TABLE _top_old; DELETE FROM top WHERE id = 1""", "items")

    def test_a_narrow_parent_has_room_for_many_children(self):
        children = [f"child{number}" for number in range(12)]
        job = self.mirror("CREATE TABLE top (id TINYINT PRIMARY KEY); INSERT INTO top VALUES (1), (2), (3);"
                          + "".join(table(name, "top", rows=3, key="TINYINT") for name in children))
        self.follows(job, "DELETE FROM top WHERE id < 3", *children)

    def test_text_keys_are_compared_as_the_server_does_or_not_at_all(self):
        script = ""
        for name, collation in (("plain", "general_ci"), ("exact", "bin"), ("accented", "general_ci")):
            key = f"VARCHAR(9) COLLATE utf8mb4_{collation}"
            script += table(f"{name}_top", key=key) + table(name, f"{name}_top", f"{DELETES} ON UPDATE CASCADE", key=key)
        job = self.mirror(script + """INSERT INTO plain_top (id) VALUES ('e'), ('f'); INSERT INTO plain VALUES ('a', 'e'), ('b', 'E'), ('c', 'f');
            INSERT INTO exact_top (id) VALUES ('é'), ('É'); INSERT INTO exact VALUES ('a', 'é'), ('b', 'É');
            INSERT INTO accented_top (id) VALUES ('e'); INSERT INTO accented VALUES ('a', 'e')""")
        self.follows(job, "DELETE FROM plain_top WHERE id = 'e'; UPDATE plain_top SET id = 'F' WHERE id = 'f'; DELETE FROM exact_top WHERE id = 'é';"
                          "DELETE FROM accented_top WHERE id = '1'; INSERT INTO accented VALUES ('b', 'é')", "plain", "exact", "accented")
        with job.down():
            job.source("DELETE FROM accented_top WHERE id = 'e'")
        self.assertEqual(self.held(job), {"accented"})

    def test_only_the_tables_without_an_exact_change_are_held(self):
        job = self.mirror(table("top") + table("hidden", "top") + table("below", "hidden") + table("secret", "top") + table("items", "top")
                          + table("cleared", "top", "ON DELETE SET NULL") + table("beyond", "cleared"),
                          exclude_tables=["hidden"], exclude_columns=["secret.up", "cleared.up"])
        self.follows(job, "DELETE FROM top WHERE id = 1", "items")
        self.assertEqual(self.held(job), {"below", "secret"})

    def test_with_a_topic_for_each_table_one_level_is_sent(self):
        self.whole_transactions = False
        job = self.mirror(table("top") + table("middle", "top") + table("bottom", "middle"))
        self.follows(job, "DELETE FROM top WHERE id = 1", "middle")
        self.assertEqual(self.held(job), {"bottom"})

    def test_an_older_protocol_holds_only_the_tables_that_a_key_can_reach(self):
        job = self.mirror(table("top") + table("middle", "top", "ON UPDATE CASCADE") + table("bottom", "middle", f"ON UPDATE CASCADE {DELETES}"),
                          mirror_protocol=2)
        job.source("UPDATE top SET id = 20 WHERE id = 1")
        self.assertEqual(self.held(job), {"middle"})

    def test_the_stream_flows_during_a_throttled_snapshot(self):
        job = self.job(table("items", rows=3000), snapshot_rows_per_second=2).start()
        job.wait(lambda: job.state(job.source_key, "items") == "snapshot", "the snapshot to begin")
        job.others_flow()
        job.wait(lambda: job.target("SELECT count(*) FROM items")[0][0] > 2, "another chunk")
        self.assertEqual(job.state(job.source_key, "items"), "snapshot")


if __name__ == "__main__":
    main()
