// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <fmt/format.h>

#include <sluice/json_document.hpp>

#include "connectors/lib/cdc/cell.hpp"
#include "connectors/lib/cdc/json_text.hpp"
#include "connectors/lib/cdc/outbox.hpp"

namespace sluice::cdc {

struct RowImages {
  const Tuple* before = nullptr;
  bool before_is_key = false;  // the other columns of `before` are unknown
  const Tuple* after = nullptr;
};

struct SourceNumber {
  std::string_view quoted_name;  // such as "lsn", with the quotes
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
  std::int64_t now_us = 0;         // set by the Emitter, for Debezium's envelope
  std::string_view sequence = {};  // for Debezium's envelope; empty for null
  std::string_view source = "{}";  // a compact JSON object with the source's own members of "source"
  // They follow `source` in Sluice's own envelope. Such changes can travel in mixed blocks, so all those of one EventTable must have the
  // same `source` and names.
  std::span<const SourceNumber> numbers = {};
};

// Writes the member "op", whose letter needs no escape.
inline void write_op(const Change& change, JsonWriter& json) {
  std::string& out = json.raw_key(R"("op")").next_value();
  for (const char c : {'"', change.op, '"'}) out += c;
}

// Writes the events of one table in one envelope.
class Encoder {
 public:
  virtual ~Encoder() = default;

  // The caller sets the result's destination.
  [[nodiscard]] virtual Event event(const Change& change) = 0;
  // The value of kOldKeyHeader or kNewKeyHeader.
  [[nodiscard]] virtual std::string key_header(const Tuple& row) const = 0;
};

}  // namespace sluice::cdc
