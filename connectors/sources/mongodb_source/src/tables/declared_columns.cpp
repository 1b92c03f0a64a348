// SPDX-License-Identifier: Apache-2.0
#include "declared_columns.hpp"

#include <algorithm>

namespace sluice::mongodb_source {

DeclaredColumns::DeclaredColumns(std::vector<ColumnDeclaration> declarations, JsonFormat format)
    : declarations_(std::move(declarations)), format_(format) {
  for (const ColumnDeclaration& column : declarations_) {
    Field* field = &root_;
    for (const std::string& name : column.path) {
      const auto place = field->place_of(name);
      field = &*(place != field->members.end() && place->name == name ? place : field->members.emplace(place, *this, name));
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

std::vector<DeclaredColumns::Field>::iterator DeclaredColumns::Field::place_of(std::string_view wanted) {
  return std::ranges::partition_point(members, [wanted](const Field& each) {
    return each.name.size() != wanted.size() ? each.name.size() < wanted.size() : each.name < wanted;
  });
}

ValueObserver* DeclaredColumns::Field::member(std::string_view wanted) {
  const auto place = place_of(wanted);
  return place != members.end() && place->name == wanted ? &*place : nullptr;
}

void DeclaredColumns::Field::observe(const BsonValue& value, std::string_view plain) {
  const bson_type_t type = value.raw().value_type;
  if (type == BSON_TYPE_NULL || type == BSON_TYPE_UNDEFINED) return;
  for (const std::size_t column : columns) {
    std::string_view text;
    const values::Fit fit = owner->values_[column].convert(value, plain, text);
    owner->cells_[column] = fit == values::Fit::kReplaced ? cdc::Cell() : cdc::Cell{.kind = cdc::Cell::Kind::kText, .text = text};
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
