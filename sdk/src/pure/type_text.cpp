// SPDX-License-Identifier: Apache-2.0
// The text forms of Type and TableSchema.
#include <algorithm>
#include <array>
#include <charconv>
#include <map>
#include <set>
#include <stdexcept>

#include <sluice/change/table.hpp>
#include <sluice/utf8.hpp>

namespace sluice {
namespace {

// In the order of TypeKind.
constexpr auto kKindNames = std::to_array<std::string_view>({"auto",   "other",     "boolean",     "int16",  "int32", "int64", "float",
                                                             "double", "decimal",   "string",      "binary", "json",  "uuid",  "date",
                                                             "time",   "timestamp", "timestamptz", "list",   "map",   "struct"});
static_assert(kKindNames.size() == static_cast<std::size_t>(TypeKind::kStruct) + 1);
constexpr std::string_view kGuessedInteger = "auto_int";
// Between a column's quoted name and its colon. Older parsers refuse any new word, but skip a tab.
constexpr std::string_view kNotNullMark = "\t:";
constexpr auto kTimeUnits = std::to_array<std::string_view>({"ms", "us", "ns"});
constexpr int kDefaultSecondDigits = 6;
constexpr int kSecondDigitsMax = 9;

bool has_seconds(TypeKind kind) {
  return kind >= TypeKind::kTime && kind <= TypeKind::kTimestampTz;
}

bool is_member_name(std::string_view name) {
  return name.find('\0') == std::string_view::npos && is_utf8(name);
}

class TypeParser {
 public:
  explicit TypeParser(std::string_view text) : rest_(text) {}

  Type whole_type() {
    Type parsed = type(0);
    skip_blanks();
    if (!rest_.empty()) fail("the end");
    return parsed;
  }

  TableSchema whole_table() {
    std::string table_name = take_word("table") ? name() : "";
    std::map<std::string, int> key;
    if (take_word("key")) {
      expect('(');
      for (bool more = true; more; more = take(',')) key.emplace(name(), static_cast<int>(key.size()) + 1);
      expect(')');
    }
    if (peek_word() != "struct") fail("a struct");
    TableSchema table = table_of(whole_type());
    table.name = std::move(table_name);
    std::vector<int> positions;
    for (TableColumn& column : table.columns) {
      column.not_null = not_null_.contains(column.name);
      const auto part = key.extract(column.name);
      column.key = !part.empty();
      if (column.key) column.key_position = positions.emplace_back(part.mapped());
    }
    if (std::ranges::is_sorted(positions)) {
      for (TableColumn& column : table.columns) column.key_position = 0;
    }
    if (!key.empty()) throw std::invalid_argument("the key names a column that the struct lacks");
    return table;
  }

