// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/topic_tracker.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/name_template.hpp>
#include <sluice/time/rfc3339.hpp>
#include <sluice/utf8.hpp>

#include "connectors/lib/cdc/failover.hpp"
#include "connectors/lib/cdc/fingerprint.hpp"

namespace sluice::cdc {
namespace {

constexpr std::size_t kRepeatRangesMax = 64;
constexpr std::size_t kRejectedRowsMax = 1000;
constexpr std::uint64_t kRestoredOffsetMin = 1ULL << 40;  // more records than any partition holds
constexpr std::uint64_t kRebaseMargin = 1ULL << 24;       // keeps the order of this many earlier records, for a seek
constexpr const char* kDroppedCode = "mirror.dropped";

std::uint64_t stored_number(JsonValue value) {
  const auto number = value.as_int64();
  if (!number || *number < 0) throw RecordError("mirror.state", "a number is missing");
  return static_cast<std::uint64_t>(*number);
}

// A server's message can be cut inside a character.
std::string storable_text(std::string text) {
  if (!is_utf8(text)) std::ranges::replace_if(text, [](char c) { return static_cast<unsigned char>(c) > 127; }, '?');
  return text;
}

std::string row_fingerprint(std::string_view row) {
  return fmt::format("{:x}", Fingerprint().add(row).value());
}

std::string difference(const std::string& table, std::string_view reason) {
  return fmt::format("the copy of {} differs from its source: {}", table.empty() ? "a table" : table, reason);
}

}  // namespace

// Versions start at the current time in nanoseconds, which grows faster than any offset.
TopicTracker::TopicTracker(const Context& context, TrackedLog log, std::string_view stored)
    : context_(context), log_(std::move(log)), first_version_(static_cast<std::uint64_t>(context.wall_us()) * 1000) {
  if (stored.empty()) return;
  try {
    decode(stored);
  } catch (const RecordError& error) {
    throw ConnectorError("mirror.state", fmt::format("the checkpoint {} is corrupt: {}", log_.id, error.what()),
                         {.hint = "Delete it and request a snapshot."});
  }
}

void TopicTracker::decode(std::string_view stored) {
  JsonDocument document;
  const JsonValue root = document.parse(stored);
  const std::uint64_t first_version = stored_number(root["first_version"]);
  const bool same_log = root["log"].text() == log_.identity;
  source_ = root["source"].text();
  for (const JsonValue owner : root["owners"]) owners_.emplace(owner.key(), owner.text());
  for (const JsonValue problem : root["problems"]) {
    problems_.emplace(ProblemKey(problem["table"].text(), problem["code"].text()),
                      Problem{std::string(problem["text"].text()), problem["found_us"].as_int64().value_or(0),
                              same_log ? stored_number(problem["offset"]) : 0});
  }
  if (!same_log) return;
  changed_ = false;
  first_version_ = first_version;
  next_offset_ = stored_number(root["next_offset"]);
  if (const JsonValue retried = root["retried"]; retried.kind() == JsonKind::kObject) {
    retried_.emplace(stored_number(retried["offset"]), retried["table"].text());
  }
  std::string applied;
  root["applied"].append_json(applied);
  applied_ = AppliedChanges::from_json(applied);
  for (const JsonValue range : root["repeats"]) repeats_.emplace_back(stored_number(range["first"]), stored_number(range["end"]));
  for (const JsonValue base : root["rebased"]) rebased_.emplace(stored_number(base["offset"]), stored_number(base["version"]));
  for (const JsonValue row : root["rejected"]) rejected_.emplace(row.key(), stored_number(row));
  for (const JsonValue table : root["emptied_until"]) emptied_until_.emplace(table.key(), stored_number(table));
  for (const JsonValue table : root["tables"]) tables_.emplace(table.text());
  if (root["tables"].exists()) return;
  // An older checkpoint knows only the tables that have had a snapshot.
  for (const auto& [table, offset] : emptied_until_) tables_.insert(table);
}

std::string TopicTracker::encode() const {
  const auto join = [](const auto& entries, const auto& format) {
    std::string out;
    for (const auto& entry : entries) out.append(out.empty() ? "" : ",").append(format(entry.first, entry.second));
    return out;
  };
  const auto range = [](std::uint64_t first, std::uint64_t end) { return fmt::format(R"({{"first":{},"end":{}}})", first, end); };
  const auto offset = [](const std::string& name, std::uint64_t at) { return fmt::format("{}:{}", json_quote(name), at); };
  const auto base = [](std::uint64_t at, std::uint64_t version) { return fmt::format(R"({{"offset":{},"version":{}}})", at, version); };
  const auto owner = [](const std::string& target, const std::string& table) { return json_quote(target) + ':' + json_quote(table); };
  const auto problem = [](const ProblemKey& key, const Problem& found) {
    return fmt::format(R"({{"table":{},"code":{},"text":{},"found_us":{},"offset":{}}})", json_quote(key.first), json_quote(key.second),
                       json_quote(found.text), found.found_us, found.offset);
  };
  std::string tables;
  for (const std::string& table : tables_) tables.append(tables.empty() ? "" : ",").append(json_quote(table));
  const std::string retried =
      retried_ ? fmt::format(R"({{"offset":{},"table":{}}})", retried_->first, json_quote(retried_->second)) : "null";
  return fmt::format(R"({{"log":{},"source":{},"first_version":{},"next_offset":{},"applied":{},"repeats":[{}],"emptied_until":{{{}}},)"
                     R"("owners":{{{}}},"problems":[{}],"retried":{},"rejected":{{{}}},"rebased":[{}],"tables":[{}]}})",
                     json_quote(log_.identity), json_quote(source_), first_version_, next_offset_, applied_.to_json(),
                     join(repeats_, range), join(emptied_until_, offset), join(owners_, owner), join(problems_, problem), retried,
                     join(rejected_, offset), join(rebased_, base), tables);
}

std::uint64_t TopicTracker::version_of(std::uint64_t offset) const {
  std::uint64_t version = first_version_ + 2 * offset;
  for (const auto& [from, base] : rebased_) {
    if (offset < from) return std::min(version, base - 2);
    version = base + 2 * (offset - from);
  }
  return version;
}

void TopicTracker::note_offset(std::uint64_t offset) {
  const std::uint64_t known = std::max(rebased_.empty() ? 0 : rebased_.rbegin()->first, next_offset_);
  if (offset < known + kRebaseMargin) return;
  // The gap between two restores can have any size, so a jump is rebased whenever that lowers its version.
  const std::uint64_t base = std::max(version_of(known) + 4 * kRebaseMargin, static_cast<std::uint64_t>(context_.wall_us()) * 1000);
  if (offset >= kRestoredOffsetMin && version_of(offset) > base + 2 * kRebaseMargin) rebased_.emplace(offset - kRebaseMargin, base);
  next_offset_ = offset;  // events without a position do not advance it, and must not add up to a jump
  changed_ = true;
}

void TopicTracker::save(const std::function<void(const std::string&)>& store) {
  if (!changed_) return;
  store(encode());
  changed_ = false;
  positions_changed_ = false;
}

const TableInfo* TopicTracker::info_of(const Record& record) {
  const TableInfo* const info = infos_.read(record);
  if (info != nullptr && source_ != info->connector) source_ = info->connector;
  return info;
}

std::string TopicTracker::table_of(const Record& record, const ChangeEvent* event) {
  try {
    if (const TableInfo* const info = info_of(record)) return info->label();
  } catch (const RecordError&) {
    return {};  // admit rejects the record
  }
  return event == nullptr || event->table.empty() ? "" : fmt::format("{}.{}", event->schema, event->table);
}

bool TopicTracker::admit(const Record& record, const ChangeEvent* event) {
  if (record.is_redriven()) return !is_covered(record);
  if (retried_ && record.offset() >= retried_->first) {
    const auto [offset, table] = *std::exchange(retried_, std::nullopt);
    changed_ = true;
    if (record.offset() > offset) {
      add_problem({table, kIncompleteCode}, difference(table, "the connector gave up on the event at offset " + std::to_string(offset)),
                  offset);
    }
  }
  const TableInfo* const info = info_of(record);
  if (is_covered(record)) return false;
  if (event != nullptr) {
    const bool is_new = note_position(record, *event);
    keep_positions();
    return is_new;
  }
  const Marker marker = Marker::of(record);
  // The source announces a failover with this marker, also for a table that has no further changes.
  if (marker.kind == Marker::Kind::kSchema && record.offset() >= next_offset_) note_failover(record);
  if (info == nullptr || marker.kind != Marker::Kind::kGone) return true;
  const bool repeated = is_repeat(record, {header_or_empty(record, kGenerationHeader), marker.commit, marker.index});
  keep_positions();
  if (repeated) return false;
  const std::string table = info->label();
  tables_.erase(table);
  std::erase_if(owners_, [&](const auto& owner) { return owner.second == table; });
  add_problem({table, kDroppedCode}, table + " was dropped or renamed, or is no longer captured. Its copy keeps the old rows",
              record.offset());
  return true;
}

bool TopicTracker::note_position(const Record& record, const ChangeEvent& event) {
  return record.is_redriven() || !event.position || !is_repeat(record, *event.position);
}

bool TopicTracker::follow_failover(const Record& record, AppliedChanges& applied) {
  const TableInfo* const info = info_of(record);
  return info != nullptr && cdc::follow_failover(record, *info, applied);
}

// The tables of a partition share one position, so any of them may have a lost change.
void TopicTracker::note_failover(const Record& record) {
  const TableInfo* const info = info_of(record);
  if (info == nullptr) return;
  if (tables_.insert(info->label()).second) changed_ = true;
  if (!follow_failover(record, applied_)) return;
  for (const std::string& table : tables_)
    add_problem({table, kIncompleteCode}, difference(table, "it has changes that the source lost in a failover"), record.offset());
}

bool TopicTracker::is_repeat(const Record& record, const ChangePosition& position) {
  const std::uint64_t offset = record.offset();
  if (offset < next_offset_) {
    return std::ranges::any_of(repeats_, [&](const auto& range) { return offset >= range.first && offset < range.second; });
  }
  positions_changed_ = true;
  const std::uint64_t previous_end = std::exchange(next_offset_, offset + 1);
  note_failover(record);
  if (applied_.advance(position.generation, position.commit, position.index)) return false;
  if (repeats_.empty() || repeats_.back().second != previous_end) repeats_.emplace_back(offset, offset);
  repeats_.back().second = next_offset_;
  if (repeats_.size() > kRepeatRangesMax) repeats_.erase(repeats_.begin());
  return true;
}

void TopicTracker::expect_retry(const Record& record, const std::string& table) {
  if (record.is_redriven()) return;
  retried_.emplace(record.offset(), table);
  changed_ = true;
}

void TopicTracker::note_applied(std::string_view row) {
  if (!rejected_.empty() && rejected_.erase(row_fingerprint(row)) > 0) changed_ = true;
}

void TopicTracker::note_rejected(std::string_view row, std::uint64_t offset) {
  note_applied(row);
  if (rejected_.size() >= kRejectedRowsMax) return;
  rejected_.emplace(row_fingerprint(row), offset);
  changed_ = true;
}

void TopicTracker::forget_rejected() {
  changed_ = changed_ || !rejected_.empty();
  rejected_.clear();
}

bool TopicTracker::is_last_event(std::string_view row, std::uint64_t offset) const {
  const auto found = rejected_.find(row_fingerprint(row));
  return found != rejected_.end() && found->second == offset;
}

void TopicTracker::mark_incomplete(const std::string& table, std::string_view reason, const char* code) {
  add_problem({table, code}, difference(table, reason), 0);
}

// The first text is kept, because later problems often follow from it.
void TopicTracker::add_problem(const ProblemKey& key, std::string text, std::uint64_t offset) {
  Problem& problem = problems_.try_emplace(key, Problem{storable_text(std::move(text))}).first->second;
  problem.found_us = context_.wall_us();
  problem.offset = std::max(problem.offset, offset);
  changed_ = true;
  show(key, problem);
}

void TopicTracker::show(const ProblemKey& key, const Problem& problem) const {
  const auto& [table, code] = key;
  const bool dropped = code == kDroppedCode;
  const std::string line = fmt::format("acknowledge_gaps_before = \"{}\"", us_to_rfc3339(problem.found_us + 1));
  const std::string snapshot = source_.empty() || table.empty() ? "take a new snapshot" : "run " + snapshot_command(source_, table);
  const std::string hint =
      dropped ? fmt::format("Drop or keep the copy, then set {}.", line)
              : fmt::format("Fix the cause, then {} with apply_truncates on. To accept the difference, set {}.", snapshot, line);
  context_.set_condition({.code = code,
                          .subject = table.empty() ? log_.id : table,
                          .severity = dropped ? Severity::kWarning : Severity::kError,
                          .text = problem.text,
                          .hint = hint});
}

void TopicTracker::show_problems(std::string_view acknowledged) {
  const std::int64_t before_us = rfc3339_to_us(acknowledged).value_or(0);
  if (std::erase_if(problems_, [&](const auto& entry) { return entry.second.found_us < before_us; }) > 0) {
    changed_ = true;
    // A retry on another worker can race with a new event, so none is allowed without the condition.
    forget_rejected();
  }
  for (const auto& [key, problem] : problems_) show(key, problem);
}

void TopicTracker::mark_emptied(const std::string& table, std::uint64_t offset) {
  emptied_until_[table] = offset + 1;
  changed_ = true;
  std::erase_if(problems_, [&](const auto& entry) {
    const ProblemKey& key = entry.first;
    if ((key.first != table && !key.first.empty()) || entry.second.offset > offset) return false;
    context_.clear_condition(key.second, key.first.empty() ? log_.id : key.first);
    return true;
  });
}

std::uint64_t TopicTracker::emptied_until(const std::string& table) const {
  const auto found = emptied_until_.find(table);
  return found == emptied_until_.end() ? 0 : found->second;
}

void TopicTracker::claim(const std::string& target, const std::string& table) {
  owners_[target] = table;
  changed_ = true;
}

std::string TopicTracker::owner_of(const std::string& target) const {
  const auto found = owners_.find(target);
  return found == owners_.end() ? "" : found->second;
}

void validate_mirror_target(const std::string& pointer, std::string_view pattern) {
  std::string rest(pattern);
  for (const std::string_view stable : {"{stream}", "{topic}", "{field.source.db}", "{field.source.schema}", "{field.source.table}"}) {
    for (std::size_t at = rest.find(stable); at != std::string::npos; at = rest.find(stable)) rest.replace(at, stable.size(), "x");
  }
  if (NameTemplate(pointer, rest, {.literal_braces = true}).is_constant()) return;
  throw ConfigError(pointer, "in cdc mode, all changes of a row must reach one target",
                    "use only {stream}, {topic}, {field.source.db}, {field.source.schema} and {field.source.table}");
}

}  // namespace sluice::cdc
