// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/watch/verify_ledger.hpp"

#include <algorithm>
#include <set>

#include "runtime/base/logging.hpp"
#include "runtime/base/text.hpp"
#include "runtime/changes/json_fields.hpp"
#include "runtime/pipeline/health/condition_store.hpp"
#include "runtime/pipeline/health/host_state.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

constexpr const char* kTableDiffersCode = "pipeline.table_differs";
constexpr std::size_t kDifferenceTextBytesMax = 1024;

json::object encode_bookmark(const VerifyHistory::Bookmark& mark) {
  json::array after;
  for (const auto& value : mark.after) after.emplace_back(value.value_or(""));
  return {{"plan", mark.plan}, {"after", after}, {"rows", mark.rows}, {"started", mark.started_ms}};
}

VerifyHistory::Bookmark decode_bookmark(const json::value& stored) {
  VerifyHistory::Bookmark mark{.plan = changes::text_of(stored, "plan"),
                               .rows = static_cast<std::uint64_t>(changes::integer_of(stored, "rows")),
                               .started_ms = changes::integer_of(stored, "started")};
  for (const json::value& value : changes::items_of(stored, "after")) mark.after.emplace_back(changes::text_of(value));
  return mark;
}

json::object encode_history(const std::string& source, const VerifyHistory& history) {
  json::object out{{"source", source}, {"pass_at", history.pass_ms}, {"open", history.is_pass_open}};
  json::array tables;
  for (const auto& [name, table] : history.tables) {
    json::object row{{"name", name}, {"checked", table.checked_ms}, {"equal", table.equal_ms}};
    if (table.copy_failed) row["copy_failed"] = true;
    if (!table.bookmark.plan.empty()) row["bookmark"] = encode_bookmark(table.bookmark);
    tables.push_back(std::move(row));
  }
  out["tables"] = std::move(tables);
  return out;
}

// A damaged history only restarts the schedule.
std::map<std::string, VerifyHistory> decode_histories(std::string_view text) {
  using changes::integer_of, changes::text_of;
  std::map<std::string, VerifyHistory> histories;
  const json::value root = changes::parse_or_null(text);
  for (const json::value& item : changes::items_of(root, "sources")) {
    VerifyHistory& history = histories[text_of(item, "source")];
    history.pass_ms = integer_of(item, "pass_at");
    history.is_pass_open = changes::field_of(item, "open") == true;
    for (const json::value& row : changes::items_of(item, "tables")) {
      history.tables[text_of(row, "name")] = {.checked_ms = integer_of(row, "checked"),
                                              .equal_ms = integer_of(row, "equal"),
                                              .copy_failed = changes::field_of(row, "copy_failed") == true,
                                              .bookmark = decode_bookmark(changes::field_of(row, "bookmark"))};
    }
  }
  return histories;
}

}  // namespace

std::int64_t verify_clock_ms() {
  return system_clock().wall().value() / 1000;
}

VerifyHistory VerifyLedger::history(const std::string& source) const {
  const std::lock_guard lock(mutex_);
  const auto found = histories_.find(source);
  return found == histories_.end() ? VerifyHistory() : found->second;
}

void VerifyLedger::amend(std::vector<plugin::TableStatus>& tables) const {
  const std::lock_guard lock(mutex_);
  for (const auto& [source, history] : histories_) {
    for (plugin::TableStatus& table : tables) {
      if (const auto found = history.tables.find(table.name); found != history.tables.end())
        table.equal_at_us = std::max(table.equal_at_us, found->second.equal_ms * 1000);
    }
  }
}

void VerifyLedger::edit(const std::string& source, Edit edit) {
  const std::lock_guard lock(mutex_);
  edit(histories_[source]);
  edits_.emplace_back(source, std::move(edit));
}

Result<void> VerifyLedger::sync() {
  const std::lock_guard syncing(sync_mutex_);
  const pipeline::HostState state(store_, sink_, "sluice__verify");
  std::unique_lock lock(mutex_);
  const auto edits = edits_;
  lock.unlock();
  Histories stored;
  const auto merge = [&](std::string_view text) -> Result<std::string> {
    stored = decode_histories(text);
    for (const auto& [source, edit] : edits) edit(stored[source]);
    json::array sources;
    for (const auto& [source, history] : stored) sources.push_back(encode_history(source, history));
    return json::serialize(json::object{{"sources", std::move(sources)}});
  };
  if (edits.empty()) {
    SLUICE_TRY(const std::string text, state.read());
    stored = decode_histories(text);
  } else {
    SLUICE_CHECK(state.update(merge));
  }
  lock.lock();
  edits_.erase(edits_.begin(), edits_.begin() + std::ssize(edits));
  for (const auto& [source, edit] : edits_) edit(stored[source]);
  histories_ = std::move(stored);
  return {};
}

std::string VerifyLedger::subject(const std::string& source, const std::string& table) const {
  return source + ':' + clean_text(table, kDifferenceTextBytesMax, secrets_);
}

Result<void> VerifyLedger::resolve_difference(const std::string& source, const std::string& table, std::int64_t started_ms) const {
  return supervisor_.edit_conditions(sink_, [&](pipeline::ConditionStore& conditions) {
    const LastingSet::Key key(kTableDiffersCode, subject(source, table));
    const auto open = conditions.find(key);
    if (!open || open->found_us / 1000 > started_ms) return;
    conditions.resolve(key);
    logging::Logger(sink_).info("table {} no longer differs from its source", clean_text(table, kDifferenceTextBytesMax, secrets_));
  });
}

Result<void> VerifyLedger::record_equal(const std::string& source, const std::string& table, std::int64_t started_ms) {
  SLUICE_CHECK(resolve_difference(source, table, started_ms));
  edit(source, [table, started_ms, now = verify_clock_ms()](VerifyHistory& history) {
    history.tables[table] = {.checked_ms = now, .equal_ms = started_ms};
  });
  return {};
}

Result<void> VerifyLedger::raise_difference(const std::string& source, const std::string& table, const std::string& text,
                                            const std::string& hint) const {
  const LastingEntry entry{.code = kTableDiffersCode,
                           .subject = subject(source, table),
                           .text = clean_text(text, kDifferenceTextBytesMax, secrets_),
                           .hint = clean_text(hint, kDifferenceTextBytesMax, secrets_)};
  return supervisor_.edit_conditions(sink_, [&](pipeline::ConditionStore& conditions) {
    if (!conditions.find({entry.code, entry.subject})) logging::Logger(sink_).warn("{} [{}] {}", entry.text, entry.code, entry.hint);
    conditions.raise(entry, system_clock().wall().value());
  });
}

Result<void> VerifyLedger::retain(const std::string& source, const std::vector<std::string>& tables) {
  const std::set<std::string> names(tables.begin(), tables.end());
  const auto is_gone = [names](const auto& item) { return !names.contains(item.first); };
  if (std::ranges::any_of(history(source).tables, is_gone))
    edit(source, [is_gone](VerifyHistory& history) { std::erase_if(history.tables, is_gone); });
  std::set<std::string> subjects;
  for (const std::string& table : tables) subjects.insert(subject(source, table));
  return supervisor_.edit_conditions(sink_, [&](pipeline::ConditionStore& conditions) {
    for (const LastingEntry& entry : conditions.entries()) {
      if (entry.code == kTableDiffersCode && entry.subject.starts_with(source + ':') && !subjects.contains(entry.subject))
        conditions.resolve({entry.code, entry.subject});
    }
  });
}

}  // namespace sluice::app
