// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "codec/binary/avro/avro.hpp"

namespace sluice::format {
namespace {

// Letters outside ASCII pass, as they do in the Java library.
bool is_avro_name(std::string_view name) {
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  return !name.empty() && !is_digit(name.front()) && std::ranges::all_of(name, [&](char c) {
    return is_digit(c) || c == '_' || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || static_cast<unsigned char>(c) >= 0x80;
  });
}

void validate_avro_name(std::string_view name, std::string_view what) {
  if (!is_avro_name(name))
    throw FormatError(fmt::format("\"{}\" is not a valid {}; use letters, digits and underscores, and no digit first", name, what));
}

void validate_named_type(const AvroType& type, bool with_defaults) {
  // Namespaces are not checked: the Java library long accepted hyphens in them, so they are in wide use.
  validate_avro_name(type.name, "name");
  for (const std::string_view symbol : type.symbols) validate_avro_name(symbol, "symbol");
  if (type.default_symbol != nullptr && (!type.default_symbol->is(Kind::kString) || !type.index.contains(type.default_symbol->text())))
    throw FormatError(fmt::format("the default {} is not one of the symbols", to_json(*type.default_symbol)));
  for (const AvroField& field : type.fields) {
    validate_avro_name(field.name, "field name");
    if (with_defaults && field.fallback != nullptr) (void)encode_avro_default(field);
  }
}

void validate_branches(const AvroType& type) {
  std::set<std::pair<AvroKind, std::string_view>> seen;
  for (const AvroType* branch : type.children) {
    if (!seen.emplace(branch->kind, branch->branch_name()).second)
      throw FormatError(fmt::format("the union {} has the branch {} twice", type.name, branch->branch_name()));
  }
}

void validate_avro_type(const AvroType& type, bool with_defaults) {
  if (type.kind == AvroKind::kUnion) validate_branches(type);
  if (type.kind < AvroKind::kRecord || type.kind > AvroKind::kFixed) return;
  try {
    validate_named_type(type, with_defaults);
  } catch (const FormatError& e) {
    throw FormatError(fmt::format("type \"{}\": {}", type.full_name, e.what()));
  }
}

}  // namespace

void validate_avro(const AvroTypes& types) {
  for (const AvroType& type : types.all()) validate_avro_type(type, true);
}

void validate_avro_names(const AvroType& type) {
  validate_avro_type(type, false);
}

}  // namespace sluice::format
