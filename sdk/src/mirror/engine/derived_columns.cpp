// SPDX-License-Identifier: Apache-2.0
#include "derived_columns.hpp"

#include <algorithm>

#include <sluice/change/fingerprint.hpp>
#include <sluice/change/postgres_oids.hpp>

namespace sluice::mirror {
namespace {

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

}  // namespace

DerivedColumns::Review& DerivedColumns::review(TrackedTable& table, const std::vector<TrackedColumn>& described) {
  if (const auto known = reviews_.find(&table); known != reviews_.end()) return known->second;
  for (const TrackedColumn& column : described) table.derived.erase(column.name);
  std::vector<std::string> names;
  names.reserve(table.derived.size());
  for (const auto& [name, inputs] : table.derived) names.push_back(name);
  for (const std::string& name : target_.missing_derived(table.target, std::move(names))) table.derived.erase(name);
  return reviews_[&table] = {.replaces_rows = target_.replaces_rows(table.target)};
}

bool DerivedColumns::complete(TrackedTable& table, const std::vector<TrackedColumn>& described, RowChange& change, bool is_new_row) {
  if (change.values.empty() || (described.empty() && change.derived.empty())) return false;
  if (!fields_.mark(change, described) && table.derived.empty()) return false;
  Review& known = review(table, described);
  const auto is_new = [&](const Field& field) { return field.is_derived && !table.derived.contains(field.name); };
  // A null has no type, so the first value creates the column.
  std::erase_if(change.values, [&](const Field& field) {
    if (!field.value.is_null() || !is_new(field)) return false;
    const std::string name(field.name);
    if (!known.untyped.contains(name) && target_.missing_derived(table.target, {name}).empty()) return false;
    known.untyped.insert(name);
    return true;
  });
  std::vector<TrackedColumn> added;
  for (const Field& field : change.values) {
    if (is_new(field)) added.push_back(derived_column_for(field));
  }
  const bool has_changed = fields_.learn(change, table.derived);
  std::erase_if(added, [&](const TrackedColumn& column) { return !table.derived.contains(column.name); });
  if (!added.empty()) target_.add_derived(table, added);
  if (!is_new_row && (!known.replaces_rows || change.operation == ChangeOperation::kUpdate)) fields_.add_nulls(change, table.derived);
  return has_changed;
}

}  // namespace sluice::mirror
