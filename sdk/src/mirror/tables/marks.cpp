// SPDX-License-Identifier: Apache-2.0
#include "marks.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace sluice::mirror {
namespace {

std::string marks_of(const std::string& source) {
  return "mark/" + cdc::json_quote(source);
}

bool is_same_copy(const Copy& marked, const Copy& copy) {
  return marked.target.empty() || copy.target.empty() || marked.target == copy.target;
}

}  // namespace

Mark Marks::incomplete(Copy copy, std::string_view reason) {
  std::string text = fmt::format("the copy of {} differs from its source: {}", copy.source.empty() ? "a table" : copy.source, reason);
  return {.copy = std::move(copy), .code = kIncompleteCode, .text = std::move(text)};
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
                                 .found_us = root["found_us"].as_int64().value_or(1)});
  }
  return marks;
}

void Marks::add(Mark mark, bool at_once) {
  using cdc::json_quote;
  const std::string key = marks_of(mark.copy.source) + json_quote(mark.copy.target) + json_quote(mark.code);
  if (mark.found_us == 0) mark.found_us = std::max(context_.wall_us(), context_.lasting_condition(mark.code).acknowledged_before_us);
  for (const auto& [same_key, open] : list(key)) {
    if (!is_acknowledged(open)) mark.text = open.text;
  }
  const std::string text = fmt::format(R"({{"source":{},"target":{},"connector":{},"code":{},"text":{},"found_us":{}}})",
                                       json_quote(mark.copy.source), json_quote(mark.copy.target), json_quote(mark.copy.connector),
                                       json_quote(mark.code), json_quote(mark.text), mark.found_us);
  if (at_once) {
    state_.set_committed(key, text);
  } else {
    state_.set(key, text);
  }
  raise_all_later();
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

bool Marks::has_acknowledged() const {
  return std::ranges::any_of(list("mark/"), [&](const auto& entry) { return is_acknowledged(entry.second); });
}

void Marks::drop_acknowledged() {
  for (const auto& [key, mark] : list("mark/")) {
    if (!is_acknowledged(mark)) continue;
    state_.set(key, std::nullopt);
    if (mark.code != kIncompleteCode) continue;
    // The operator may have repaired those rows, so their dead letters are no longer their last changes.
    for (const auto& [row, offset] : state_.list("rejected/" + cdc::json_quote(mark.copy.target))) state_.set(row, std::nullopt);
  }
}

// Another worker may have changed them.
bool Marks::take_changed() {
  const State::Entries now = state_.list("mark/");
  return std::exchange(last_taken_, now) != now;
}

std::optional<Condition> Marks::find_incomplete(const Copy& copy) const {
  for (const auto& [key, mark] : list(marks_of(copy.source))) {
    if (mark.code == kIncompleteCode && is_same_copy(mark.copy, copy) && !is_acknowledged(mark)) return condition_of(mark);
  }
  return std::nullopt;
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
    condition.severity = Severity::kError;
    condition.hint = "Fix the cause, then " + snapshot;
  }
  return condition;
}

void Marks::before_commit() {
  if (cleared_.empty()) return;
  for (const auto& [code, subject] : std::exchange(cleared_, {})) context_.resolve_condition(code, subject);
  raise_all_later();  // another copy may have the same subject
  context_.sync_conditions();
}

void Marks::raise() {
  if (!std::exchange(has_new_, false)) return;
  for (const auto& [key, mark] : list("mark/")) context_.raise_condition(condition_of(mark), {.found_us = mark.found_us});
}

}  // namespace sluice::mirror
