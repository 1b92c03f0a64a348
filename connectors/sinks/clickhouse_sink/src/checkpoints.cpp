// SPDX-License-Identifier: Apache-2.0
#include "checkpoints.hpp"

#include <fmt/format.h>

#include <mutex>

namespace sluice::clickhouse_sink {

void Checkpoints::create_if_missing() {
  const std::string table = server_.qualify(settings_.checkpoint_table);
  // CREATE TABLE IF NOT EXISTS would need the privilege even for an existing table.
  const JsonValue rows = server_.select("EXISTS TABLE " + table);
  if (rows.begin() == rows.end() || (*rows.begin())["result"].text() != "1") {
    server_.execute("CREATE TABLE IF NOT EXISTS " + table + " (id String, state String) ENGINE = ReplacingMergeTree ORDER BY id");
  }
  server_.insert(settings_.checkpoint_table, "", server_.new_token());
}

cdc::TopicTracker Checkpoints::load(const cdc::TrackedLog& log) {
  const JsonValue rows = server_.select(
      fmt::format("SELECT state FROM {} FINAL WHERE id = {}", server_.qualify(settings_.checkpoint_table), quote_literal(log.id)));
  return {context_, log, rows.begin() == rows.end() ? "" : (*rows.begin())["state"].text()};
}

void Checkpoints::save(cdc::TopicTracker& tracker) {
  tracker.save([&](const std::string& state) {
    const std::string row = fmt::format(R"({{"id":{},"state":{}}})", cdc::json_quote(tracker.log().id), cdc::json_quote(state));
    try {
      server_.insert(settings_.checkpoint_table, row, server_.new_token());
    } catch (const OutcomeError& error) {
      if (error.outcome().scope == OutcomeScope::kConnector) throw;
      throw ConnectorError("clickhouse.table", "cannot store the checkpoint: " + error.outcome().text);
    }
  });
}

void Checkpoints::claim(cdc::TopicTracker& tracker, const std::string& target, const std::string& table) {
  static std::mutex between_workers;
  const std::scoped_lock lock(between_workers);
  const std::string& id = tracker.log().id;
  const auto refuse = [&](std::string_view owner, std::string_view owner_id) {
    throw TransientError("clickhouse.table",
                         fmt::format("{} of {} cannot use {}, which mirrors {} of {}", table, id, target, owner, owner_id),
                         {.hint = "give each table its own target, for example with {topic}. If the other table is gone, delete its "
                                  "topic's row from checkpoint_table and restart the connector"});
  };
  if (const std::string owner = tracker.owner_of(target); !owner.empty()) refuse(owner, id);
  const std::string topic = id.substr(0, id.rfind(':') + 1);
  for (const JsonValue row :
       server_.select(fmt::format("SELECT id, state FROM {} FINAL WHERE startsWith(id, {}) AND position(state, {}) > 0",
                                  server_.qualify(settings_.checkpoint_table), quote_literal(fmt::format("{}:", context_.connector_key())),
                                  quote_literal(cdc::json_quote(target))))) {
    const std::string other(row["id"].text());
    const std::string owner = cdc::TopicTracker(context_, {other, ""}, row["state"].text()).owner_of(target);
    if (other != id && !owner.empty() && (owner != table || !other.starts_with(topic))) refuse(owner, other);
  }
  tracker.claim(target, table);
  save(tracker);
}

}  // namespace sluice::clickhouse_sink
