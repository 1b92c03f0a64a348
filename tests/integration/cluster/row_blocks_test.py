# SPDX-License-Identifier: Apache-2.0
"""Row blocks in a cluster: kills, a replaced node, a Kafka client, and a backup."""
import random
import time

from tests.support.block_job import BlockJob, block_entries
from tests.support.cluster import ClusterTest, Node, eventually
from tests.support.command_line import BUILD, main
from tests.support.kafka_listener import KafkaCluster, kafka_address, kcat
from tests.support.seed import choose_seed


class RowBlocks(ClusterTest):
    def setUp(self):
        self.cluster.remove()
        self.cluster = KafkaCluster(BUILD)
        self.nodes = self.cluster.nodes

    def test_every_reader_gets_each_line_once(self):
        dice = random.Random(choose_seed())
        n1, _, n3 = self.nodes
        job = BlockJob(self.cluster)
        self.cluster.form()
        for node in dice.sample(self.nodes * 2, 6):
            for count in dice.sample([1, 3, 40, 900, 11_000], 5):
                job.write(count)
                time.sleep(dice.random() / 50)
            node.kill()
            self.cluster.start()
        n3.stop()
        n3.wipe()
        n3.cli("cluster", "join")
        self.cluster.start()
        job.check()

        first = dice.randrange(len(job.lines))
        host, port = kafka_address(n1)
        fetched = kcat(f"{host}:{port}", "-C", "-e", "-t", "s.lines", "-o", str(first), "-f", "%o %h %s\\n").splitlines()
        self.assertTrue(fetched == [f"{offset} file.path={job.input} {line}" for offset, line in enumerate(job.lines)][first:], fetched[:3])

        backup = self.cluster.root / "backup"
        self.assertGreater(block_entries(n3, backup), 0)
        restored = Node(BUILD, self.cluster.root / "restored", "")
        restored.cli("restore", backup)
        restored.start()
        self.addCleanup(restored.kill)
        eventually(restored.is_ready, "the restored node")
        self.assertTrue(restored.records("s/lines") == n1.records("s/lines"))


if __name__ == "__main__":
    main()
