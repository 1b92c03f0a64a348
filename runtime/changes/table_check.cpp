// SPDX-License-Identifier: Apache-2.0
#include "runtime/changes/table_check.hpp"

#include <algorithm>
#include <utility>

namespace sluice::changes {
namespace {

constexpr std::chrono::milliseconds kListSettleTime{500};
constexpr std::chrono::seconds kSecondRequestDelay{10};
constexpr std::chrono::seconds kLaterRequestDelay{300};
constexpr std::chrono::hours kRequestLifetime{24};
constexpr int kRequestsPerRun = 100;
constexpr std::size_t kCauseBytesMax = 200;

std::string flagged_cause(const SinkTable& table) {
  std::size_t size = std::min(table.text.size(), kCauseBytesMax);
  while (size < table.text.size() && (static_cast<unsigned char>(table.text[size]) & 0xC0U) == 0x80U) ++size;
  return size == 0 ? "the sink asks for it" : table.text.substr(0, size);
}

bool is_request_due(const TableMemory::Requests& made, const std::string& cause, std::chrono::milliseconds now) {
  // A failed request has cost the source no snapshot, so failures have their own delays and limit.
  const std::int64_t attempts = made.failures > 0 ? made.failures : made.count;
  if (attempts == 0) return true;
  if (made.cause == cause || attempts >= kSnapshotRequestsMax) return false;
  return std::chrono::abs(now - made.last_at) >= (attempts == 1 ? kSecondRequestDelay : kLaterRequestDelay);
}

bool is_being_read(const TableFacts& facts, const std::string& table) {
  const auto state = facts.source_tables.find(table);
  return state != facts.source_tables.end() && (state->second == "waiting" || state->second == "snapshot");
}

}  // namespace

void TableCheck::restart() {
  suspects_.clear();
  std::erase_if(topics_, [&](const auto& item) { return !confirmed_.contains(item.first); });
}

void TableCheck::begin(Step step) {
  step_ = step;
  source_goal_.reset();
  sink_goal_.reset();
  settling_since_.reset();
}

void TableCheck::remember(const TableFacts& facts, TableMemory& memory) const {
  if (memory.is_inherited && !memory.never_listed.contains(source_)) {
    for (const auto& [table, state] : facts.source_tables) memory.never_listed[source_].insert(table);
  }
  if (const auto excused = memory.never_listed.find(source_); excused != memory.never_listed.end())
    std::erase_if(excused->second, [&](const std::string& table) { return facts.sink_tables.contains(table); });
  const auto requests = memory.requests.find(source_);
  if (requests == memory.requests.end()) return;
  for (auto& [table, made] : requests->second) {
    const auto listed = facts.sink_tables.find(table);
    const bool is_whole = listed != facts.sink_tables.end() && listed->second.is_streaming && !listed->second.needs_snapshot;
    if (is_whole || !facts.source_tables.contains(table)) made.cause.clear();
  }
  std::erase_if(requests->second,
                [&](const auto& item) { return item.second.cause.empty() && facts.now - item.second.last_at > kRequestLifetime; });
  if (requests->second.empty()) memory.requests.erase(requests);
}

TableCheck::Causes TableCheck::find_causes(const TableFacts& facts, const TableMemory& memory) const {
  const auto never_listed = memory.never_listed.find(source_);
  Causes causes;
  for (const auto& [table, state] : facts.source_tables) {
    if (state != "streaming") continue;
    const auto topic = topics_.find(table);
    if (topic != topics_.end() && !facts.topics.contains(topic->second)) continue;
    if (const auto listed = facts.sink_tables.find(table); listed != facts.sink_tables.end()) {
      // The sink already shows why it holds a table.
      if (listed->second.needs_snapshot && (facts.may_request || !listed->second.is_held)) causes[table] = flagged_cause(listed->second);
      continue;
    }
    // An older release may have copied the table. Its topic is still needed, to see whether the sink reads it.
    const bool is_excused = !facts.may_request && never_listed != memory.never_listed.end() && never_listed->second.contains(table);
    if (facts.lists_every_table && (!is_excused || topic == topics_.end())) causes[table] = "the sink does not have it";
  }
  return causes;
}

bool TableCheck::sink_has_read(TableProbe& probe) {
  const auto offsets = probe.sink_offsets();
  if (!offsets) return false;
  if (!sink_goal_) sink_goal_ = offsets;
  return std::ranges::all_of(*sink_goal_, [&](const auto& goal) {
    const auto found = offsets->find(goal.first);
    return found == offsets->end() || found->second.committed >= goal.second.end;
  });
}

bool TableCheck::finish_step(const TableFacts& facts, TableProbe& probe) {
  switch (step_) {
    case Step::kSinkReads:
    case Step::kSinkReadsAgain:
      return sink_has_read(probe);
    case Step::kTopics: {
      if (std::ranges::all_of(suspects_, [&](const std::string& table) { return topics_.contains(table); })) return true;
      auto topics = probe.table_topics();
      if (!topics) return false;
      topics_ = *std::move(topics);
      for (const std::string& table : suspects_) topics_.try_emplace(table);
      return false;  // the next run drops the suspects of other topics
    }
    case Step::kSourceReads: {
      // A source shows a renamed table before its stream has reached the rename.
      const auto position = probe.source_position();
      if (position && !source_goal_) source_goal_ = position->current;
      return position && position->stored >= *source_goal_;
    }
    case Step::kSettles:
      if (!settling_since_) settling_since_ = facts.now;
      return std::chrono::abs(facts.now - *settling_since_) >= kListSettleTime;
  }
  return false;
}

bool TableCheck::advance(const TableFacts& facts, TableProbe& probe) {
  while (finish_step(facts, probe)) {
    if (step_ == Step::kSettles) return true;
    begin(static_cast<Step>(std::to_underlying(step_) + 1));
  }
  return false;
}

bool TableCheck::request_snapshots(const Causes& causes, const TableFacts& facts, TableProbe& probe, TableMemory& memory) {
  int count = 0;
  for (const auto& [table, cause] : causes) {
    if (!confirmed_.contains(table)) continue;
    TableMemory::Requests& made = memory.requests[source_][table];
    if (!is_request_due(made, cause, facts.now)) continue;
    const bool accepted = probe.request_snapshot(table, cause);
    made = {.cause = accepted ? cause : "",
            .count = made.count + (accepted ? 1 : 0),
            .failures = accepted ? 0 : made.failures + 1,
            .last_at = std::chrono::floor<std::chrono::seconds>(facts.now)};
    if (accepted) confirmed_.erase(table);
    has_more_requests_ = ++count == kRequestsPerRun;
    if (has_more_requests_) break;
  }
  return count > 0;
}

std::map<std::string, std::string> TableCheck::find_unread(const TableFacts& facts, TableProbe& probe) const {
  std::map<std::string, std::string> unread;
  const auto is_listed = [&](const auto& item) { return facts.sink_tables.contains(item.first); };
  if (!facts.lists_every_table || std::ranges::none_of(facts.source_tables, is_listed)) return unread;
  for (const auto& [table, topic] : topics_) {
    if (!topic.empty() && !facts.topics.contains(topic) && facts.source_tables.contains(table) && probe.is_overlooked(topic))
      unread[table] = topic;
  }
  return unread;
}

TableFindings TableCheck::run(const TableFacts& facts, TableProbe& probe, TableMemory& memory) {
  remember(facts, memory);
  const Causes causes = find_causes(facts, memory);
  const auto is_cleared = [&](const std::string& table) { return !causes.contains(table); };
  std::erase_if(confirmed_, is_cleared);
  std::erase_if(suspects_, is_cleared);
  if (suspects_.empty()) {
    for (const auto& [table, cause] : causes) {
      if (!confirmed_.contains(table)) suspects_.insert(table);
    }
    begin(Step::kSinkReads);
  }
  if (!suspects_.empty() && advance(facts, probe)) confirmed_.merge(suspects_);

  has_more_requests_ = false;
  TableFindings findings{.unread = find_unread(facts, probe)};
  findings.is_pending = facts.may_request && request_snapshots(causes, facts, probe, memory);
  // A sink that has records left keeps a job running by itself, unless it is stuck.
  findings.is_pending = findings.is_pending || (!suspects_.empty() && step_ != Step::kSinkReads && step_ != Step::kSinkReadsAgain);
  if (const auto requests = memory.requests.find(source_); requests != memory.requests.end()) {
    for (const auto& [table, made] : requests->second) findings.is_pending |= !made.cause.empty() && is_being_read(facts, table);
  }
  if (has_more_requests_) return findings;
  for (const std::string& table : confirmed_) {
    const auto listed = facts.sink_tables.find(table);
    if (listed == facts.sink_tables.end() || !listed->second.is_held) findings.missing[table] = topics_[table];
  }
  return findings;
}

}  // namespace sluice::changes
