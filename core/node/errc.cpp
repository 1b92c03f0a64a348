// SPDX-License-Identifier: Apache-2.0
#include "core/node/errc.hpp"

#include <array>

namespace sluice::node {

const ErrorInfo& error_info(Errc code) {
  static constexpr std::array<ErrorInfo, 21> kTable{{
      {"node.foreign_directory", ErrorKind::kInvalidInput,
       "The data directory contains files that Sluice did not create. Set data_dir to an empty directory or to an existing Sluice data "
       "directory."},
      {"node.newer_format", ErrorKind::kGiveUp,
       "The data directory was written by a newer release. Run that release or a later one. Nothing was changed."},
      {"node.damaged_directory", ErrorKind::kCorrupt,
       "A required file in the data directory is missing or corrupt. Restore a backup, or run `sluice cluster replace` on a cluster node. "
       "Nothing was changed."},
      {"node.partition_not_found", ErrorKind::kNotFound,
       "The partition does not exist. Its topic was deleted, and may have been created again."},
      {"node.partition_lost", ErrorKind::kCorrupt,
       "The catalog lists this partition, but its directory is missing. Restore the directory or delete the topic."},
      {"node.partition_refused", ErrorKind::kCorrupt,
       "The partition failed recovery and is offline. Its files are unchanged, and other partitions keep running. Stop the daemon and run "
       "`sluice log verify`."},
      {"node.partition_unavailable", ErrorKind::kRetry,
       "The partition's files could not be opened, for example because of permissions, disk space or the open file limit. Sluice retries "
       "every few seconds. The message gives the cause."},
      {"node.out_of_range", ErrorKind::kConflict,
       "The offset was deleted by retention or is past the end of the partition. The error's context gives the valid range. A mirror that "
       "skips deleted records needs `sluice connector snapshot` afterwards."},
      {"node.busy", ErrorKind::kRetry, "The partition has too many pending requests. Retry later."},
      {"node.fatal", ErrorKind::kGiveUp,
       "A write or fsync failed, perhaps only for lack of space, so the partition accepts no more writes and the daemon exits. Check the "
       "disk and the file that the "
       "message names, then restart."},
      {"node.stopped", ErrorKind::kGiveUp, "The node is shutting down, or the partition is being deleted."},
      {"node.not_primary", ErrorKind::kRetry, "This replica is not the primary of the partition. Nothing was stored. Retry the request."},
      {"node.undecided", ErrorKind::kRetry,
       "The outcome of the write is unknown, because the primary or the quorum was lost before it was acknowledged. Retrying may store it "
       "twice, unless it carries the same producer id and request number."},
      {"node.stands_still", ErrorKind::kGiveUp,
       "Too many replicas have lost data that may have been committed, so reads and writes fail. Keep the disks of all nodes and "
       "see `sluice cluster recover --help`."},
      {"node.no_quorum", ErrorKind::kRetry,
       "This node cannot reach a primary and a majority of the cluster. Nothing was stored. Run `sluice cluster status`, then start or "
       "reconnect the missing nodes."},
      {"node.replica_behind", ErrorKind::kRetry,
       "The replica on this node is still copying data from the other nodes. Retry later, or use another node."},
      {"node.membership", ErrorKind::kInvalidInput,
       "The data directory does not match the [cluster] configuration or the other nodes. The message names the command to run."},
      {"node.stale_directory", ErrorKind::kGiveUp,
       "The node's data directory is older than its peers remember, so it may lack writes that the node acknowledged. Run `sluice cluster "
       "replace` on the node to rebuild it from the others."},
      {"node.feature_level", ErrorKind::kConflict,
       "The feature level can be raised only while every member is running a release that supports it. Upgrade or start the nodes that "
       "the message names, then run `sluice cluster upgrade`."},
      {"node.records_deleted", ErrorKind::kConflict,
       "Retention or a purge deleted records that a consumer had not committed, or the partition reached retention.hard_bytes. The records "
       "cannot be read again. Fix the slow consumer, or change the limits with `sluice topic retention`."},
      {"node.wrong_clock", ErrorKind::kInvalidInput,
       "The system clock jumped, or it differs from the cluster's time by more than 10 seconds. Synchronize it, for example with NTP. A "
       "cluster member leads no partitions until then."},
  }};
  return kTable.at(static_cast<std::size_t>(code));
}

}  // namespace sluice::node
