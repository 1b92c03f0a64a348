# SPDX-License-Identifier: Apache-2.0
"""Verifies and restores backups written by the releases. Usage: backup_test.py BUILD"""
import json
import shutil

from tests.compat import sample
from tests.support.command_line import main


class BackupTest(sample.SampleTest):
    def setUp(self):
        """The backups were taken from this sample, which also has the connector files and the expected records."""
        self.cluster = self.single_node("data-clean.tar.xz")
        self.node = self.cluster.nodes[0]

    def replace_data_with(self, archive):
        shutil.rmtree(self.node.data)
        sample.extract(self.archive(archive), self.node.root)

    def restore(self, source):
        if source == "backup":
            self.assertIn(f"{self.topics} topic(s), {self.partitions} partition(s)", self.node.cli("backup", "--verify", source))
        summary = json.loads(self.node.cli("restore", source, "--json"))
        self.assertEqual((summary["topics"], summary["partitions"]), (self.topics, self.partitions))
        self.node.cli("log", "verify", "data", "--runtime-dir", self.cluster.runtime_dir)
        self.check(self.cluster)


class BackupsOfAeaeaf7(BackupTest):
    topics, partitions = 8, 9

    def test_a_backup_of_a_running_daemon(self):
        self.replace_data_with("backup-online.tar.xz")
        self.restore("backup")

    def test_a_backup_of_a_stopped_daemon(self):
        self.replace_data_with("backup-offline.tar.xz")
        self.restore("backup")

    def test_a_plain_copy_of_a_data_directory(self):
        self.node.data.rename(self.node.root / "copy")
        self.restore("copy")

    def test_a_data_directory_that_was_rolled_back(self):
        self.node.cli("restore", "--in-place")
        self.check(self.cluster)

    def test_a_corrupt_backup_is_refused(self):
        self.replace_data_with("backup-online.tar.xz")
        segment = max(self.node.root.glob("backup/groups/*/*.log"), key=lambda path: path.stat().st_size)
        content = bytearray(segment.read_bytes())
        content[len(content) // 2] ^= 0xFF
        segment.write_bytes(content)
        self.assertIn(segment.parent.name, self.node.cli("restore", "backup", code=1))
        self.assertFalse((self.node.data / "format").exists())


class BackupsOf3522de02(sample.KafkaSampleTest, BackupTest):
    topics, partitions = 10, 11

    def test_a_backup_of_a_running_daemon(self):
        self.replace_data_with("backup-online.tar.xz")
        self.restore("backup")

    def test_a_backup_of_a_stopped_daemon(self):
        self.replace_data_with("backup-offline.tar.xz")
        self.restore("backup")

    def test_a_backup_of_a_cluster(self):
        sample.extract(self.archive("cluster-killed.tar.xz"), self.node.root, "expected.ndjson")
        self.load_expected(self.node.root)
        self.replace_data_with("backup-cluster.tar.xz")
        self.restore("backup")


class BackupsOf055c8a1a(sample.ApiSampleTest, BackupTest):
    """cluster_test.py restores the backup of the cluster."""

    topics, partitions = 12, 14

    def test_a_backup_of_a_running_daemon(self):
        self.replace_data_with("backup-online.tar.xz")
        self.restore("backup")

    def test_a_backup_of_a_stopped_daemon(self):
        self.replace_data_with("backup-offline.tar.xz")
        self.restore("backup")


class BackupsOf159045b9(BackupsOf055c8a1a):
    release, feature_level = "159045b9", 4


class BackupsOfD7eadeb5(sample.TransactionSampleTest, BackupsOf055c8a1a):
    topics, partitions = 13, 15


if __name__ == "__main__":
    main()
