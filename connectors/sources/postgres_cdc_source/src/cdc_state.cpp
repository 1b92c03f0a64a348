// SPDX-License-Identifier: Apache-2.0
#include "cdc_state.hpp"

#include <fmt/format.h>

#include <sluice/json_document.hpp>

#include "connectors/lib/postgres/row_format.hpp"

namespace sluice::postgres {
namespace {

[[noreturn]] void throw_corrupt_state() {
  throw FatalError("postgres.state", "the stored state was not written by postgres_cdc_source", {.hint = "Give the connector a new key."});
}

std::uint64_t state_number(JsonValue value) {
  const std::int64_t number = value.as_int64().value_or(-1);
  if (number < 0) throw_corrupt_state();
  return static_cast<std::uint64_t>(number);
}

std::string state_text(JsonValue value) {
  if (value.kind() != JsonKind::kString) throw_corrupt_state();
  return std::string(value.text());
}

}  // namespace

Capture& CdcState::edit() {
  const auto copy = capture ? std::make_shared<Capture>(*capture) : std::make_shared<Capture>();
  capture = copy;
  return *copy;
}

std::string CdcState::encode() const {
  std::string snapshots;
  for (const auto& [table, done] : capture->snapshots) {
    append_item(snapshots, fmt::format(R"({}:{{"lsn":{},"version":{}}})", json_string(table), done.lsn, json_string(done.version)), ",");
  }
  return fmt::format(R"({{"slot":{},"system_id":{},"generation":{},"lsn":{},"index":{},"last_snapshot_lsn":{},"snapshots":{{{}}}}})",
                     json_string(capture->slot), json_string(capture->system_id), json_string(capture->generation), position.lsn,
                     position.index, capture->last_snapshot_lsn, snapshots);
}

CdcState CdcState::decode(std::string_view text) {
  JsonDocument document;
  JsonValue root;
  try {
    root = document.parse(text);
  } catch (const RecordError&) {
    throw_corrupt_state();
  }
  CdcState state;
  state.position = {.lsn = state_number(root["lsn"]), .index = state_number(root["index"])};
  Capture& stored = state.edit();
  stored.slot = state_text(root["slot"]);
  stored.system_id = state_text(root["system_id"]);
  stored.generation = state_text(root["generation"]);
  stored.last_snapshot_lsn = state_number(root["last_snapshot_lsn"]);
  for (const JsonValue table : root["snapshots"]) {
    stored.snapshots[std::string(table.key())] = {.lsn = state_number(table["lsn"]), .version = state_text(table["version"])};
  }
  return state;
}

std::string format_lsn(std::uint64_t lsn) {
  return fmt::format("{:X}/{:X}", lsn >> 32U, static_cast<std::uint32_t>(lsn));
}

}  // namespace sluice::postgres
