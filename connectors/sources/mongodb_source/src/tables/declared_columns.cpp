// SPDX-License-Identifier: Apache-2.0
#include "declared_columns.hpp"

#include <algorithm>

namespace sluice::mongodb_source {
namespace {

// Field names are short, so this is cheaper than std::hash or a comparison.
std::uint64_t hash_of_field(std::string_view name) {
  std::uint64_t hash = 0;
  for (const unsigned char c : name) hash = (hash * 257) + c;
  return hash;
}

}  // namespace

DeclaredColumns::DeclaredColumns(std::vector<ColumnDeclaration> declarations, JsonFormat format)
    : declarations_(std::move(declarations)), format_(format) {
  for (const ColumnDeclaration& column : declarations_) {
    Field* field = &root_;
    for (const std::string& name : column.path) {
      std::vector<Field>& members = field->members;
      field = field->member(name);
      if (field == nullptr)
        field = &*members.emplace(std::ranges::lower_bound(members, hash_of_field(name), {}, &Field::hash), *this, name);
    }
    field->columns.push_back(values_.size());
    values_.emplace_back(column, format);
  }
}

std::span<const DeclaredColumns::Misfit> DeclaredColumns::fill(const BsonValue& document, std::string& json, std::span<cdc::Cell> cells) {
  misfits_.clear();
  cells_ = cells;
  append_extended_json(document, format_, Commas::kBare, json, &root_);
  return misfits_;
}

DeclaredColumns::Field::Field(DeclaredColumns& of, std::string_view field_name)
    : owner(&of), name(field_name), hash(hash_of_field(field_name)) {}

DeclaredColumns::Field* DeclaredColumns::Field::member(std::string_view wanted) {
  const std::uint64_t wanted_hash = hash_of_field(wanted);
  for (auto at = std::ranges::lower_bound(members, wanted_hash, {}, &Field::hash); at != members.end() && at->hash == wanted_hash; ++at) {
    if (at->name == wanted) return &*at;
  }
  return nullptr;
}

void DeclaredColumns::Field::observe(const BsonValue& value, std::string_view plain) {
  const bson_type_t type = value.raw().value_type;
  if (type == BSON_TYPE_NULL || type == BSON_TYPE_UNDEFINED) return;
  for (const std::size_t column : columns) {
    cdc::Cell& cell = owner->cells_[column];
    const values::Fit fit = owner->values_[column].convert(value, plain, cell.text);
    cell.kind = cdc::Cell::Kind::kText;
    if (fit == values::Fit::kReplaced) cell = {};
    if (fit != values::Fit::kExact) owner->misfits_.push_back({column, fit});
  }
  if (type != BSON_TYPE_ARRAY) return;
  // In MongoDB, a name after an array selects a value from each of its documents, which one column cannot hold.
  for (const Field& each : members) {
    const bool is_index = std::ranges::all_of(each.name, [](char c) { return c >= '0' && c <= '9'; });
    if (!is_index && std::ranges::any_of(value.members(), &BsonValue::is_document)) each.add_misfits();
  }
}

void DeclaredColumns::Field::add_misfits() const {
  for (const std::size_t column : columns) owner->misfits_.push_back({.column = column});
  for (const Field& each : members) each.add_misfits();
}

}  // namespace sluice::mongodb_source
