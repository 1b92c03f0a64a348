// SPDX-License-Identifier: Apache-2.0
#include <sluice/change/failover.hpp>

#include <algorithm>
#include <charconv>

#include <fmt/format.h>

namespace sluice::cdc {
namespace {

// A generation in Debezium's envelope: BASE-FORK, and then @TOPIC/PARTITION if the event has passed through Kafka.
struct ForkedGeneration {
  std::string_view base;
  std::int64_t fork = 0;
  std::string_view route = {};

  explicit ForkedGeneration(std::string_view text) : base(text.substr(0, text.find('-'))) {
    text.remove_prefix(std::min(text.size(), base.size() + 1));
    route = {std::from_chars(text.data(), text.data() + text.size(), fork).ptr, text.data() + text.size()};
  }
};

// Each server has a generation of its own. The new one continues from the last position of its predecessor, which drops repeats.
bool continue_generation(std::string_view generation, std::int64_t fork, AppliedChanges& applied) {
  const ForkedGeneration current(generation);
  const std::string positions = applied.to_json();
  JsonDocument document;
  JsonValue last;
  for (const JsonValue entry : document.parse(positions)) {
    const ForkedGeneration other(entry.key());
    if (other.base != current.base || other.route != current.route || other.fork == current.fork) continue;
    if (!last.exists() || other.fork > ForkedGeneration(last.key()).fork) last = entry;
  }
  if (!last.exists()) return false;
  const std::int64_t commit = last["commit_lsn"].as_int64().value_or(0);
  if (commit >= fork) return true;
  static_cast<void>(applied.advance(generation, commit, last["index"].as_int64().value_or(0)));
  return false;
}

}  // namespace

bool follow_failover(const Record& record, const TableInfo& info, AppliedChanges& applied) {
  if (info.fork == 0) return false;
  const std::string_view position = header_or_empty(record, kPositionHeader);
  const std::string_view generation =
      position.empty() ? header_or_empty(record, kGenerationHeader) : position.substr(0, position.find(' '));
  if (generation.empty() || !applied.advance(fmt::format("{}/fork", generation), info.fork, 0)) return false;
  return position.empty() ? applied.rewind(generation, info.fork) : continue_generation(generation, info.fork, applied);
}

}  // namespace sluice::cdc
