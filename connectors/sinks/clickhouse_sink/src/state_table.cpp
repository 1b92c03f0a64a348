// SPDX-License-Identifier: Apache-2.0
#include "state_table.hpp"

#include <fmt/format.h>

#include <sluice/json_writer.hpp>

namespace sluice::clickhouse_sink {
namespace {

template <typename Work>
auto on_state_table(const Settings& settings, const Work& work) {
  try {
    return work();
  } catch (const OutcomeError& error) {
    if (error.outcome().scope == OutcomeScope::kConnector) throw;
    throw ConnectorError("clickhouse.table", fmt::format("cannot use the table {}: {}", settings.checkpoint_table, error.outcome().text));
  }
}

}  // namespace

void StateTable::create_if_missing() {
  on_state_table(settings_, [this] {
    const std::string table = server_.qualify(settings_.checkpoint_table);
    // CREATE TABLE IF NOT EXISTS would need the privilege even for an existing table.
    const JsonValue rows = server_.select("EXISTS TABLE " + table);
    if (rows.begin() == rows.end() || (*rows.begin())["result"].text() != "1") {
      // Each commit reads one row and writes one. Small granules keep the queues of held tables out of that read.
      server_.execute("CREATE TABLE IF NOT EXISTS " + table + " (id String, state String) ENGINE = " +
                      server_.engine("ReplacingMergeTree") + " ORDER BY id SETTINGS index_granularity = 16");
    }
    server_.insert(settings_.checkpoint_table, "", server_.new_token());
  });
}

std::optional<std::string> StateTable::read(const std::string& key) {
  return on_state_table(settings_, [&]() -> std::optional<std::string> {
    const JsonValue rows = server_.select(
        fmt::format("SELECT state FROM {} FINAL WHERE id = {}", server_.qualify(settings_.checkpoint_table), quote_literal(key)));
    if (rows.begin() == rows.end() || (*rows.begin())["state"].text().empty()) return std::nullopt;
    return std::string((*rows.begin())["state"].text());
  });
}

void StateTable::write(const std::string& key, const std::optional<std::string>& value) {
  std::string row;
  JsonWriter(row, JsonWriter::Text::kUnchecked).begin_object().key("id").string(key).key("state").string(value.value_or("")).end_object();
  on_state_table(settings_, [&] { server_.insert(settings_.checkpoint_table, row, server_.new_token()); });
}

}  // namespace sluice::clickhouse_sink
