// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <fmt/format.h>

#include <sluice/json_document.hpp>

#include "connectors/lib/cdc/cell.hpp"
#include "connectors/lib/cdc/outbox.hpp"

namespace sluice::cdc {

struct RowImages {
  const Tuple* before = nullptr;
  bool before_is_key = false;  // the other columns of `before` are unknown
  const Tuple* after = nullptr;
};

struct SourceNumber {
  std::string_view label;  // such as ,"lsn":
  std::uint64_t value = 0;
};

// Debezium's envelope marks the last row of each table's snapshot.
enum class LastRow : std::uint8_t {
  kNo,
  kOfTable,
  kOfAllTables,  // no other table has rows to send
};

// What a source supplies for one event.
struct Change {
  char op = 0;
  RowImages rows = {};
  bool is_snapshot = false;
  LastRow last_row = LastRow::kNo;
  std::int64_t commit = 0;
  std::int64_t index = 0;
  std::int64_t time_us = 0;
  std::int64_t now_us = 0;             // set by the Emitter, for Debezium's envelope
  std::string_view sequence = "null";  // JSON, for Debezium's envelope
  std::string_view source = {};        // the source's own members of "source"; in Debezium's envelope each follows a comma
  // They follow `source` in Sluice's own envelope. Such changes can travel in mixed blocks, so all those of one EventTable must have the
  // same `source` and labels.
  std::span<const SourceNumber> numbers = {};
};

// Writes the events of one table in one envelope.
class Encoder {
 public:
  virtual ~Encoder() = default;

  // The caller sets the result's destination.
  [[nodiscard]] virtual Event event(const Change& change) = 0;
  // The value of kOldKeyHeader or kNewKeyHeader.
  [[nodiscard]] virtual std::string key_header(const Tuple& row) const = 0;
};

template <typename T>
void append_number(std::string& out, std::string_view label, T value) {
  const fmt::format_int digits(value);
  out.append(label).append(digits.data(), digits.size());
}

}  // namespace sluice::cdc
