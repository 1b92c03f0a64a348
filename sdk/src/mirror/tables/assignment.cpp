// SPDX-License-Identifier: Apache-2.0
#include "assignment.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace sluice::mirror {
namespace {

constexpr std::uint64_t kEpochCounterRange = 1U << 24U;  // the higher bits change when the connector moves to another node

// A target that accepts any field may have created no table for a source table without rows.
bool has_target(Workspace& work, const Assignment& part, const Predecessor& earlier, const std::string& table) {
  const auto traced = std::ranges::find(earlier.traced, table, &Predecessor::TracedTable::table);
  if (traced != earlier.traced.end()) return work.inspect(traced->target).has_value();
  const std::string_view label = table;
  const std::size_t dot = label.find('.');
  const SourceName name{.stream = part.stream(),
                        .topic = part.topic(),
                        .schema = dot == std::string_view::npos ? "" : label.substr(0, dot),
                        .table = label.substr(dot + 1)};
  try {
    return work.inspect(work.target.name_of(name)).has_value();
  } catch (const OutcomeError& error) {
    if (error.outcome().scope != OutcomeScope::kRecord) throw;
    return false;
  }
}

AppliedChanges adopt_predecessor(Workspace& work, const Assignment& part, const std::string& topic) {
  // A topic that is created again has the same predecessor.
  const std::string done = fmt::format("succeeded/{}/{}", topic, part.partition());
  if (work.state.get(done)) return {};
  const auto earlier = work.target.predecessor(part);
  if (!earlier) return {};
  work.state.set(done, "");
  for (const std::string& table : earlier->tables) {
    if (!work.state.get(kAdoptedEntries + table)) work.state.set(kAdoptedEntries + table, topic + ' ');
    if (has_target(work, part, *earlier, table)) work.state.set(kAdoptedTargetEntries + table, "");
  }
  for (const Predecessor::TracedTable& table : earlier->traced) {
    if (!table.source_id.empty()) work.state.set(kTracedEntries + table.table, table.target);
    Layout layout = work.layouts.get(table.target);
    if (layout.is_known) continue;
    layout.columns = table.columns;
    layout.source_id = table.source_id;
    layout.source = table.table;
    layout.topic = topic;
    work.layouts.save(table.target, layout);
  }
  for (const Predecessor::Problem& problem : earlier->problems) {
    work.marks.add({.copy = problem.table.empty() ? unknown_copy(topic) : Copy{.source = problem.table},
                    .code = problem.code,
                    .text = problem.text,
                    .found_us = std::max<std::int64_t>(problem.found_us, 1)});
  }
  return earlier->applied;
}

// Records the assignment's epoch. A seek uses one up, and so does a start that fails.
bool has_skipped_epoch(Workspace& work, const Assignment& part) {
  const std::string key = "epoch/" + partition_name(part);
  JsonDocument document;
  const std::uint64_t last = stored_count(parse_stored(document, key, work.state.get(key).value_or("0")));
  work.state.set(key, std::to_string(part.epoch() % kEpochCounterRange));
  return (part.epoch() - last) % kEpochCounterRange > 1;
}

// The daemon's offset is behind the target's after a crash, and after a seek. Only a seek that rebuilds emptied tables needs the records.
bool is_rebuilt(Workspace& work, EntryStore& store, const std::string& topic) {
  if (work.atomicity == Atomicity::kPerTable) return false;
  std::vector<std::string> targets;
  for (const Store::TableRow& row : store.list_tables("")) {
    const TrackedTable table = TrackedTable::decode(row.state);
    if (table.topic != topic || table.retired || table.refused) continue;
    if (!table.held.empty() || table.reloading) return false;
    targets.push_back(table.target.table);
  }
  const std::string prefix = fmt::format("{}{} ", kUntrackedEntries, topic);
  for (const auto& [key, source] : work.state.list(prefix)) targets.push_back(key.substr(prefix.size()));
  const auto has_rows = [&](const std::string& table) { return work.inspect(table) && !work.is_empty(work.layouts.live(table)); };
  return !targets.empty() && std::ranges::none_of(targets, has_rows);
}

}  // namespace

void prepare_partition(Workspace& work, EntryStore& store, const Assignment& part) {
  const std::string name = partition_name(part);
  const std::string topic = fmt::format("{}/{}", part.stream(), part.topic());
  const auto stored = store.find_progress(name);
  EntryStore::StoredProgress next{.cluster_id = part.cluster_id(), .progress = {.next_offset = part.committed_next()}};
  const bool may_be_seek = has_skipped_epoch(work, part);
  if (!stored) {
    next.progress.applied = adopt_predecessor(work, part, topic);
  } else if (stored->cluster_id != next.cluster_id) {
    next.progress.applied = stored->progress.applied;
  } else if (part.committed_next() >= stored->progress.next_offset || !may_be_seek || !is_rebuilt(work, store, topic)) {
    return;
  } else if (part.committed_next() == 0) {
    // The tables go through their old names and versions again.
    for (const Store::TableRow& row : store.list_tables("")) {
      if (TrackedTable::decode(row.state).topic == topic) store.save_table(row.key, std::nullopt);
    }
  }
  work.state.set("attempted/" + name, std::nullopt);
  store.set_progress(name, next);
}

void show_adopted_tables(Workspace& work) {
  for (const auto& [key, value] : work.state.list(kAdoptedEntries)) {
    if (!value.ends_with(' ')) continue;
    const std::string source = key.substr(std::string_view(kAdoptedEntries).size());
    const auto problem = work.marks.find_incomplete({.source = source});
    work.context.set_table({.name = source,
                            .state = problem ? "held" : "streaming",
                            .lag_ms = 0,
                            .text = problem ? problem->text : "",
                            .hint = problem ? problem->hint : "",
                            .needs_snapshot = problem && work.options.apply_truncates});
  }
}

}  // namespace sluice::mirror
