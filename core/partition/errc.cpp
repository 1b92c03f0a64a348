// SPDX-License-Identifier: Apache-2.0
#include "core/partition/errc.hpp"

#include <array>

namespace sluice::partition {

const ErrorInfo& error_info(Errc code) {
  static constexpr std::array<ErrorInfo, 19> kTable{{
      {"partition.fenced", ErrorKind::kConflict,
       "A newer instance of this source or sink has taken over, so this instance may no longer write or commit."},
      {"partition.unknown_group", ErrorKind::kNotFound, "The consumer group has no assignment in this partition. Restart the sink."},
      {"partition.unknown_source", ErrorKind::kNotFound, "The source is not registered in this partition. Restart the source."},
      {"partition.commit_backwards", ErrorKind::kConflict,
       "The commit was rejected because a higher offset is already committed. Use `sluice connector seek` to rewind."},
      {"partition.beyond_end", ErrorKind::kInvalidInput, "The offset is past the end of the partition. The message gives the end offset."},
      {"partition.accounting_mismatch", ErrorKind::kInvalidInput,
       "The commit was rejected because its record counts do not add up to its offset. Report this as a bug."},
      {"partition.trim_backwards", ErrorKind::kConflict, "The records below this offset are already deleted. No action is needed."},
      {"partition.state_sequence", ErrorKind::kConflict, "The source state was rejected because it is not newer than the stored one."},
      {"partition.invalid_name", ErrorKind::kInvalidInput,
       "The name of a consumer group or source is empty or too long; the message has the limit."},
      {"partition.state_too_large", ErrorKind::kInvalidInput,
       "The source's state exceeds the size limit that the message gives. The source must store less state."},
      {"partition.limit", ErrorKind::kConflict,
       "The partition has reached its limit on consumer groups, sources or source state size. Remove unused ones with `sluice connector "
       "purge`."},
      {"partition.out_of_sequence", ErrorKind::kConflict,
       "The producer skipped a request number. Nothing was appended. Send the missing requests first."},
      {"partition.request_reuse", ErrorKind::kConflict,
       "The producer reused a request number for different records. Nothing was appended. Use the next number."},
      {"partition.duplicate_no_result", ErrorKind::kConflict,
       "An earlier attempt of this request was processed, and its result is no longer kept. The records were not appended again. "
       "Sending them under a new number can duplicate them."},
      {"partition.producer_unknown", ErrorKind::kNotFound,
       "The producer id is unknown or was evicted. Nothing was appended. Read the partition to check unacknowledged requests, then "
       "continue with a new producer id."},
      {"partition.malformed", ErrorKind::kCorrupt,
       "The partition's stored state is corrupt. Restore a backup, or run `sluice cluster replace` on a cluster node."},
      {"partition.too_new", ErrorKind::kGiveUp, "A partition's state was written by a newer release. Run that release or a later one."},
      {"partition.end_moved", ErrorKind::kConflict,
       "The partition does not end where the imported records begin, so nothing was appended. Read its end and continue from there."},
      {"partition.transaction_state", ErrorKind::kConflict,
       "A Kafka producer sent a transactional batch outside its transaction, or an ordinary batch inside it. Nothing was appended. Abort "
       "the transaction and start another."},
  }};
  return kTable.at(static_cast<std::size_t>(code));
}

}  // namespace sluice::partition
