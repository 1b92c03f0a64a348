// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/admin/errc.hpp"

#include <array>

namespace sluice::kafka_api {

const ErrorInfo& error_info(GroupErrc code) {
  static constexpr std::array<ErrorInfo, 4> kTable{{
      {"group.not_found", ErrorKind::kNotFound, "The consumer group or its offsets do not exist. `sluice group list` shows the groups."},
      {"group.active", ErrorKind::kConflict,
       "The consumer group has members. Stop its consumers and retry; a consumer that crashed stays until its session times out."},
      {"group.not_coordinator", ErrorKind::kRetry,
       "No reachable node coordinates the consumer groups. Retry; if the error persists, run `sluice cluster status`."},
      {"group.unavailable", ErrorKind::kRetry,
       "The group coordinator is loading its groups, or cannot write to its topic. A change may have been applied. Check, and retry."},
  }};
  return kTable.at(static_cast<std::size_t>(code));
}

}  // namespace sluice::kafka_api
