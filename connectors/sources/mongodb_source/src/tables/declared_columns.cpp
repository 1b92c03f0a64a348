// SPDX-License-Identifier: Apache-2.0
#include "declared_columns.hpp"

#include <algorithm>

namespace sluice::mongodb_source {

DeclaredColumns::DeclaredColumns(std::vector<ColumnDeclaration> declarations, JsonFormat format) : declarations_(std::move(declarations)) {
  for (const ColumnDeclaration& column : declarations_) {
    Field* field = &root_;
    for (const std::string& name : column.path) {
      const auto place = std::ranges::lower_bound(field->members, name, {}, &Field::name);
      field = &*(place != field->members.end() && place->name == name ? place : field->members.insert(place, Field{.name = name}));
    }
    field->columns.push_back(values_.size());
    values_.emplace_back(column.type, format);
  }
}

std::span<const DeclaredColumns::Misfit> DeclaredColumns::fill(const BsonValue& document, std::span<cdc::Cell> cells) {
  misfits_.clear();
  read(root_, document, cells);
  return misfits_;
}

void DeclaredColumns::read(const Field& field, const BsonValue& value, std::span<cdc::Cell> cells) {
  const bson_type_t type = value.raw().value_type;
  if (type == BSON_TYPE_NULL || type == BSON_TYPE_UNDEFINED) return;
  for (const std::size_t column : field.columns) {
    std::string_view text;
    const values::Fit fit = values_[column].convert(value, text);
    cells[column] = fit == values::Fit::kReplaced ? cdc::Cell() : cdc::Cell{.kind = cdc::Cell::Kind::kText, .text = text};
    if (fit != values::Fit::kExact) misfits_.push_back({column, fit});
  }
  if (field.members.empty()) return;
  bool has_documents = false;
  value.for_each_member([&](const BsonValue& member) {
    has_documents = has_documents || member.is_document();
    const auto found = std::ranges::lower_bound(field.members, member.name(), std::less(), &Field::name);
    if (found != field.members.end() && found->name == member.name()) read(*found, member, cells);
  });
  if (type != BSON_TYPE_ARRAY || !has_documents) return;
  // In MongoDB, a name after an array selects a value from each of its documents, which one column cannot hold.
  for (const Field& member : field.members) {
    if (member.name.find_first_not_of("0123456789") != std::string::npos) add_misfits(member);
  }
}

void DeclaredColumns::add_misfits(const Field& field) {
  for (const std::size_t column : field.columns) misfits_.push_back({.column = column});
  for (const Field& member : field.members) add_misfits(member);
}

}  // namespace sluice::mongodb_source
