// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/released_checkpoint.hpp"

#include <fmt/format.h>

namespace sluice::cdc {
namespace {

// A Debezium table without a schema was stored with a leading dot.
std::string released_table(std::string_view name) {
  return std::string(name.substr(name.starts_with('.') ? 1 : 0));
}

mirror::Predecessor::Problem released_problem(JsonValue stored) {
  const std::string table = released_table(stored["table"].text());
  const std::string unexplained = fmt::format("the copy of {} differs from its source", table.empty() ? "a table" : table);
  return {.table = table,
          .code = std::string(stored["code"].text()),
          .text = stored["text"].exists() ? std::string(stored["text"].text()) : unexplained,
          .found_us = stored["found_us"].as_int64().value_or(0)};
}

}  // namespace

std::string released_checkpoint_id(const Context& context, const Assignment& part) {
  return fmt::format("{}:{}/{}:{}", context.connector_key(), part.stream(), part.topic(), part.partition());
}

std::optional<mirror::Predecessor> read_released_checkpoint(std::string_view text, const Assignment& part) {
  if (text.empty()) return std::nullopt;
  JsonDocument document;
  JsonValue root;
  try {
    root = document.parse(text);
  } catch (const RecordError& error) {
    throw ConnectorError("mirror.state", fmt::format("the checkpoint of {}/{} is corrupt: {}", part.stream(), part.topic(), error.what()),
                         {.hint = "Delete it and request a snapshot."});
  }
  mirror::Predecessor earlier;
  for (const std::string_view list : {"problems", "marks"}) {
    for (const JsonValue problem : root[list]) earlier.problems.push_back(released_problem(problem));
  }
  // The tables of another data directory are read again.
  if (!root["log"].text().starts_with(fmt::format("{}.", part.abi().cluster_id_high))) return earlier;
  for (const JsonValue owner : root["owners"]) {
    // MongoDB marks a collection that several tables share with a dollar sign.
    if (!owner.key().ends_with('$')) earlier.traced.push_back({.table = released_table(owner.text()), .target = std::string(owner.key())});
  }
  for (const JsonValue table : root["tables"]) earlier.tables.push_back(released_table(table.text()));
  // An older checkpoint knows only the tables that have had a snapshot.
  for (const JsonValue table : root["tables"].exists() ? JsonValue() : root["emptied_until"])
    earlier.tables.push_back(released_table(table.key()));
  // The checkpoint was stored before its events were written, so its positions hold only if the daemon has committed all of them.
  const std::string log = fmt::format("{}.{}.{}", part.abi().cluster_id_high, part.abi().cluster_id_low, part.incarnation());
  if (root["log"].text() == log && static_cast<std::uint64_t>(root["next_offset"].as_int64().value_or(0)) <= part.committed_next()) {
    std::string applied;
    root["applied"].append_json(applied);
    earlier.applied = AppliedChanges::from_json(applied);
  }
  return earlier;
}

}  // namespace sluice::cdc
