// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/move/move_report.hpp"

#include <algorithm>
#include <map>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/modules/mirror/commands/remote_mirror.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

constexpr std::size_t kViolatingValuesShownMax = 5;

// Keeps the line breaks.
std::string printable_sql(std::string_view sql) {
  std::string text;
  for (std::size_t start = 0; start <= sql.size();) {
    const std::size_t end = std::min(sql.find('\n', start), sql.size());
    text += (start == 0 ? "" : "\n") + clean_text(sql.substr(start, end - start), SIZE_MAX / 2);
    start = end + 1;
  }
  return text;
}

}  // namespace

void MoveReport::add(const json::value& response, const std::string& table) {
  for (const json::value& statement : array_field(response, "statements")) {
    const std::string object = raw_field(statement, "object");
    const std::string result = raw_field(statement, "result");
    const std::string problem = raw_field(statement, "problem");
    statements_.push_back(json::object{{"table", table}, {"sql", raw_field(statement, "sql")}, {"result", result}, {"problem", problem}});
    if (result != "done") explained_.insert(object);
    if (result == "failed") add_problem(fmt::format("a statement on {} failed: {}", table.empty() ? object : table, problem), "");
  }
  for (const json::value& note : array_field(response, "notes")) add_note(raw_field(note, "reason"), raw_field(note, "object"), table);
  for (const json::value& note : array_field(response, "database_notes")) add_note(raw_field(note, "reason"), raw_field(note, "object"));
  for (const json::value& key : array_field(response, "unassigned_owners")) {
    if (key.is_string()) unassigned_owners_.emplace(key.get_string());
  }
  for (json::value violation : array_field(response, "violations")) {
    violation.as_object()["object"] = raw_field(violation, "object") + (table.empty() ? "" : " of " + table);
    violations_.push_back(std::move(violation));
  }
}

void MoveReport::add_note(const std::string& reason, const std::string& object, const std::string& table) {
  if (!known_.insert(fmt::format("{}\n{}\n{}", table, object, reason)).second) return;
  notes_.push_back(json::object{{"table", table}, {"object", object}, {"reason", reason}});
  explained_.insert(object);
}

void MoveReport::add_problem(const std::string& text, const std::string& hint) {
  if (known_.insert(text).second) problems_.push_back(json::object{{"text", text}, {"hint", hint}});
}

void MoveReport::adopt(const MoveReport& plan, bool with_statements) {
  for (const json::value& note : plan.notes_) add_note(raw_field(note, "reason"), raw_field(note, "object"), raw_field(note, "table"));
  for (const json::value& problem : plan.problems_) add_problem(raw_field(problem, "text"), raw_field(problem, "hint"));
  unassigned_owners_.insert(plan.unassigned_owners_.begin(), plan.unassigned_owners_.end());
  if (!with_statements) return;
  statements_.insert(statements_.end(), plan.statements_.begin(), plan.statements_.end());
  explained_.insert(plan.explained_.begin(), plan.explained_.end());
}

void MoveReport::confirm_violations(const MoveReport& earlier) {
  for (const json::value& violation : violations_) {
    std::vector<std::string> values;
    for (const json::value& before : earlier.violations_) {
      if (value_field(before, "object") != value_field(violation, "object")) continue;
      for (const json::value& value : array_field(violation, "values")) {
        if (value.is_string() && std::ranges::count(array_field(before, "values"), value) > 0) values.emplace_back(value.get_string());
      }
    }
    if (values.empty()) continue;
    if (values.size() > kViolatingValuesShownMax) {
      values.resize(kViolatingValuesShownMax);
      values.emplace_back("and more");
    }
    add_problem(fmt::format("rows violate {}: {}", raw_field(violation, "object"), fmt::join(values, ", ")), raw_field(violation, "hint"));
  }
}

std::size_t MoveReport::count_statements(std::string_view result) const {
  return static_cast<std::size_t>(
      std::ranges::count_if(statements_, [&](const json::value& row) { return raw_field(row, "result") == result; }));
}

std::string MoveReport::statements_text(std::size_t first) const {
  std::string text;
  for (std::size_t i = first; i < statements_.size(); ++i) {
    text += printable_sql(raw_field(statements_[i], "sql")) + ";\n";
    if (raw_field(statements_[i], "result") == "failed")
      text += fmt::format("-- failed: {}\n", printable(raw_field(statements_[i], "problem")));
  }
  return text;
}

std::string MoveReport::notes_text() const {
  std::map<std::string, std::map<std::string, std::vector<std::string>>> by_reason;
  for (const json::value& note : notes_)
    by_reason[text_field(note, "reason")][text_field(note, "table")].push_back(text_field(note, "object"));
  std::string text = by_reason.empty() ? "" : "\nNot carried over:\n";
  for (const auto& [reason, tables] : by_reason) {
    text += fmt::format("  {}:\n", reason);
    for (const auto& [table, objects] : tables) {
      if (objects.size() > 1 &&
          std::ranges::all_of(objects, [&](const std::string& object) { return unassigned_owners_.contains(object); })) {
        text += fmt::format("    the owner of {} objects, which the target's user owns instead\n", objects.size());
        continue;
      }
      const bool is_long = std::ranges::any_of(objects, [](const std::string& object) { return object.contains('`'); });
      text += fmt::format("    {}{}{}\n", table, table.empty() ? "" : ": ", fmt::join(objects, is_long && table.empty() ? "\n    " : ", "));
    }
  }
  return text;
}

std::string MoveReport::problems_text() const {
  std::string text;
  for (const json::value& problem : problems_) {
    text += fmt::format("Problem: {}\n", text_field(problem, "text"));
    if (!raw_field(problem, "hint").empty()) text += fmt::format("  {}\n", text_field(problem, "hint"));
  }
  return text;
}

}  // namespace sluice::app
