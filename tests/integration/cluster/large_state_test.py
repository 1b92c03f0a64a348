# SPDX-License-Identifier: Apache-2.0
"""A large source state is stored as patches, and stays in step with its records through failovers and a restore."""
from tests.support import large_state
from tests.support.cluster import ClusterTest, Node
from tests.support.command_line import BUILD, main


class LargeState(ClusterTest):
    def test_failovers_with_several_partitions(self):
        large_state.deploy(self.cluster, partitions=3)
        self.cluster.form()
        self.assertLess(large_state.await_records(self.nodes[0], 60), large_state.STATE_BYTES_MIN / 2)

        owner = self.cluster.owner("bookmarks")
        owner.kill()
        large_state.await_records(self.cluster.others(owner)[0], 20)
        self.cluster.kill_all()
        self.cluster.start()
        large_state.await_records(owner, 20)
        large_state.check_every_step_once(owner)

    def test_a_restored_source_continues_after_its_last_record(self):
        text = large_state.deploy(self.cluster, partitions=1)
        self.cluster.form()
        large_state.await_records(self.nodes[0], 20)
        backup = self.cluster.root / "backup"
        self.nodes[1].cli("backup", backup)
        self.cluster.stop()

        node = Node(BUILD, self.cluster.root / "restored", "")
        node.cli("restore", backup)
        node.deploy("bookmarks", text)
        node.start()
        self.addCleanup(node.kill)
        large_state.await_records(node, 10)
        large_state.check_every_step_once(node)


if __name__ == "__main__":
    main()
