// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/sdk/mirror/model_alarms.hpp"

#include <algorithm>
#include <stdexcept>

#include <fmt/format.h>

#include <sluice/mirror/marks.hpp>

namespace sluice::mirror::simulation {
namespace {

// Each rename appends an r.
bool is_same_table(const std::string& one, const std::string& other) {
  return one.substr(0, one.find('r')) == other.substr(0, other.find('r'));
}

std::size_t offset_in(const Offsets& offsets, const std::string& topic) {
  const auto found = offsets.find(topic);
  return found == offsets.end() ? 0 : found->second;
}

bool mentions(const Condition& condition, std::string_view text) {
  return condition.text.find(text) != std::string::npos;
}

}  // namespace

void ModelAlarms::note_dropped_target(const std::string& name) {
  dropped_targets_.push_back({.name = name, .attempted = sink_.attempted});
}

bool ModelAlarms::has_dropped_target(const std::string& name) const {
  return std::ranges::any_of(dropped_targets_, [&](const DroppedTarget& dropped) { return is_same_table(dropped.name, name); });
}

bool ModelAlarms::is_unannounced(const std::string& name) const {
  using enum Milestone::Kind;
  const auto is_last = [&](const Milestone& milestone) { return milestone.kind == kBegin && is_same_table(milestone.name, name); };
  const auto last = std::ranges::find_if(source_.milestones.rbegin(), source_.milestones.rend(), is_last);
  if (last == source_.milestones.rend() || last->name != name) return false;
  return std::ranges::any_of(source_.milestones, [&](const Milestone& gone) {
    return gone.kind == kGone && is_same_table(gone.name, name) && gone.topic != last->topic;
  });
}

void ModelAlarms::check(bool has_maintained) {
  note_missable_cascades();
  has_retried_ = has_maintained;
  has_outage_ = has_outage_ && !has_maintained;
  for (const auto& [topic, sent] : sink_.sent()) settled_[topic] = has_outage_ ? std::min(settled_[topic], sent) : sent;
  if (has_maintained && !db_.rejects_poison && is_settled(sink_.attempted)) {
    cured_rejections_ = db_.rejections;
    cured_at_ = sink_.attempted;
  }
  shown_ = sink_.host.conditions();
  for (const Condition& condition : shown_) {
    if (!has_cause(condition)) throw std::logic_error(fmt::format("a false alarm: {}: {}", condition.code, condition.text));
  }
}

// A cascade needs the rows that both tables had at that moment. The members still describe the time before the sink's last call.
void ModelAlarms::note_missable_cascades() {
  for (const Milestone& cascade : source_.milestones) {
    if (cascade.kind != Milestone::Kind::kCascade || !is_attempted(cascade)) continue;
    // The sink can checkpoint a part of a transaction, and applies it only with the last record.
    const std::vector<LogRecord>& records = source_.topics.at(cascade.topic);
    std::size_t last = cascade.offset;
    while (last < records.size() && records[last].continues) ++last;
    if (last < offset_in(committed_, cascade.topic) || missable_cascades_.contains({cascade.topic, cascade.offset})) continue;
    if (db_.atomicity == Atomicity::kPerTable || may_lack_rows(cascade.name) || may_lack_rows(cascade.referenced))
      missable_cascades_.emplace(cascade.topic, cascade.offset);
  }
  committed_ = sink_.committed;
}

bool ModelAlarms::may_lack_rows(const std::string& any_name) const {
  using enum Milestone::Kind;
  if (db_.rejections == 0 && db_.retypes && dropped_targets_.empty()) return false;
  std::set<std::string> names;
  for (const Milestone& milestone : source_.milestones) {
    if (is_same_table(milestone.name, any_name) && is_attempted(milestone)) names.insert(milestone.name);
  }
  return std::ranges::any_of(names, [&](const std::string& name) {
    const bool may_be_frozen = last_rejection(name) > 0 && is_open(name, kReread);
    return may_hold_poison(name) || may_be_frozen || (!db_.retypes && is_open(name, kRetype)) || lacks_target(name) ||
           is_open(name, kCascade);
  });
}

std::uint64_t ModelAlarms::last_rejection(const std::string& name) const {
  std::uint64_t last = 0;
  for (const auto& [table, number] : db_.last_rejections) {
    if (table == name || table == staging_table({.table = name})) last = std::max(last, number);
  }
  return last;
}

bool ModelAlarms::may_hold_poison(const std::string& name) const {
  return last_rejection(name) > (is_settled(cured_at_) ? cured_rejections_ : 0);
}

bool ModelAlarms::has_cause(const Condition& condition) const {
  using enum Milestone::Kind;
  const std::string name = table_of(condition);
  if (condition.code == "value.rounded") return db_.rounded_columns.contains(condition.subject);
  if (condition.code == "mirror.open_transaction") return has_open_transaction(condition.subject.substr(condition.subject.find('/') + 1));
  if (condition.code == "mirror.reloading") return is_open(name, kBegin);
  if (condition.code == "mirror.stale") return is_open(name, kReread);
  if (condition.code == kDroppedCode) return is_left_behind(name);
  if (condition.code != "mirror.held" && condition.code != kIncompleteCode) return false;
  const bool is_held = condition.code == "mirror.held";
  if (mentions(condition, "the value is poison")) return is_held && may_hold_poison(name);
  if (mentions(condition, "the type is fixed")) return is_open(name, kRetype);
  if (mentions(condition, kMissedBulkChange))
    return (db_.atomicity == Atomicity::kPerTable && is_open(name, kBulk)) || is_open(name, kCascade);
  if (!is_held && lacks_target(name)) return true;
  const auto is_missed = [&](const DroppedTarget& dropped) {
    return mentions(condition, fmt::format("table {} does not exist", dropped.name));
  };
  if (std::ranges::any_of(dropped_targets_, is_missed) && is_open(name, kCascade)) return true;
  return is_held && mentions(condition, "is being renamed") && has_interrupted_rename(name);
}

bool ModelAlarms::is_settled(const Offsets& offsets) const {
  return std::ranges::all_of(offsets, [&](const auto& end) { return offset_in(settled_, end.first) >= end.second; });
}

bool ModelAlarms::is_attempted(const Milestone& milestone) const {
  return milestone.offset < offset_in(sink_.attempted, milestone.topic);
}

// The records of a held table wait in its queue. Those of its earlier names may have been skipped in their favour.
bool ModelAlarms::is_applied(const Milestone& milestone) const {
  const auto delays = [&](const Condition& shown) {
    return shown.code == "mirror.held" && is_same_table(shown.subject, milestone.name) && shown.subject.size() >= milestone.name.size() &&
           (mentions(shown, "the value is poison") || mentions(shown, "is being renamed") ||
            (milestone.kind == Milestone::Kind::kGone && mentions(shown, "the type is fixed")) ||
            (!has_retried_ && mentions(shown, "does not exist")));
  };
  return milestone.offset < offset_in(settled_, milestone.topic) && std::ranges::none_of(shown_, delays);
}

bool ModelAlarms::is_superseded(const std::string& name, const Filter& is_later) const {
  using enum Milestone::Kind;
  bool has_begun = false;
  for (const Milestone& milestone : source_.milestones) {
    if (!is_same_table(milestone.name, name) || milestone.name.size() < name.size()) continue;
    if (milestone.kind == kBegin) has_begun = is_later(milestone);
    const bool ends = milestone.name == name ? milestone.kind == kGone || (milestone.kind == kEnd && has_begun) : milestone.kind == kBegin;
    if (ends && is_applied(milestone)) return true;
  }
  return false;
}

bool ModelAlarms::is_open(const std::string& name, Milestone::Kind kind) const {
  return std::ranges::any_of(source_.milestones, [&](const Milestone& cause) {
    if (cause.name != name || cause.kind != kind || !is_attempted(cause)) return false;
    if (kind == Milestone::Kind::kCascade && !missable_cascades_.contains({cause.topic, cause.offset})) return false;
    // A crash can lose a name's state but not its lasting conditions. A rename then ends them only when the old topic is repeated.
    if (db_.atomicity != Atomicity::kTransaction && cause.offset >= offset_in(settled_, cause.topic)) return true;
    return !is_superseded(name, [&](const Milestone& begin) { return begin.offset >= cause.offset; });
  });
}

// Without transactions, a rename drops the old name's staging table and moves its rows before it commits. The records of the old name's
// topic have to wait from then until the rename is repeated.
bool ModelAlarms::has_interrupted_rename(const std::string& name) const {
  const auto renames = [&](const Milestone& begin) {
    // Within one topic, only the queue of a held table can follow the rename.
    const bool can_follow = begin.topic != "all" || last_rejection(name) > 0 || (!db_.retypes && is_open(name, Milestone::Kind::kRetype));
    return begin.kind == Milestone::Kind::kBegin && begin.name.starts_with(name + 'r') && can_follow && is_attempted(begin);
  };
  return db_.atomicity != Atomicity::kTransaction && std::ranges::any_of(source_.milestones, renames) &&
         !is_superseded(name, [](const Milestone& /*begin*/) { return false; });
}

bool ModelAlarms::lacks_target(const std::string& name) const {
  return std::ranges::any_of(dropped_targets_, [&](const DroppedTarget& dropped) {
    return is_same_table(dropped.name, name) &&
           !is_superseded(name, [&](const Milestone& begin) { return begin.offset >= offset_in(dropped.attempted, begin.topic); });
  });
}

// The sink has received the end of this name. A rename that moves the copy ends the cause, once it is applied.
bool ModelAlarms::is_left_behind(const std::string& name) const {
  using enum Milestone::Kind;
  bool has_ended = false;
  bool is_pending = false;
  for (const Milestone& milestone : source_.milestones) {
    if (!is_same_table(milestone.name, name) || !is_attempted(milestone)) continue;
    const bool renames = milestone.kind == kBegin && milestone.name.size() > name.size();
    has_ended = has_ended || renames || (milestone.kind == kGone && milestone.name.size() >= name.size());
    is_pending = is_pending || (renames && !is_applied(milestone));
  }
  // Within one topic, a rename moves the copy unless its target was dropped.
  const bool may_remain = source_.dropped.contains(name) && (db_.tables.contains(name) || is_pending);
  return has_ended && (may_remain || has_dropped_target(name));
}

bool ModelAlarms::has_open_transaction(const std::string& topic) const {
  const std::size_t first = std::max<std::size_t>(offset_in(settled_, topic), 1) - 1;
  const std::size_t end = offset_in(sink_.attempted, topic);
  const auto continues = [](const LogRecord& record) { return record.continues; };
  return std::ranges::any_of(std::span(source_.topics.at(topic)).subspan(first, end - first), continues);
}

}  // namespace sluice::mirror::simulation
