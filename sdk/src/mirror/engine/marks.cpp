// SPDX-License-Identifier: Apache-2.0
#include <sluice/mirror/marks.hpp>

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>

namespace sluice::mirror {
namespace {

std::string marks_of(const std::string& source) {
  return "mark/" + cdc::json_quote(source);
}

std::string key_of_mark(const Mark& mark) {
  return marks_of(mark.copy.source) + cdc::json_quote(mark.copy.target) + cdc::json_quote(mark.code);
}

bool is_same_copy(const Copy& marked, const Copy& copy) {
  return marked.target.empty() || copy.target.empty() || marked.target == copy.target;
}

}  // namespace

Mark Marks::incomplete(Copy copy, std::string_view reason) {
  std::string text = fmt::format("the copy of {} differs from its source: {}", copy.source.empty() ? "a table" : copy.source, reason);
  return {.copy = std::move(copy), .code = kIncompleteCode, .text = std::move(text)};
}

Mark Marks::columns_changed(Copy copy) {
  std::string text = fmt::format("the columns of table {} have changed at the source, and its events do not say how", copy.source);
  return {.copy = std::move(copy), .code = kColumnsChangedCode, .text = std::move(text)};
}

Mark Marks::left_over(Copy copy, std::string_view reason) {
  std::string text = fmt::format("{} is gone after a migration at the source, and its copy stays: {}", copy.source, reason);
  return {.copy = std::move(copy), .code = kDroppedCode, .text = std::move(text)};
}

std::vector<std::pair<std::string, Mark>> Marks::list(const std::string& prefix) const {
  std::vector<std::pair<std::string, Mark>> marks;
  for (const auto& [key, text] : state_.list(prefix)) {
    JsonDocument document;
    const JsonValue root = parse_stored(document, key, text);
    const auto member = [&](std::string_view name) { return std::string(root[name].text()); };
    marks.emplace_back(key, Mark{.copy = {.source = member("source"), .target = member("target"), .connector = member("connector")},
                                 .code = member("code"),
                                 .text = member("text"),
                                 .found_us = root["found_us"].as_int64().value_or(1),
                                 .hint = member("hint"),
                                 .is_uncertain = root["uncertain"].as_bool().value_or(false)});
  }
  return marks;
}

void Marks::add(Mark mark, bool at_once) {
  using cdc::json_quote;
  const std::string key = key_of_mark(mark);
  if (mark.found_us == 0)
    unraised_us_[key] = mark.found_us = std::max(context_.wall_us(), context_.lasting_condition(mark.code).acknowledged_before_us);
  for (const auto& [same_key, open] : list(key)) {
    if (!is_acknowledged(open)) mark.text = open.text;
  }
  const std::string text =
      fmt::format(R"({{"source":{},"target":{},"connector":{},"code":{},"text":{},"found_us":{},"hint":{},"uncertain":{}}})",
                  json_quote(mark.copy.source), json_quote(mark.copy.target), json_quote(mark.copy.connector), json_quote(mark.code),
                  json_quote(mark.text), mark.found_us, json_quote(mark.hint), mark.is_uncertain);
  if (at_once) {
    state_.set_committed(key, text);
  } else {
    state_.set(key, text);
  }
  raise_all_later();
}

void Marks::compare_columns(const Copy& copy, std::string_view earlier, std::string_view now) {
  // Another input format describes the same columns differently.
  if (now.empty() || now == earlier || !earlier.starts_with(now.substr(0, now.find(':')))) return;
  add(columns_changed(copy));
}

void Marks::clear(const Copy& copy, bool at_once) {
  for (const auto& [key, mark] : list(marks_of(copy.source))) {
    if (!is_same_copy(mark.copy, copy)) continue;
    at_once ? state_.set_committed(key, std::nullopt) : state_.set(key, std::nullopt);
    cleared_.emplace(mark.code, copy.source);
  }
  // A crash can leave a condition whose mark was never saved.
  for (const char* code : {kIncompleteCode, kDroppedCode, kColumnsChangedCode}) {
    if (context_.lasting_condition(code, copy.source).is_open()) cleared_.emplace(code, copy.source);
  }
}

bool Marks::is_acknowledged(const Mark& mark) const {
  return mark.found_us < context_.lasting_condition(mark.code).acknowledged_before_us;
}

std::vector<Mark> Marks::acknowledged() const {
  std::vector<Mark> marks;
  for (auto& [key, mark] : list("mark/")) {
    if (is_acknowledged(mark)) marks.push_back(std::move(mark));
  }
  return marks;
}

void Marks::drop_acknowledged() {
  for (const Mark& mark : acknowledged()) drop_acknowledged(mark);
}

void Marks::drop_acknowledged(const Mark& mark) {
  for (const auto& [key, stored] : list(key_of_mark(mark))) {
    if (!is_acknowledged(stored)) continue;  // the problem has occurred again
    state_.set(key, std::nullopt);
    if (mark.code != kIncompleteCode) continue;
    // The operator may have repaired those rows, so their dead letters are no longer their last changes.
    for (const auto& [row, offset] : state_.list("rejected/" + cdc::json_quote(mark.copy.target))) state_.set(row, std::nullopt);
  }
}

// Another worker may have changed them.
bool Marks::take_changed() {
  const Notes::Entries now = state_.list("mark/");
  return std::exchange(last_taken_, now) != now;
}

std::optional<Condition> Marks::find_incomplete(const Copy& copy) const {
  for (const auto& [key, mark] : list(marks_of(copy.source))) {
    if (mark.code == kIncompleteCode && is_same_copy(mark.copy, copy) && !is_acknowledged(mark)) return condition_of(mark);
  }
  return std::nullopt;
}

bool Marks::has_incomplete(const Copy& copy) const {
  return !state_.list(key_of_mark({.copy = copy, .code = kIncompleteCode})).empty();
}

Condition Marks::condition_of(const Mark& mark) const {
  const bool is_known = !mark.copy.connector.empty() && !mark.copy.source.empty();
  const std::string snapshot =
      fmt::format("{}{}.", is_known ? "run " + cdc::snapshot_command(mark.copy.connector, mark.copy.source) : "take a new snapshot",
                  apply_truncates_ ? "" : " with apply_truncates on");
  Condition condition{.code = mark.code, .subject = mark.copy.source, .text = mark.text};
  if (mark.code == kDroppedCode) {
    condition.hint = "Drop or keep the copy.";
  } else if (mark.code == kColumnsChangedCode) {
    condition.hint = "If the migration renamed, dropped, converted or filled a column, repeat that at the target, or " + snapshot;
  } else {
    condition.severity = mark.is_uncertain ? Severity::kWarning : Severity::kError;
    condition.hint = "Fix the cause, then " + snapshot;
  }
  if (!mark.hint.empty()) condition.hint = mark.hint;
  return condition;
}

void Marks::before_commit() {
  if (cleared_.empty()) return;
  for (const auto& [code, subject] : cleared_) context_.resolve_condition(code, subject);
  unconfirmed_.merge(std::exchange(cleared_, {}));
  raise_all_later();  // another copy may have the same subject
  context_.sync_conditions();
}

// A parallel worker may commit between the read of a mark and the change of its condition, so a second read confirms each change.
void Marks::raise() {
  while (has_new_) {
    Subjects open;
    for (const auto& [key, mark] : list("mark/")) {
      // The acknowledgement of another worker's later mark also covers this one's time.
      const auto unraised = unraised_us_.extract(key);
      const bool is_hidden = !unraised.empty() && unraised.mapped() == mark.found_us && is_acknowledged(mark);
      context_.raise_condition(condition_of(mark), {.found_us = is_hidden ? 0 : mark.found_us});
      open.emplace(mark.code, mark.copy.source);
    }
    for (const auto& [code, subject] : unconfirmed_) {
      if (!open.contains({code, subject})) context_.resolve_condition(code, subject);
    }
    has_new_ = open != unconfirmed_;
    unconfirmed_ = has_new_ ? std::move(open) : Subjects();
  }
}

}  // namespace sluice::mirror
