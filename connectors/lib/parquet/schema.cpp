// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/schema.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <stdexcept>

#include <sluice/utf8.hpp>

namespace sluice::parquet {
namespace {

// In the order of Type.
constexpr auto kTypeNames =
    std::to_array<std::string_view>({"auto", "boolean", "int32", "auto_int", "int64", "float", "double", "decimal", "string", "binary",
                                     "json", "date", "time", "timestamp", "timestamptz", "list", "map", "struct"});
constexpr auto kUnitNames = std::to_array<std::string_view>({"ms", "us", "ns"});

class TypeParser {
 public:
  TypeParser(Schema& schema, std::string_view text, Origin origin) : schema_(schema), rest_(text), origin_(origin) {}

  void parse(ColumnId id) {
    unsigned depth = 0;
    for (ColumnId at = id; at != kRoot; at = schema_[at].parent) ++depth;
    type(id, depth);
    skip_blanks();
    if (!rest_.empty()) fail("the end");
  }

 private:
  using Target = std::optional<ColumnId>;  // empty while a type is only checked

  [[noreturn]] void fail(std::string_view expected) const {
    throw std::invalid_argument(fmt::format("expected {} at \"{:.40}\"", expected, rest_));
  }
  void skip_blanks() { rest_.remove_prefix(std::min(rest_.find_first_not_of(" \t\r\n"), rest_.size())); }
  bool take(char mark) {
    skip_blanks();
    if (!rest_.starts_with(mark)) return false;
    rest_.remove_prefix(1);
    return true;
  }
  void expect(char mark) {
    if (!take(mark)) fail(std::string{'"', mark, '"'});
  }
  std::string_view peek_word() {
    skip_blanks();
    return rest_.substr(0, rest_.find_first_of(" \t\r\n<>(),:\""));
  }
  template <std::size_t N>
  std::size_t choice(const std::array<std::string_view, N>& names, std::string_view expected) {
    const auto found = std::ranges::find(names, peek_word());
    if (found == names.end()) fail(expected);
    rest_.remove_prefix(found->size());
    return found - names.begin();
  }
  int number(int min, int max) {
    const std::string_view word = peek_word();
    int value = -1;
    const bool whole = std::from_chars(word.data(), word.data() + word.size(), value).ptr == word.data() + word.size();
    if (!whole || value < min || value > max) fail(fmt::format("a number from {} to {}", min, max));
    rest_.remove_prefix(word.size());
    return value;
  }
  // A quoted name doubles its quotes.
  std::string name() {
    std::string text(peek_word());
    rest_.remove_prefix(text.size());
    if (!text.empty()) return text;
    if (!take('"')) fail("a field name");
    while (true) {
      const std::size_t end = rest_.find('"');
      if (end == std::string_view::npos) fail("a closing quote");
      text += rest_.substr(0, end);
      rest_.remove_prefix(end + 1);
      if (!rest_.starts_with('"')) return text;
      text += '"';
      rest_.remove_prefix(1);
    }
  }

  Column parameters(Type type) {
    Column column{.type = type, .scale = type >= Type::kTime && type <= Type::kTimestampTz ? 6 : 0};
    if (type == Type::kDecimal) {
      expect('(');
      column.precision = number(1, kDecimalDigitsMax);
      if (take(',')) column.scale = number(0, column.precision);
      expect(')');
    } else if (column.scale != 0 && take('(')) {
      column.scale = 3 * static_cast<int>(1 + choice(kUnitNames, "ms, us or ns"));
      column.has_unit = true;
      expect(')');
    }
    return column;
  }

  void type(Target id, unsigned depth) {
    if (depth > kDepthMax) fail("fewer levels of nesting");
    const Column parsed = parameters(static_cast<Type>(choice(kTypeNames, "a type")));
    if (id && schema_[*id].type == Type::kUnknown && parsed.type != Type::kUnknown) {
      schema_.set_type(*id, parsed.type, origin_);
      schema_[*id].precision = parsed.precision;
      schema_[*id].scale = parsed.scale;
      schema_[*id].has_unit = parsed.has_unit;
    }
    // Each partition stores the inferred types at its own time, so the later type can come second.
    const bool is_later = origin_ == Origin::kInferred && (parsed.type == Type::kInt64 || parsed.type == Type::kDouble);
    if (id && schema_[*id].type == Type::kInteger && is_later) schema_[*id].type = parsed.type;
    if (id && schema_[*id].type != parsed.type) id.reset();
    if (parsed.type < Type::kList) return;
    expect('<');
    if (parsed.type != Type::kStruct) {
      type(id ? Target(schema_[*id].children.back()) : id, depth + 1);
      return expect('>');
    }
    if (take('>')) return;
    do {
      const std::string member = name();
      if (member.find('\0') != std::string::npos || !is_utf8(member)) fail("a name in UTF-8 without NUL characters");
      expect(':');
      type(id ? Target(schema_.member(*id, member)) : id, depth + 1);
    } while (take(','));
    expect('>');
  }

  Schema& schema_;
  std::string_view rest_;
  Origin origin_;
};

std::string quoted_field_name(std::string_view name) {
  std::string text = "\"";
  for (const char c : name) text.append(c == '"' ? 2 : 1, c);
  return text + '"';
}

}  // namespace

ColumnId Schema::member(ColumnId parent, std::string_view name) {
  if (const auto found = columns_[parent].members.find(name); found != columns_[parent].members.end()) return found->second;
  const auto id = static_cast<ColumnId>(columns_.size());
  columns_.push_back({.name = std::string(name), .parent = parent});
  columns_[parent].children.push_back(id);
  columns_[parent].members.emplace(columns_.back().name, id);
  return id;
}

void Schema::set_type(ColumnId id, Type type, Origin origin) {
  columns_[id].type = type;
  columns_[id].origin = origin;
  if (type == Type::kList) member(id, "element");
  if (type != Type::kMap) return;
  set_type(member(id, "key"), Type::kString, origin);
  member(id, "value");
}

void Schema::declare(ColumnId id, std::string_view text, Origin origin) {
  TypeParser(*this, text, origin).parse(id);
}

void Schema::list_absent_members(std::string_view name) {
  std::string unused(name);
  while (columns_[kRoot].members.contains(unused)) unused += '_';
  absent_list_ = member(kRoot, unused);
  declare(absent_list_, "list<string>", Origin::kDeclared);
}

std::string Schema::describe(ColumnId id) const {
  const Column& column = columns_[id];
  std::string text(kTypeNames[static_cast<std::size_t>(column.type)]);
  if (column.type == Type::kDecimal) return fmt::format("{}({},{})", text, column.precision, column.scale);
  if (column.has_unit) return fmt::format("{}({})", text, kUnitNames[(column.scale / 3) - 1]);
  if (column.type < Type::kList) return text;
  text += '<';
  if (column.type != Type::kStruct) return text + describe(column.children.back()) + '>';
  for (const ColumnId child : column.children) {
    if (child != column.children.front()) text += ',';
    text.append(quoted_field_name(columns_[child].name)).append(":").append(describe(child));
  }
  return text + '>';
}

std::string Schema::path(ColumnId id) const {
  const Column& column = columns_[id];
  if (column.parent == kRoot) return column.name;
  return path(column.parent) + (columns_[column.parent].type == Type::kStruct ? '.' + column.name : "[]");
}

bool Schema::stores_like(const Schema& other) const {
  const auto stored = [](const Column& column) { return column.type == Type::kInteger ? Type::kInt64 : column.type; };
  return std::ranges::equal(columns_, other.columns_, {}, stored, stored);
}

}  // namespace sluice::parquet
