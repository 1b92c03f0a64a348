// SPDX-License-Identifier: Apache-2.0
#include "derived_columns.hpp"

#include <algorithm>
#include <set>

#include <sluice/change/fingerprint.hpp>
#include <sluice/change/postgres_oids.hpp>
#include <sluice/values/storage.hpp>

#include "../../unavailable_value.hpp"

namespace sluice::mirror {
namespace {

// It bounds the state of a table whose rows have ever new fields. A SQL database allows fewer columns.
constexpr std::size_t kDerivedColumnsMax = 4096;

// No source gives a column such an id, and a JSON number holds it exactly.
std::int64_t derived_column_id(std::string_view name) {
  constexpr std::uint64_t kFirstId = std::uint64_t{1} << 52U;
  return static_cast<std::int64_t>(kFirstId + (cdc::Fingerprint().add(name).value() % kFirstId));
}

// A later number may have a fraction or more digits.
TrackedColumn derived_column_for(const Field& field) {
  const JsonKind kind = field.value.kind();
  std::uint32_t type = oid::kText;
  if (kind == JsonKind::kBool) type = oid::kBool;
  if (kind == JsonKind::kNumber) type = oid::kNumeric;
  if (kind == JsonKind::kArray || kind == JsonKind::kObject) type = oid::kJsonb;
  return {.id = derived_column_id(field.name),
          .name = std::string(field.name),
          .type = std::to_string(type),
          .modifier = "-1",
          .is_derived = true};
}

JsonValue json_null() {
  static JsonDocument document;
  static const JsonValue kNull = document.parse("null");
  return kNull;
}

bool is_unchanged_column(const RowChange& change, std::string_view name) {
  if (change.unchanged_scope == detail::kAnyFieldUnchanged) return true;
  const auto is_skipped = [&](std::string_view quoted) { return change.skipped_columns.find(quoted) != std::string_view::npos; };
  if (!change.skipped_columns.empty() && (is_skipped(detail::kEveryColumnSkipped) || is_skipped(cdc::json_quote(name)))) return true;
  for (const JsonValue column : change.unchanged) {
    if (change.unchanged_scope == detail::kPartsUnchanged ? name.starts_with(column.text()) : name == column.text()) return true;
  }
  return false;
}

}  // namespace

bool DerivedColumns::review(TrackedTable& table, const std::vector<TrackedColumn>& described) {
  if (const auto known = replaces_rows_.find(&table); known != replaces_rows_.end()) return known->second;
  for (const TrackedColumn& column : described) table.derived.erase(column.name);
  for (const std::string& name : target_.missing_derived(table.target, {table.derived.begin(), table.derived.end()}))
    table.derived.erase(name);
  return replaces_rows_[&table] = target_.replaces_rows(table.target);
}

void DerivedColumns::note_new_fields(TrackedTable& table) {
  std::vector<TrackedColumn> added;
  for (const Field* const field : fields_) {
    if (table.derived.size() == kDerivedColumnsMax || table.derived.contains(field->name)) continue;
    table.derived.emplace(field->name);
    added.push_back(derived_column_for(*field));
  }
  if (!added.empty()) target_.add_derived(table, added);
}

void DerivedColumns::complete(TrackedTable& table, const std::vector<TrackedColumn>& described, RowChange& change, bool is_new_row) {
  if (described.empty() || change.values.empty()) return;
  fields_.clear();
  auto next = described.begin();  // the fields usually have the order of the description
  for (const Field& field : change.values) {
    const auto found =
        next != described.end() && next->name == field.name ? next : std::ranges::find(described, field.name, &TrackedColumn::name);
    if (found != described.end()) {
      next = found + 1;
    } else if (!field.name.starts_with(values::kOriginalPrefix)) {
      fields_.push_back(&field);
    }
  }
  if (fields_.empty() && table.derived.empty()) return;
  const bool replaces_row = review(table, described) && change.operation != ChangeOperation::kUpdate;
  note_new_fields(table);
  if (is_new_row || replaces_row || fields_.size() == table.derived.size()) return;
  std::set<std::string_view> present;
  for (const Field* const field : fields_) present.insert(field->name);
  for (const std::string& name : table.derived) {
    if (!present.contains(name) && !is_unchanged_column(change, name)) change.values.push_back({.name = name, .value = json_null()});
  }
}

}  // namespace sluice::mirror
