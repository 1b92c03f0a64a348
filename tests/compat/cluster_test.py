# SPDX-License-Identifier: Apache-2.0
"""Starts three nodes from the cluster data and the cluster backup of the releases. Usage: cluster_test.py BUILD"""
import shutil

from tests.compat import sample
from tests.support.command_line import main


class ClusterOfAeaeaf7(sample.SampleTest):
    def test_after_a_kill(self):
        self.check(self.three_nodes("cluster-killed.tar.xz"))


class ClusterOf3522de02(ClusterOfAeaeaf7):
    release, feature_level = "3522de02", 2


class ClusterBackupOf3522de02(sample.KafkaSampleTest):
    def test_restored_as_a_cluster(self):
        cluster = self.three_nodes("cluster-killed.tar.xz")
        first, *others = cluster.nodes
        for node in cluster.nodes:
            shutil.rmtree(node.data)
        sample.extract(self.archive("backup-cluster.tar.xz"), first.root)
        first.cli("backup", "--verify", "backup")
        first.cli("restore", "backup")
        for node in others:
            shutil.copytree(first.data, node.data)
            node.cli("cluster", "grow")
        self.check(cluster)


class ClusterOf055c8a1a(ClusterOfAeaeaf7):
    release, feature_level = "055c8a1a", 3


class ClusterBackupOf055c8a1a(ClusterBackupOf3522de02):
    release, feature_level = "055c8a1a", 3


class ClusterOf159045b9(ClusterOfAeaeaf7):
    release, feature_level = "159045b9", 4


class ClusterBackupOf159045b9(ClusterBackupOf3522de02):
    release, feature_level = "159045b9", 4


class ClusterOfD7eadeb5(ClusterOfAeaeaf7):
    release, feature_level = "d7eadeb5", 5


class ClusterBackupOfD7eadeb5(ClusterBackupOf3522de02):
    release, feature_level = "d7eadeb5", 5


if __name__ == "__main__":
    main()
