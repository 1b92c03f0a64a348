// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/topic_tracker.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <mutex>

#include <sluice/name_template.hpp>

#include <sluice/change/failover.hpp>
#include <sluice/change/fingerprint.hpp>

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

std::string row_fingerprint(std::string_view row) {
  return fmt::format("{:x}", Fingerprint().add(row).value());
}

// A condition's detail is "PARTITION IDENTITY OFFSET TEXT". The first two are fingerprints.
std::string detail_field(std::string_view value) {
  return row_fingerprint(value) + ' ';
}

// All workers of a connector share its conditions.
std::mutex& problem_mutex() {
  static std::mutex mutex;
  return mutex;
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
    unmigrated_.push_back({.table = std::string(problem["table"].text()),
                           .code = std::string(problem["code"].text()),
                           .text = std::string(problem["text"].text()),
                           .offset = same_log ? stored_number(problem["offset"]) : 0,
                           .found_us = std::max<std::int64_t>(problem["found_us"].as_int64().value_or(0), 1)});
  }
  decode_marks(root["marks"], same_log);
  acknowledged_us_ = root["acknowledged_us"].as_int64().value_or(0);
  if (!unmigrated_.empty()) acknowledged_us_ = std::ranges::min(unmigrated_, {}, &Problem::found_us).found_us;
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

