// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <stdexcept>

#include <sluice/binding_schema.hpp>

namespace sluice::detail {
namespace {

Field& declared_field(Schema& schema, std::string_view name) {
  const auto found = std::ranges::find(schema.fields, name, &Field::name);
  if (found == schema.fields.end()) throw std::logic_error("bind() refers to the key " + std::string(name) + " before declaring it");
  return *found;
}

}  // namespace

void mark_path(Schema& schema, std::string_view name, PathKind kind) {
  Field& field = declared_field(schema, name);
  if (field.type != FieldType::kText && field.type != FieldType::kTextList) {
    throw std::logic_error("the path key " + field.name + " must be a string or a list of strings");
  }
  field.path = kind;
}

void add_alias(Schema& schema, std::string alias, std::string_view name) {
  Field& field = declared_field(schema, name);
  if (field.type == FieldType::kSection) throw std::logic_error("the section " + field.name + " cannot have an alias");
  field.aliases.push_back(std::move(alias));
}

}  // namespace sluice::detail
