// SPDX-License-Identifier: Apache-2.0
#include "row_selector.hpp"

#include <algorithm>
#include <iterator>
#include <set>

#include <fmt/format.h>

#include <sluice/time/time_parser.hpp>

#include "../plan/column_names.hpp"

namespace sluice::mirror {
namespace {

using BulkTerm = cdc::BulkChange::Term;

constexpr std::size_t kSelectedPageRows = 1000;
constexpr std::size_t kPinBytesMax = 4U << 20U;  // the state must fit into one value of the target

// Orders integers of any size, or dates and times. A time without a zone counts as UTC.
struct Rank {
  bool is_time = false;
  std::int64_t major = 0;
  std::string minor = {};

  auto operator<=>(const Rank&) const = default;
};

Rank rank_of(std::string text) {
  constexpr std::size_t kDateLength = 10;
  const bool is_negative = text.starts_with('-');
  if (std::string digits = text.substr(is_negative ? 1 : 0); !digits.empty() && digits.find_first_not_of("0123456789") == digits.npos) {
    for (char& digit : digits) digit = is_negative ? static_cast<char>('9' - digit + '0') : digit;
    return {.major = is_negative ? -std::ssize(digits) : std::ssize(digits), .minor = std::move(digits)};
  }
  if (text.size() == kDateLength) text += "T00:00:00";
  if (text.size() > kDateLength) text[kDateLength] = 'T';
  if (text.find_first_of("Z+-", kDateLength) == std::string::npos) text += 'Z';
  const auto time = parse_rfc3339_time(text);
  if (!time) throw RowSelector::Incomparable();
  return {.is_time = true, .major = time->seconds, .minor = fmt::format("{:09}", time->nanoseconds)};
}

bool passes_term(JsonValue value, BulkTerm::Test test, JsonValue bound) {
  if (!value.exists() || value.is_null() || bound.is_null()) return false;
  if (test == BulkTerm::Test::kEqualIgnoringCase) return ascii_folded(std::string(value.text())) == ascii_folded(std::string(bound.text()));
  const Rank rank = rank_of(std::string(value.text()));
  const Rank limit = rank_of(std::string(bound.text()));
  if (rank.is_time != limit.is_time) throw RowSelector::Incomparable();
  return (rank < limit) == (test == BulkTerm::Test::kBelow);
}

// The values that the children of these rows have, as JSON objects.
std::set<std::string> matches_of_children(const cdc::BulkChange::Reference& step, const RowSelector::Rows& parents) {
  JsonDocument document;
  std::set<std::string> matches;
  for (const StoredRow& parent : parents) {
    const JsonValue values = document.parse(parent.values);
    const auto has_value = [&](const std::string& column) { return values[column].exists() && !values[column].is_null(); };
    if (!std::ranges::all_of(step.referenced, has_value)) continue;
    std::string match = pick_values(values, step.referenced, step.columns);
    matches.insert(step.ignores_case ? ascii_folded(std::move(match)) : std::move(match));
  }
  return matches;
}

void move_rows(RowSelector::Rows& from, RowSelector::Rows& to) {
  std::ranges::move(from, std::back_inserter(to));
}

}  // namespace

std::string selection_pins(const BulkOperation& operation) {
  return fmt::format("parents:{}:", operation.id);
}

std::vector<std::string> key_columns(const Table& table) {
  std::vector<std::string> names;
  for (const TableColumn& column : table.columns) {
    if (column.key) names.push_back(column.name);
  }
  return names;
}

std::string pick_values(JsonValue row, const std::vector<std::string>& columns, const std::vector<std::string>& names) {
  std::string out = "{";
  for (std::size_t i = 0; i < columns.size(); ++i) {
    out.append(i == 0 ? "" : ",").append(cdc::json_quote(names[i])).push_back(':');
    row[columns[i]].append_json(out);
  }
  return out + '}';
}

std::vector<Field> fields_of(JsonValue object) {
  std::vector<Field> fields;
  for (const JsonValue value : object) fields.push_back({.name = value.key(), .value = value});
  return fields;
}

void RowSelector::select(bool changes_key, const std::function<void(const Rows&)>& receive) {
  const cdc::BulkChange& change = operation_.change;
  // The cursor of a search, unlike that of a plain scan, may count rows that are about to change.
  const bool scans = change.path.empty() && std::ranges::count(change.terms, BulkTerm::Test::kEqual, &BulkTerm::test) == 0;
  if (scans && !changes_key) return read_terms(changed_, [&](Rows&& rows) { receive(rows); });
  const bool found_live = !changed_.staging_for.empty() && !change.path.empty() && change.path[0].recursive;
  for (std::vector<Rows> groups = rows_at(0); !groups.empty(); groups.pop_back())
    receive(found_live ? staged_copies(groups.back()) : groups.back());
}

const Table& RowSelector::table_at(std::size_t level) {
  return level == 0 ? changed_ : work_.layouts.live(operation_.tables[level]->target.table);
}

std::vector<RowSelector::Rows> RowSelector::rows_at(std::size_t level) {
  Rows rows;
  if (level == operation_.change.path.size()) {
    read_terms(table_at(level), [&](Rows&& page) { move_rows(page, rows); });
    return {rows};
  }
  const cdc::BulkChange::Reference& step = operation_.change.path[level];
  if (!step.recursive) return {referencing(table_at(level), step, matches_at(level))};
  rows = parents_at(level);
  std::vector<Rows> groups;
  std::set<std::string> seen;
  while (true) {
    std::erase_if(rows, [&](const StoredRow& row) { return !seen.insert(row.id + row.values).second; });
    if (rows.empty()) return groups;
    groups.push_back(std::move(rows));
    rows = referencing(table_at(level + 1), step, matches_of_children(step, groups.back()));
  }
}

RowSelector::Rows RowSelector::parents_at(std::size_t level) {
  Rows rows;
  for (Rows& group : rows_at(level + 1)) move_rows(group, rows);
  return rows;
}

// Whether the change can delete or alter rows through which the rows of this level are found. That needs a cycle of foreign keys.
bool RowSelector::changes_parents(std::size_t level) const {
  const cdc::BulkChange& change = operation_.change;
  const auto is_changed = [&](const TrackedTable* table) { return table->target.table == changed_.name; };
  if (!is_changed(operation_.tables[level]) || std::ranges::none_of(std::span(operation_.tables).subspan(level + 1), is_changed))
    return false;
  std::set<std::string> used;
  for (const BulkTerm& term : change.terms) used.insert(term.column);
  for (std::size_t i = level; i < change.path.size(); ++i) {
    used.insert(change.path[i].referenced.begin(), change.path[i].referenced.end());
    if (i > level) used.insert(change.path[i].columns.begin(), change.path[i].columns.end());
  }
  return change.values.empty() ||
         std::ranges::any_of(change.values, [&](const cdc::ColumnValue& set) { return used.contains(set.column); });
}

std::set<std::string> RowSelector::matches_at(std::size_t level) {
  const auto look_up = [&] { return matches_of_children(operation_.change.path[level], parents_at(level)); };
  if (work_.atomicity == Atomicity::kTransaction || !changes_parents(level)) return look_up();
  const std::string pin = work_.pinned(changed_.name, fmt::format("{}{}", selection_pins(operation_), level), [&] {
    std::string list = "[";
    for (const std::string& match : look_up()) list.append(list.size() > 1 ? "," : "").append(cdc::json_quote(match));
    if (list.size() > kPinBytesMax) throw Incomparable();
    return list + ']';
  });
  JsonDocument document;
  std::set<std::string> matches;
  for (const JsonValue match : document.parse(pin)) matches.emplace(match.text());
  return matches;
}

RowSelector::Rows RowSelector::referencing(const Table& table, const cdc::BulkChange::Reference& step,
                                           const std::set<std::string>& wanted) {
  JsonDocument document;
  Rows rows;
  if (wanted.empty()) return rows;
  const auto is_other = [&](const StoredRow& row) {
    return !wanted.contains(ascii_folded(pick_values(document.parse(row.values), step.columns, step.columns)));
  };
  read(table, step.ignores_case ? std::vector<std::string>() : std::vector(wanted.begin(), wanted.end()), /*are_keys=*/false,
       [&](Rows&& page) {
         if (step.ignores_case) std::erase_if(page, is_other);
         move_rows(page, rows);
       });
  return rows;
}

RowSelector::Rows RowSelector::staged_copies(const Rows& live) {
  const std::vector<std::string> key = key_columns(changed_);
  JsonDocument document;
  std::vector<std::string> keys;
  for (const StoredRow& row : live) keys.push_back(pick_values(document.parse(row.values), key, key));
  Rows rows;
  read(changed_, keys, /*are_keys=*/true, [&](Rows&& page) { move_rows(page, rows); });
  return rows;
}

// The target tests for equality, because only it knows the form in which it stores a value.
void RowSelector::read_terms(const Table& table, const Receiver& receive) {
  std::string match;
  for (const BulkTerm& term : operation_.change.terms) {
    if (term.test == BulkTerm::Test::kEqual)
      match += fmt::format("{}{}:{}", match.empty() ? '{' : ',', cdc::json_quote(term.column), term.value);
  }
  JsonDocument document;
  JsonDocument bound;
  const auto fails = [&](const StoredRow& row) {
    return std::ranges::any_of(operation_.change.terms, [&](const BulkTerm& term) {
      return term.test != BulkTerm::Test::kEqual &&
             !passes_term(document.parse(row.values)[term.column], term.test, bound.parse(term.value));
    });
  };
  read(table, match.empty() ? std::vector<std::string>() : std::vector{match + '}'}, /*are_keys=*/false, [&](Rows&& page) {
    std::erase_if(page, fails);
    receive(std::move(page));
  });
}

void RowSelector::read(const Table& table, const std::vector<std::string>& matches, bool are_keys, const Receiver& receive) {
  JsonDocument document;
  for (std::size_t start = 0; start == 0 || start < matches.size(); start += kMatchesPerRead) {
    const auto some = std::span(matches).subspan(start, std::min(kMatchesPerRead, matches.size() - start));
    std::vector<std::vector<Field>> fields;
    for (const JsonValue match : document.parse(fmt::format("[{}]", fmt::join(some, ",")))) fields.push_back(fields_of(match));
    RowPage page;
    do {
      work_.context.throw_if_cancelled();
      work_.flush();
      const std::string cursor = std::move(page.cursor);
      page = work_.target.read(table, {.matches = fields, .matches_key = are_keys, .cursor = cursor, .limit = kSelectedPageRows});
      receive(std::move(page.rows));
    } while (!page.cursor.empty());
  }
}

}  // namespace sluice::mirror
