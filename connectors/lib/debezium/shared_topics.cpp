// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/debezium/shared_topics.hpp"

#include <fmt/format.h>

#include "connectors/lib/debezium/table_encoder.hpp"

namespace sluice::debezium {

void show_shared_topics(const cdc::CaptureSettings& settings, const std::vector<TableId>& tables,
                        cdc::StatusBoard::Conditions& conditions) {
  std::map<std::string, const TableId*> owners;
  for (const TableId& table : tables) {
    const auto [owner, is_first] = owners.emplace(topic_of(settings, table), &table);
    if (is_first) continue;
    const Condition condition{
        .code = "debezium.shared_topic",
        .subject = table.label(),
        .text = fmt::format("the tables {} and {} share the topic {}, so consumers and compaction can take one's rows for the other's",
                            owner->second->label(), table.label(), owner->first),
        .hint = "Rename one of them, or exclude it and capture it with a second connector that has another `topic_prefix`."};
    conditions[{condition.code, condition.subject}] = condition;
  }
}

}  // namespace sluice::debezium
