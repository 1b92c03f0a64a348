// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/upserts/retries.hpp"

#include <fmt/format.h>

namespace sluice::upserts {

mirror::UpsertOrder::Event RecordPositions::event_of(const Batch& batch, const Record& record, std::string_view key) {
  // Destinations store this text or its hash, so it must not change.
  const auto name_of = [](const auto& log) { return fmt::format("{} {} {}", log.cluster_id_high, log.cluster_id_low, log.incarnation); };
  const sluice_origin* const origin = record.abi().origin;
  log_ = origin != nullptr ? name_of(*origin) : name_of(batch.abi());
  return {.key = key,
          .log = log_,
          .partition = batch.origin_of(record).partition,
          .offset = origin != nullptr ? origin->offset : record.offset(),
          .is_retried = origin != nullptr};
}

void log_skipped_retry(const Context& context, const Record& record, std::string_view target) {
  context.log(LogLevel::kInfo,
              fmt::format("skipped the retried record at offset {}, because {} has a newer row", record.abi().origin->offset, target));
}

void report_unordered_retry(const Context& context, const char* code, const std::string& target) {
  if (!context.lasting_condition(code, target).is_open()) {
    context.raise_condition({.code = code,
                             .subject = target,
                             .text = "a retried dead letter may have replaced a newer row in " + target,
                             .hint = "Compare the retried rows with the source, or have the source send them again."});
  }
  context.sync_conditions();
}

}  // namespace sluice::upserts
