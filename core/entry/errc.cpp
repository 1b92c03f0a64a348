// SPDX-License-Identifier: Apache-2.0
#include "core/entry/errc.hpp"

#include <array>

namespace sluice::entry {

const ErrorInfo& error_info(Errc code) {
  static constexpr std::array<ErrorInfo, 10> kTable{{
      {"entry.bad_record", ErrorKind::kInvalidInput,
       "A header of the record has an empty, over-long or non-UTF-8 name, or there are too many of them."},
      {"entry.record_too_large", ErrorKind::kInvalidInput,
       "Key, payload and headers of one record are larger than the record limit (8 MiB)."},
      {"entry.batch_full", ErrorKind::kRetry,
       "The record does not fit into this batch any more. Finish the batch and add it to the next one."},
      {"entry.batch_empty", ErrorKind::kInvalidInput, "A batch must contain at least one record."},
      {"entry.state_too_large", ErrorKind::kInvalidInput, "The source connector's state is empty or exceeds the limit of 1 MiB."},
      {"entry.body_too_large", ErrorKind::kInvalidInput, "The operation exceeds the maximum size of a log entry (64 MiB)."},
      {"entry.truncated", ErrorKind::kCorrupt, "The log entry is incomplete."},
      {"entry.damaged", ErrorKind::kCorrupt, "The log entry is corrupt: its checksum does not match."},
      {"entry.bad_shape", ErrorKind::kCorrupt, "A field of the entry has a value that the format does not allow."},
      {"entry.newer_release", ErrorKind::kGiveUp,
       "The entry was written by a newer release, or uses a feature this one does not know. Run that release."},
  }};
  return kTable.at(static_cast<std::size_t>(code));
}

}  // namespace sluice::entry
