// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <iterator>
#include <stdexcept>

#include <sluice/binding_schema.hpp>

namespace sluice::detail {
namespace {

[[noreturn]] void throw_undeclared(std::string_view name) {
  throw std::logic_error("bind() refers to the key " + std::string(name) + " before declaring it");
}

void require_enum_value(const Field& field, const std::string& value) {
  if (std::ranges::count(field.names, value) == 0) throw std::logic_error("the key " + field.name + " has no value " + value);
}

// A connector may have a key of its own with the name of a table that the SDK declares. The SDK's keys then keep their old names.
void restore_old_names(Schema& schema, const std::string& prefix) {
  for (Field& field : schema.fields) {
    const auto alias = std::ranges::find(schema.aliases, field.name, &Alias::name);
    if (!field.name.starts_with(prefix) || alias == schema.aliases.end()) continue;
    field.name = alias->old_name;
    schema.aliases.erase(alias);
  }
}

Field& declared_field(Schema& schema, std::string_view name) {
  const auto found = std::ranges::find(schema.fields, name, &Field::name);
  if (found == schema.fields.end()) throw_undeclared(name);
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

void mark_file_only(Schema& schema, std::string_view name) {
  declared_field(schema, name).file_only = true;
}

const Field& field_at(const Schema& schema, std::string_view path) {
  if (const auto found = std::ranges::find(schema.fields, path, &Field::name); found != schema.fields.end()) return *found;
  const std::size_t dot = path.find('.');
  const auto table = std::ranges::find(schema.fields, path.substr(0, dot), &Field::name);
  if (table == schema.fields.end() || !table->section) throw_undeclared(path);
  return field_at(*table->section, path.substr(dot + 1));
}

void add_alias(Schema& schema, Alias alias) {
  const Field& field = field_at(schema, alias.name);
  if (field.type == FieldType::kSection) throw std::logic_error("the section " + field.name + " cannot have an alias");
  for (const auto& [old_value, value] : alias.values) require_enum_value(field, value);
  schema.aliases.push_back(std::move(alias));
}

void add_value_alias(Schema& schema, std::string_view name, std::string old_value, std::string value) {
  Field& field = declared_field(schema, name);
  require_enum_value(field, value);
  field.old_values.emplace_back(std::move(old_value), std::move(value));
}

void nest_tables(Schema& schema) {
  for (const auto& [name, description] : std::exchange(schema.tables, {})) {
    const std::string prefix = name + '.';
    if (std::ranges::count(schema.fields, name, &Field::name) > 0) {
      restore_old_names(schema, prefix);
      continue;
    }
    const auto is_member = [&](const Field& field) { return field.name.starts_with(prefix); };
    const auto position = std::ranges::find_if(schema.fields, is_member) - schema.fields.begin();
    Schema members;
    std::ranges::copy_if(schema.fields, std::back_inserter(members.fields), is_member);
    std::erase_if(schema.fields, is_member);
    for (Field& field : members.fields) field.name.erase(0, prefix.size());
    Field& table = *schema.fields.emplace(schema.fields.begin() + position);
    table.name = name;
    table.description = description;
    table.type = FieldType::kSection;
    table.section = std::make_shared<Schema>(std::move(members));
    table.descend = [](void* object) { return object; };
  }
}

}  // namespace sluice::detail