void TopicTracker::decode_marks(JsonValue marks, bool same_log) {
  for (const JsonValue mark : marks) {
    const std::string code(mark["code"].text());
    const std::string table(mark["table"].text());
    const auto found_us = static_cast<std::int64_t>(stored_number(mark["found_us"]));
    if (same_log) {
      marks_[{code, table}] = {found_us, stored_number(mark["offset"])};
    } else {
      unmigrated_.push_back({table, code, difference(table, "that was found before the log was restored or replaced"), 0, found_us});
    }
  }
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
  const auto mark = [](const auto& key, const Mark& at) {
    return fmt::format(R"({{"code":{},"table":{},"found_us":{},"offset":{}}})", json_quote(key.first), json_quote(key.second), at.found_us,
                       at.offset);
  };
  std::string tables;
  for (const std::string& table : tables_) tables.append(tables.empty() ? "" : ",").append(json_quote(table));
  const std::string retried =
      retried_ ? fmt::format(R"({{"offset":{},"table":{}}})", retried_->first, json_quote(retried_->second)) : "null";
  return fmt::format(R"({{"log":{},"source":{},"first_version":{},"next_offset":{},"applied":{},"repeats":[{}],"emptied_until":{{{}}},)"
                     R"("owners":{{{}}},"acknowledged_us":{},"retried":{},"rejected":{{{}}},"rebased":[{}],"tables":[{}],"marks":[{}]}})",
                     json_quote(log_.identity), json_quote(source_), first_version_, next_offset_, applied_.to_json(),
                     join(repeats_, range), join(emptied_until_, offset), join(owners_, owner), acknowledged_us_, retried,
                     join(rejected_, offset), join(rebased_, base), tables, join(marks_, mark));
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
  context_.sync_conditions();                           // the saved tracker hides a problem from the next attempt
  std::map<std::string, std::int64_t> acknowledged_us;  // by code
  std::erase_if(marks_, [&](const auto& entry) {
    const auto [known, is_new] = acknowledged_us.try_emplace(entry.first.first);
    if (is_new) known->second = context_.lasting_condition(known->first).acknowledged_before_us;
    return entry.second.found_us < known->second;
  });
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
      add_problem(
          {table, kIncompleteCode, difference(table, "the connector gave up on the event at offset " + std::to_string(offset)), offset});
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
  add_problem(
      {table, kDroppedCode, table + " was dropped or renamed, or is no longer captured. Its copy keeps the old rows", record.offset()});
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
    add_problem({table, kIncompleteCode, difference(table, "it has changes that the source lost in a failover"), record.offset()});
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
  follow_acknowledgement(context_.lasting_condition(kIncompleteCode).acknowledged_before_us);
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

// A retry on another worker can race with a new event, so none is allowed once the condition is acknowledged.
void TopicTracker::follow_acknowledgement(std::int64_t acknowledged_us) {
  if (acknowledged_us > acknowledged_us_) forget_rejected();
  acknowledged_us_ = acknowledged_us;
}

bool TopicTracker::is_last_event(std::string_view row, std::uint64_t offset) const {
  const auto found = rejected_.find(row_fingerprint(row));
  return found != rejected_.end() && found->second == offset &&
         context_.lasting_condition(kIncompleteCode).acknowledged_before_us <= acknowledged_us_;
}

void TopicTracker::mark_incomplete(const std::string& table, std::string_view reason, const char* code) {
  add_problem({table, code, difference(table, reason)});
}

bool TopicTracker::migrate_conditions() {
  if (unmigrated_.empty()) return false;
  for (Problem& problem : std::exchange(unmigrated_, {})) add_problem(std::move(problem));
  return true;
}

std::array<std::string, 2> TopicTracker::subjects_of(const std::string& table) const {
  return {table.empty() ? log_.id : table, fmt::format("{} of {}", table.empty() ? "a table" : table, log_.id)};
}

std::optional<TopicTracker::Problem> TopicTracker::own_problem(const std::string& code, const std::string& subject) const {
  const LastingStatus status = context_.lasting_condition(code, subject);
  const std::string partition = detail_field(log_.id);
  if (!status.detail.starts_with(partition)) return std::nullopt;
  std::string_view rest = std::string_view(status.detail).substr(partition.size());
  const bool same_log = rest.starts_with(detail_field(log_.identity));
  rest.remove_prefix(rest.find(' ') + 1);
  Problem problem{.text = std::string(rest.substr(rest.find(' ') + 1))};
  if (same_log) std::from_chars(rest.data(), rest.data() + rest.size(), problem.offset);
  return problem;
}

void TopicTracker::add_problem(Problem problem) {
  const std::scoped_lock lock(problem_mutex());
  const auto [plain, qualified] = subjects_of(problem.table);
  std::optional<Problem> open = own_problem(problem.code, qualified);
  bool is_qualified = open.has_value();
  if (!open) open = own_problem(problem.code, plain);
  if (open) {
    // The first text is kept, because later problems often follow from it.
    problem.text = std::move(open->text);
    problem.offset = std::max(problem.offset, open->offset);
  } else {
    is_qualified = context_.lasting_condition(problem.code, plain).is_open();
  }
  const LastingStatus status = context_.raise_condition(
      {.code = problem.code,
       .subject = is_qualified ? qualified : plain,
       .severity = problem.code == kDroppedCode ? Severity::kWarning : Severity::kError,
       .text = problem.text,
       .hint = hint_for(problem)},
      {.found_us = problem.found_us,
       .detail = fmt::format("{}{}{} {}", detail_field(log_.id), detail_field(log_.identity), problem.offset, problem.text)});
  if (status.is_open()) marks_[{problem.code, problem.table}] = {status.found_us, problem.offset};
  if (problem.code == kIncompleteCode) follow_acknowledgement(status.acknowledged_before_us);
  changed_ = true;
}

std::string TopicTracker::hint_for(const Problem& problem) const {
  if (problem.code == kDroppedCode) return "Drop or keep the copy.";
  const bool is_known = !source_.empty() && !problem.table.empty();
  return fmt::format("Fix the cause, then {} with apply_truncates on.",
                     is_known ? "run " + snapshot_command(source_, problem.table) : "take a new snapshot");
}

void TopicTracker::mark_emptied(const std::string& table, std::uint64_t offset) {
  emptied_until_[table] = offset + 1;
  changed_ = true;
  std::erase_if(marks_, [&](const auto& entry) {
    const std::string& marked = entry.first.second;
    return (marked == table || marked.empty()) && entry.second.offset <= offset;
  });
  const std::scoped_lock lock(problem_mutex());
  const auto [plain, qualified] = subjects_of(table);
  for (const char* code : {kIncompleteCode, kIncompleteDocumentCode, kDroppedCode}) {
    // The last subject belongs to a problem whose table is unknown.
    for (const std::string& subject : {plain, qualified, log_.id}) {
      if (const auto open = own_problem(code, subject); open && open->offset <= offset) context_.resolve_condition(code, subject);
    }
  }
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
