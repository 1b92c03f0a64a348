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

template <typename T>
void append_number(std::string& out, std::string_view label, T value) {
  const fmt::format_int digits(value);
  out.append(label).append(digits.data(), digits.size());
}

// Builds an event in Debezium's JSON envelope. `format` encodes the rows of one table, as postgres::RowFormat does.
// `append_source(out)` writes the members of the "source" object.
template <typename RowFormat, typename AppendSource>
[[nodiscard]] Event make_event(std::shared_ptr<const Destination> destination, const RowFormat& format, char op, std::int64_t time_us,
                               const RowImages& rows, AppendSource append_source) {
  constexpr std::size_t kTypicalEventBytes = 640;
  std::string out;
  out.reserve(kTypicalEventBytes);
  out += R"({"before":)";
  if (rows.before == nullptr) {
    out += "null";
  } else if (rows.before_is_key) {
    format.append_key(*rows.before, out);
  } else {
    format.append_row(*rows.before, out);
  }
  out += R"(,"after":)";
  if (rows.after == nullptr) {
    out += "null";
  } else {
    format.append_row(*rows.after, out);
    std::string unchanged;
    for (std::size_t i = 0; i < rows.after->size(); ++i) {
      if ((*rows.after)[i].kind == Cell::Kind::kUnchanged) append_json_string(format.columns()[i].name, unchanged += ',');
    }
    if (!unchanged.empty()) out.append(R"(,"unchanged":[)").append(unchanged, 1).append("]");
  }
  append_source(out += R"(,"source":{)");
  out.append(R"(},"op":")").push_back(op);
  append_number(out, R"(","ts_ms":)", time_us / 1000);
  out += '}';
  Event event{.destination = std::move(destination), .payload = std::move(out), .timestamp_us = time_us};
  if (const Tuple* row = rows.after != nullptr ? rows.after : rows.before) event.key = format.key(*row);
  return event;
}

}  // namespace sluice::cdc
