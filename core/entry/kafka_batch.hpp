// SPDX-License-Identifier: Apache-2.0
// A batch that keeps the zstd data of a Kafka producer instead of frames: docs/internals/log-format.md, "Kafka batches". Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/base/bytes.hpp"
#include "core/base/result.hpp"
#include "core/entry/entry.hpp"

namespace sluice::entry {

// A batch that is ready for the log, and what its writer needs to check the topic's rules.
struct KafkaBatchDraft {
  EntryDraft draft;
  std::int64_t min_millis = 0;
  std::int64_t max_millis = 0;
  std::size_t inflated_bytes = 0;  // of the records in Kafka's encoding
  bool has_all_keys = false;
};

// The body of an entry with flag::kKafkaBatch.
struct KafkaBatch {
  U128 first_id{};  // the records have consecutive ids
  std::int64_t base_millis = 0;
  std::int64_t max_millis = 0;
  Bytes compressed{};  // one zstd frame

  // Validates a producer's records. Returns nothing if they are invalid or do not qualify for this form; the caller then converts them
  // to frames, which reports any error. Storing the draft needs feature level 6.
  [[nodiscard]] static std::optional<KafkaBatchDraft> build(Bytes compressed, std::uint32_t count, std::int64_t base_millis, U128 first_id);
  // Requires flag::kKafkaBatch. It does not decompress the records, and the result points into the entry.
  [[nodiscard]] static KafkaBatch of(const EntryView& entry);
  // Converts the records to frames, which must fill `frames` exactly. Errors: entry.bad_shape, entry.bad_record.
  [[nodiscard]] static Result<void> expand(const EntryView& entry, MutableBytes frames);
};

}  // namespace sluice::entry
