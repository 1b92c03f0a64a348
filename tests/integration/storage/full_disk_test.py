# SPDX-License-Identifier: Apache-2.0
"""Daemons on small file systems that fill up. Run it under `unshare --map-root-user --mount`."""
import contextlib
import shutil
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.integration.storage.storage_fixture import MIB, append, first_offset, metric, problems
from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import ApiError, Daemon

DISK_BYTES = 16 * MIB
RECORD = "x" * 200_000
TOPIC = {"segment_bytes": MIB, "compression": "none"}


def mount_small_disk(test, daemon, size=DISK_BYTES):
    daemon.data.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size},mode=700", "tmpfs", daemon.data], check=True)
    test.addCleanup(subprocess.run, ["umount", "--lazy", daemon.data], check=True)


def free(daemon):
    return shutil.disk_usage(daemon.data).free


def occupy(daemon, leave=0):
    """Another program takes the free space."""
    with (daemon.data / "other").open("ab", buffering=0) as file, contextlib.suppress(OSError):
        file.write(bytes(max(free(daemon) - leave, 0)))


def append_until_rejected(daemon):
    for count in range(2 * DISK_BYTES // len(RECORD)):
        try:
            append(daemon, RECORD)
        except ApiError as error:
            assert error.code == "log.storage_full", error
            assert "disk space" in str(error), error
            return count
    raise AssertionError("the disk did not fill up")


class Standalone(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD))
        self.daemon.api_socket = self.daemon.data / "sluice.sock"
        mount_small_disk(self, self.daemon)
        self.addCleanup(self.daemon.kill)
        self.daemon.start()
        self.daemon.post("topics", name="s/t", **TOPIC)
        # The first sample precedes the daemon's own files, which exceed the safety margin of so small a disk.
        eventually(lambda: self.daemon.get("nodes")["nodes"][0]["disk"]["free_bytes"] <= free(self.daemon), "a sample of the free space")

    def next_offset(self):
        return self.daemon.get("topics/s/t")["partitions"][0]["next_offset"]

    def test_a_fast_writer_leaves_the_reserve_and_retention_frees_space(self):
        count = append_until_rejected(self.daemon)
        self.assertGreater(free(self.daemon), 0)
        self.assertTrue((self.daemon.data / "reserve").exists())
        self.assertEqual(self.daemon.stop(), 0)
        self.daemon.start()
        self.assertEqual((first_offset(self.daemon), self.next_offset()), (0, count))
        # A running daemon needs more free space to accept writes again than a new one does, so a few more records may fit.
        count += append_until_rejected(self.daemon)
        self.assertEqual(self.next_offset(), count)
        self.assertGreater(free(self.daemon), 0)
        self.assertTrue((self.daemon.data / "reserve").exists())
        self.daemon.cli("topic", "retention", "s/t", "--bytes", "2MiB")
        eventually(lambda: append(self.daemon, RECORD), "a write")

    def test_a_start_on_a_full_disk_uses_the_reserve_and_a_purge_frees_space(self):
        append_until_rejected(self.daemon)
        self.assertEqual(self.daemon.stop(), 0)
        occupy(self.daemon)
        self.daemon.start()
        self.assertNotEqual(self.daemon.port(), 0)
        self.assertIn("sluice topic purge", self.daemon.latest_log())
        self.daemon.cli("topic", "purge", "s/t", "--yes")
        eventually(lambda: append(self.daemon, RECORD), "a write")
        eventually((self.daemon.data / "reserve").exists, "the reserve")

    def test_a_purge_that_is_the_first_write_to_find_the_disk_full_uses_the_reserve(self):
        for _ in range(10):
            append(self.daemon, RECORD)
        occupy(self.daemon)
        self.daemon.post("topics/s/t/purge")
        self.assertEqual(first_offset(self.daemon), 10)
        eventually(lambda: append(self.daemon, RECORD), "a write")

    def test_status_reports_the_disk_until_there_is_space(self):
        self.assertRegex(self.daemon.cli("status"), r"local +up +\S+ +ok .* 1.0 MiB +256.0 KiB")
        for leave, state in (600 << 10, "low"), (0, "full"):
            occupy(self.daemon, leave)
            eventually(lambda state=state: self.daemon.get("nodes")["nodes"][0]["disk"]["state"] == state, f"a {state} disk")
            self.assertRegex(self.daemon.cli("status", code=1), rf"(?s)local +up +\S+ +{state} .*Free disk space")
        (self.daemon.data / "other").unlink()
        eventually(lambda: self.daemon.run("status")[0] == 0, "enough space")

    def test_a_purge_gets_past_a_write_that_waits_for_space(self):
        for _ in range(10):
            append(self.daemon, RECORD)
        with ThreadPoolExecutor(1) as pool:
            occupy(self.daemon)
            # It waits in the log if it comes before the next sample of the free space, and is purged. Otherwise it is retried after the purge.
            write = pool.submit(append, self.daemon, RECORD[:100_000])
            eventually(lambda: metric(self.daemon, "sluice_storage_low") == 2, "the full disk")
            self.daemon.cli("topic", "purge", "s/t", "--yes")
            allowed = [(10, 10)] if write.exception() else [(11, 11), (10, 11)]
            self.assertIn((first_offset(self.daemon), self.next_offset()), allowed)
        eventually(lambda: append(self.daemon, RECORD), "a write")

    def test_a_start_without_any_space_keeps_the_records_and_resumes_by_itself(self):
        self.daemon.deploy("out", connector("out", "null_sink", "s/t"))
        self.daemon.cli("reload")
        append(self.daemon, "kept")
        eventually(lambda: self.daemon.delivered("out") == 1, "the first delivery")
        for stop in (self.daemon.kill, self.daemon.stop):
            stop()
            (self.daemon.data / "reserve").unlink(missing_ok=True)
            (self.daemon.data / "http.port").unlink(missing_ok=True)
            occupy(self.daemon)
            self.daemon.start()
            self.assertIn("kept", self.daemon.cli("consume", "s/t"))
        (self.daemon.data / "other").unlink()
        eventually(lambda: append(self.daemon), "a write")
        eventually(lambda: self.daemon.delivered("out") == 2, "the second delivery")