 private:
  [[noreturn]] void fail(const std::string& expected) const {
    std::string_view shown = rest_.substr(0, 40);
    while (!is_utf8(shown)) shown.remove_suffix(1);
    throw std::invalid_argument("expected " + expected + " at \"" + std::string(shown) + '"');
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
  bool take_word(std::string_view word) {
    if (peek_word() != word) return false;
    rest_.remove_prefix(word.size());
    return true;
  }
  int number(int min, int max) {
    const std::string_view word = peek_word();
    int value = -1;
    const bool whole = std::from_chars(word.data(), word.data() + word.size(), value).ptr == word.data() + word.size();
    if (!whole || value < min || value > max) fail("a number from " + std::to_string(min) + " to " + std::to_string(max));
    rest_.remove_prefix(word.size());
    return value;
  }

  // A quoted name doubles its quotes.
  std::string quoted_name() {
    if (!take('"')) fail("a field name");
    std::string text;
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
  std::string name() {
    std::string text(peek_word());
    rest_.remove_prefix(text.size());
    if (text.empty()) text = quoted_name();
    if (!is_member_name(text)) fail("a name in UTF-8 without NUL characters");
    return text;
  }

  void parameters(Type& parsed) {
    if (has_seconds(parsed.kind)) {
      const auto* const unit = std::ranges::find(kTimeUnits, peek_word());
      parsed.accepts_count = unit != kTimeUnits.end() && take_word(*unit);
      parsed.scale = parsed.accepts_count ? 3 * static_cast<int>(1 + (unit - kTimeUnits.begin())) : number(0, kSecondDigitsMax);
    } else {
      parsed.precision = number(1, INT32_MAX);
      if (parsed.kind == TypeKind::kDecimal && take(',')) parsed.scale = number(0, parsed.precision);
    }
    expect(')');
  }

  void children(Type& parsed, unsigned depth) {
    expect('<');
    if (parsed.kind == TypeKind::kStruct) {
      if (take('>')) return;
      for (bool more = true; more; more = take(',')) {
        const bool is_quoted = peek_word().empty();
        parsed.names.push_back(name());
        if (depth == 1 && is_quoted && rest_.starts_with(kNotNullMark)) not_null_.insert(parsed.names.back());
        expect(':');
        parsed.children.push_back(type(depth));
      }
    } else {
      parsed.children.push_back(type(depth));
      if (parsed.kind == TypeKind::kMap && take(',')) {
        parsed.children.push_back(type(depth));
      } else if (parsed.kind == TypeKind::kMap) {
        parsed.children.insert(parsed.children.begin(), Type{.kind = TypeKind::kString});
      }
    }
    expect('>');
  }

  Type type(unsigned depth) {
    if (depth > kTypeNestingMax) fail("fewer levels of nesting");
    if (take_word(kGuessedInteger)) return {.kind = TypeKind::kInt64, .is_guess = true};
    const auto* const found = std::ranges::find(kKindNames, peek_word());
    if (found == kKindNames.end()) fail("a type");
    rest_.remove_prefix(found->size());
    Type parsed{.kind = static_cast<TypeKind>(found - kKindNames.begin())};
    if (has_seconds(parsed.kind)) parsed.scale = kDefaultSecondDigits;
    if ((has_seconds(parsed.kind) || parsed.kind == TypeKind::kDecimal || parsed.kind == TypeKind::kString) && take('('))
      parameters(parsed);
    if (parsed.kind >= TypeKind::kList) children(parsed, depth + 1);
    return parsed;
  }

  std::string_view rest_;
  std::set<std::string> not_null_;  // members of the outermost struct
};

void append_member_name(std::string_view name, std::string& out) {
  out += '"';
  for (const char c : name) out.append(c == '"' ? 2 : 1, c);
  out += '"';
}

std::string parameters_text(const Type& type) {
  if (has_seconds(type.kind)) {
    const int digits = std::clamp(type.scale, 0, kSecondDigitsMax);
    if (type.accepts_count && digits > 0 && digits % 3 == 0) return std::string(kTimeUnits[static_cast<std::size_t>(digits / 3) - 1]);
    return digits == kDefaultSecondDigits ? "" : std::to_string(digits);
  }
  if (type.precision <= 0) return "";
  if (type.kind != TypeKind::kDecimal) return type.kind == TypeKind::kString ? std::to_string(type.precision) : "";
  return type.scale < 0 || type.scale > type.precision ? "" : std::to_string(type.precision) + ',' + std::to_string(type.scale);
}

bool has_valid_children(const Type& type) {
  if (type.kind != TypeKind::kStruct) return type.children.size() == (type.kind == TypeKind::kList ? 1 : 2);
  return type.names.size() == type.children.size() && std::ranges::all_of(type.names, is_member_name);
}

// `levels` is the number of containers that may still be opened. Any other becomes `json`.
void append_type(const Type& type, unsigned levels, std::string& out) {
  if (type.kind >= TypeKind::kList && (levels == 0 || !has_valid_children(type))) {
    out += "json";
    return;
  }
  out += type.kind == TypeKind::kInt64 && type.is_guess ? kGuessedInteger : kKindNames[static_cast<std::size_t>(type.kind)];
  if (const std::string text = parameters_text(type); !text.empty()) out.append("(").append(text).append(")");
  if (type.kind < TypeKind::kList) return;
  out += '<';
  const std::size_t first = type.kind == TypeKind::kMap && type.children.front() == Type{.kind = TypeKind::kString} ? 1 : 0;
  for (std::size_t i = first; i < type.children.size(); ++i) {
    if (i > first) out += ',';
    if (type.kind == TypeKind::kStruct) {
      append_member_name(type.names[i], out);
      out += ':';
    }
    append_type(type.children[i], levels - 1, out);
  }
  out += '>';
}

// The text with the first `count` columns. It has a key only if all of its columns are among them.
std::string table_text(const TableSchema& table, std::size_t count, unsigned levels) {
  constexpr std::size_t kTableNameBytesMax = 1024;
  std::string key;
  std::string members;
  bool is_whole_key = true;
  std::set<std::string_view> names;
  for (std::size_t i = 0; i < table.columns.size(); ++i) {
    const TableColumn& column = table.columns[i];
    if (i >= count || !is_member_name(column.name) || !names.insert(column.name).second) {
      is_whole_key = is_whole_key && !column.key;
      continue;
    }
    append_member_name(column.name, members.append(members.empty() ? "" : ","));
    append_type(column.type, levels, members.append(column.not_null ? kNotNullMark : ":"));
  }
  for (const std::string& name : key_names(table.columns)) append_member_name(name, key.append(key.empty() ? "" : ","));
  std::string text;
  if (!table.name.empty() && table.name.size() <= kTableNameBytesMax && is_member_name(table.name)) {
    append_member_name(table.name, text.append("table "));
    text += ' ';
  }
  if (is_whole_key && !key.empty()) text.append("key(").append(key).append(") ");
  return text.append("struct<").append(members).append(">");
}

}  // namespace

std::string format_type(const Type& type) {
  std::string text;
  append_type(type, kTypeNestingMax, text);
  return text;
}

Type parse_type(std::string_view text) {
  return TypeParser(text).whole_type();
}

const TableColumn* TableSchema::find(std::string_view column) const {
  const auto found = std::ranges::find(columns, column, &TableColumn::name);
  return found == columns.end() ? nullptr : &*found;
}

std::vector<std::string> key_names(const std::vector<TableColumn>& columns) {
  std::multimap<int, std::string_view> key;
  for (const TableColumn& column : columns) {
    if (column.key) key.emplace(column.key_position, column.name);
  }
  std::vector<std::string> names;
  names.reserve(key.size());
  for (const auto& [position, name] : key) names.emplace_back(name);
  return names;
}

TableSchema table_of(Type row) {
  TableSchema table;
  for (std::size_t i = 0; i < std::min(row.names.size(), row.children.size()); ++i)
    table.columns.push_back({.name = std::move(row.names[i]), .type = std::move(row.children[i])});
  return table;
}

std::string format_table_schema(const TableSchema& table) {
  std::size_t count = table.columns.size();
  for (const unsigned levels : {kTypeNestingMax - 1, 2U, 1U}) {
    if (std::string text = table_text(table, count, levels); text.size() <= kTableSchemaBytesMax) return text;
  }
  for (;; count = count * 7 / 8) {
    if (std::string text = table_text(table, count, 0); text.size() <= kTableSchemaBytesMax) return text;
  }
}

TableSchema parse_table_schema(std::string_view text) {
  return TypeParser(text).whole_table();
}

}  // namespace sluice
