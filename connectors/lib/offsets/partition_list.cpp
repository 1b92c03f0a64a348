// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/offsets/partition_list.hpp"

#include <sluice/json_document.hpp>
#include <sluice/outcome.hpp>

namespace sluice::offsets {

PartitionList requested_partitions(std::string_view arguments) {
  JsonDocument document;
  const JsonValue given = document.parse(arguments)["partitions"];
  if (!given.exists()) return {};
  PartitionList list;
  bool is_valid = given.kind() == JsonKind::kArray;
  for (const JsonValue item : given) {
    const std::int64_t index = item["partition"].as_int64().value_or(-1);
    list.push_back({std::string(item["stream"].text()), std::string(item["topic"].text()), static_cast<std::uint32_t>(index)});
    is_valid = is_valid && index >= 0 && index <= UINT32_MAX && !list.back().stream.empty() && !list.back().topic.empty();
  }
  if (!is_valid || list.empty())
    throw RecordError("action.invalid", "`partitions` must list one or more objects with `stream`, `topic` and `partition`");
  return list;
}

}  // namespace sluice::offsets