class Member(ClusterTest):
    def fill_third_node(self, **options):
        first, _, small = self.nodes
        mount_small_disk(self, small)
        self.cluster.form()
        first.create_topic("s/t", **TOPIC | options)
        for _ in range(DISK_BYTES // len(RECORD) + 10):
            eventually(lambda: append(first, RECORD), "a write")
        eventually(lambda: "the disk of node 'n3' is full" in problems(first), "the problem")
        return first, small

    def test_a_full_member_keeps_its_reserve_forwards_writes_restarts_and_follows_a_purge(self):
        first, small = self.fill_third_node(segment_bytes=1024 * MIB)
        self.assertEqual(metric(first, 'sluice_cluster_member_disk_full{member="n3"}'), 1)
        self.assertLess(metric(first, 'sluice_cluster_member_free_bytes{member="n3"}'), MIB)
        self.assertIn("the disk of node 'n3' is full", first.log())
        self.assertTrue((small.data / "reserve").exists())

        def quick_write():
            began = time.monotonic()
            return append(small, RECORD) and time.monotonic() - began < 2
        eventually(quick_write, "a quick write through the full member", 20)
        with self.assertRaisesRegex(ApiError, "the disk of this node is full"):
            small.records("s/t")
        small.stop()
        occupy(small)
        small.start()
        eventually(lambda: "the disk of node 'n3' is full" in problems(small), "the restarted member")
        first.cli("topic", "purge", "s/t", "--yes")
        self.cluster.await_health()
        eventually(lambda: append(first, "after"), "a write")
        self.assert_everywhere("s/t", ["after"])

    def test_retention_frees_a_member_that_cannot_reach_the_trim(self):
        first, small = self.fill_third_node()
        small.kill()
        (small.data / "reserve").unlink()
        occupy(small)
        small.start()
        eventually(lambda: "the disk of node 'n3' is full" in problems(small), "the restarted member")
        # The records that stay begin in the full member's log, so no checkpoint can replace it.
        first.cli("topic", "retention", "s/t", "--bytes", "10MiB")
        self.cluster.await_health()
        self.assertEqual(small.records("s/t"), first.records("s/t"))

    def test_a_sink_leaves_a_full_member_and_a_pinned_sink_resumes_when_there_is_space(self):
        first, _, small = self.nodes
        for key, top in ("movable", ""), ("pinned", 'node = "n3"'):
            self.cluster.deploy(key, connector(key, "null_sink", "s/t", top))
        mount_small_disk(self, small)
        self.cluster.form()
        eventually(lambda: first.post("connectors/movable/move", node="n3"), "the move")
        eventually(lambda: first.serving(["movable", "pinned"]), "the sinks")
        eventually(lambda: first.post("topics/s/t/options", compression="none"), "the codec")
        occupy(small)
        eventually(lambda: "the disk of node 'n3' is full" in problems(first), "the problem")
        for _ in range(3):
            eventually(lambda: append(first, RECORD), "a write")
        eventually(lambda: "the disk of this node is full" in str(first.status("pinned")["last_error"]), "the pinned sink's error")
        count = len(eventually(lambda: first.records("s/t"), "the records"))
        eventually(lambda: self.cluster.owner("movable") is not small and first.delivered("movable") == count, "a delivery on another node")
        self.assertIs(self.cluster.owner("pinned"), small)
        (small.data / "other").unlink()
        eventually(lambda: first.delivered("pinned") == count, "the pinned sink")

    def test_writes_continue_when_another_program_fills_the_disk_of_the_primary(self):
        for node in self.nodes:
            mount_small_disk(self, node)
        self.cluster.form()
        self.nodes[0].create_topic("s/t", **TOPIC)
        full = self.cluster.primary("s/t/0")
        other = self.cluster.others(full)[0]
        occupy(full)
        for _ in range(5):
            eventually(lambda: append(other, RECORD), "a write")
        (full.data / "other").unlink()
        self.cluster.await_health()
        self.assert_everywhere("s/t", other.payloads("s/t"))

    def test_a_cluster_whose_disks_are_all_full_accepts_a_purge(self):
        for number, node in enumerate(self.nodes):
            mount_small_disk(self, node, DISK_BYTES + number * MIB)
        self.cluster.form()
        first, _, last = self.nodes
        first.create_topic("s/t", **TOPIC)
        self.cluster.await_health()
        for node in self.nodes:
            occupy(node, leave=free(node) - 10 * MIB)

        def rejected():
            with contextlib.suppress(ApiError):
                append(last, RECORD)
            return problems(last).count("is full") >= 2
        eventually(rejected, "two full disks")
        eventually(lambda: last.post("topics/s/t/purge"), "the purge")
        self.cluster.await_health()
        eventually(lambda: append(first, "after"), "a write")


if __name__ == "__main__":
    main()
