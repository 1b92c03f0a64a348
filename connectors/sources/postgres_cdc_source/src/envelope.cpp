// SPDX-License-Identifier: Apache-2.0
#include "envelope.hpp"

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

constexpr std::size_t kTypicalEventBytes = 640;

template <typename T>
void append_number(std::string& out, std::string_view label, T value) {
  const fmt::format_int digits(value);
  out.append(label).append(digits.data(), digits.size());
}

}  // namespace

Envelope::Envelope(const CdcConfig& config, const Capture& capture, const TableName& table, std::vector<SourceColumn> columns,
                   Connection& catalog)
    : format_(std::move(columns), catalog),
      source_(fmt::format(R"(,"source":{{"connector":"postgresql","name":{},"db":{},"schema":{},"table":{})", json_string(config.slot),
                          json_string(PQdb(catalog.get())), json_string(table.schema), json_string(table.name))),
      slot_(capture.system_id + '/' + capture.slot) {
  // One partition, because truncates and key changes must stay in order with every other event of the table.
  destination_ =
      std::make_shared<Destination>(Destination{.topic = table.topic(config),
                                                .route = {.partition = 0},
                                                .headers = {{kColumnsHeader, format_.header()}, {kGenerationHeader, capture.generation}}});
}

Event Envelope::event(char op, const Stamp& stamp, const RowImages& rows) const {
  std::string out;
  out.reserve(kTypicalEventBytes);
  out += R"({"before":)";
  if (rows.before == nullptr) {
    out += "null";
  } else if (rows.before_is_key) {
    format_.append_key(*rows.before, out);
  } else {
    format_.append_row(*rows.before, out);
  }
  out += R"(,"after":)";
  if (rows.after == nullptr) {
    out += "null";
  } else {
    format_.append_row(*rows.after, out);
    std::string unchanged;
    for (std::size_t i = 0; i < rows.after->size(); ++i) {
      if ((*rows.after)[i].kind == Cell::Kind::kUnchanged) append_item(unchanged, json_string(format_.columns()[i].name), ",");
    }
    if (!unchanged.empty()) out.append(R"(,"unchanged":[)").append(unchanged).append("]");
  }
  out += source_;
  if (stamp.xid == 0) {
    out += R"(,"snapshot":"true","txId":null)";
  } else {
    append_number(out, R"(,"snapshot":"false","txId":)", stamp.xid);
  }
  const std::int64_t time_ms = stamp.time_us / 1000;
  append_number(out, R"(,"ts_ms":)", time_ms);
  append_number(out, R"(,"lsn":)", stamp.lsn);
  append_number(out, R"(,"commit_lsn":)", stamp.position.lsn);
  append_number(out, R"(,"index":)", stamp.position.index);
  out.append(R"(},"op":")").push_back(op);
  append_number(out, R"(","ts_ms":)", time_ms);
  out += '}';
  const Tuple* const row = rows.after != nullptr ? rows.after : rows.before;
  return {.destination = destination_,
          .key = row != nullptr ? format_.key(*row) : std::nullopt,
          .payload = std::move(out),
          .timestamp_us = stamp.time_us};
}

Event Envelope::truncate(const Stamp& stamp) const {
  Event out = event('t', stamp, {});
  out.header = {kSlotHeader, slot_};
  return out;
}

}  // namespace sluice::postgres
