// SPDX-License-Identifier: Apache-2.0
// What every sink does around the SDK's UpsertOrder. Each destination stores and locks that state in its own way.
#pragma once

#include <string>
#include <string_view>

#include <sluice/mirror/upsert_order.hpp>
#include <sluice/sink.hpp>

namespace sluice::upserts {

// Finds a record's position, which for a retried dead letter is that of the original.
class RecordPositions {
 public:
  // The result is valid until the next call, and as long as `key`.
  [[nodiscard]] mirror::UpsertOrder::Event event_of(const Batch& batch, const Record& record, std::string_view key = {});

 private:
  std::string log_;
};

// For Decision::kSkip.
void log_skipped_retry(const Context& context, const Record& record, std::string_view target);
// For Decision::kUnorderedRetry. The warning is durable when the call returns.
void report_unordered_retry(const Context& context, const char* code, const std::string& target);

}  // namespace sluice::upserts
