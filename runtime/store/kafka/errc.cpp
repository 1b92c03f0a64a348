// SPDX-License-Identifier: Apache-2.0
#include "runtime/store/kafka/errc.hpp"

#include <array>

namespace sluice::store::kafka {

const ErrorInfo& error_info(Errc code) {
  static constexpr std::array<ErrorInfo, 6> kTable{{
      {"backend.unavailable", ErrorKind::kRetry,
       "Kafka did not respond. Check the brokers, their advertised.listeners and the [backend] table. Sluice keeps retrying."},
      {"backend.access_denied", ErrorKind::kRetry,
       "Kafka denied access. Check the credentials in [backend] and the user's ACLs. Sluice keeps retrying."},
      {"backend.record_too_large", ErrorKind::kRetry,
       "To write the record, raise the Kafka topic's max.message.bytes, or lower the source's max_record_bytes to dead-letter it. To pass "
       "a record that a sink cannot read, use `sluice connector seek`. A sink reads at most 8 MiB and 1024 headers. If max.message.bytes "
       "is below 1 MB, also lower batch.size in backend.properties."},
      {"backend.rejected", ErrorKind::kRetry, "Kafka rejected the request. The message gives the reason. Sluice keeps retrying."},
      {"backend.setup", ErrorKind::kInvalidInput, "The Kafka back end cannot be used as configured. See docs/reference/kafka-backend.md."},
      {"backend.bad_metadata", ErrorKind::kCorrupt,
       "A record in one of Sluice's internal Kafka topics cannot be decoded. A newer release or another program wrote it."},
  }};
  return kTable.at(static_cast<std::size_t>(code));
}

}  // namespace sluice::store::kafka
