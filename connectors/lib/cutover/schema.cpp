// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cutover/schema.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <concepts>
#include <type_traits>

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/utf8.hpp>
#include "connectors/lib/cutover/expression.hpp"
#include "connectors/lib/sql/reserved_names.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::cutover {
namespace {

constexpr std::size_t kCharacterBytesMax = 4;

constexpr auto names_of(Dialect /*tag*/) {
  return std::to_array<std::string_view>({"postgres", "mysql"});
}

constexpr auto names_of(Sequence::Kind /*tag*/) {
  return std::to_array<std::string_view>({"none", "identity", "always", "owned", "shared"});
}

template <typename T, typename Plain>
concept Is = std::same_as<std::remove_const_t<T>, Plain>;

// Each overload calls `visit` with the name and the reference of each member that is sent.
void members(Is<Sequence> auto& s, const auto& visit) {
  visit("kind", s.kind, "schema", s.schema, "name", s.name, "is_readable", s.is_readable, "last_value", s.last_value, "is_called",
        s.is_called, "increment", s.increment, "start", s.start, "minimum", s.minimum, "maximum", s.maximum, "cycles", s.cycles);
}

void members(Is<Column> auto& c, const auto& visit) {
  visit("name", c.name, "type", c.type, "collation", c.collation, "labels", c.labels, "not_null", c.not_null, "default", c.default_value,
        "generated", c.generated, "updates_to_now", c.updates_to_now, "sequence", c.sequence, "wanted_type", c.wanted_type, "comment",
        c.comment, "fits_usual_type", c.fits_usual_type);
}

void members(Is<IndexPart> auto& p, const auto& visit) {
  visit("column", p.column, "expression", p.expression, "operator_class", p.operator_class, "prefix", p.prefix, "descending", p.descending,
        "nulls_reversed", p.nulls_reversed);
}

void named_members(auto& n, const auto& visit) {
  visit("name", n.name, "name_is_shared", n.name_is_shared, "deferrable", n.deferrable, "deferred", n.deferred, "validated", n.validated);
}

void members(Is<Index> auto& i, const auto& visit) {
  named_members(i, visit);
  visit("method", i.method, "parts", i.parts, "included", i.included, "predicate", i.predicate, "primary", i.primary, "unique", i.unique,
        "is_constraint", i.is_constraint, "nulls_equal", i.nulls_equal);
}

void members(Is<Check> auto& c, const auto& visit) {
  named_members(c, visit);
  visit("expression", c.expression);
}

void members(Is<ForeignKey> auto& k, const auto& visit) {
  named_members(k, visit);
  visit("columns", k.columns, "parent_schema", k.parent_schema, "parent", k.parent, "parent_columns", k.parent_columns, "on_update",
        k.on_update, "on_delete", k.on_delete, "match_full", k.match_full, "parent_is_unique", k.parent_is_unique);
}

void members(Is<Note> auto& n, const auto& visit) {
  visit("reason", n.reason, "object", n.object);
}

void members(Is<Table> auto& t, const auto& visit) {
  visit("dialect", t.dialect, "columns", t.columns, "indexes", t.indexes, "checks", t.checks, "foreign_keys", t.foreign_keys, "notes",
        t.notes, "database_notes", t.database_notes, "comment", t.comment, "has_namesake", t.has_namesake);
}

template <typename T>
void write_described(const T& value, JsonWriter& json);

struct MemberWriter {
  JsonWriter& json;

  void operator()(const char* name, const auto& member, const auto&... rest) const {
    write_described(member, json.key(name));
    if constexpr (sizeof...(rest) > 0) (*this)(rest...);
  }
};

template <typename T>
void write_described(const T& value, JsonWriter& json) {
  if constexpr (std::is_enum_v<T>) {
    json.string(names_of(value).at(static_cast<std::size_t>(value)));
  } else if constexpr (std::same_as<T, bool>) {
    json.boolean(value);
  } else if constexpr (std::integral<T>) {
    json.number(value);
  } else if constexpr (std::same_as<T, std::string>) {
    json.raw(json_of(value));
  } else if constexpr (std::ranges::range<T>) {
    json.begin_array();
    for (const auto& item : value) write_described(item, json);
    json.end_array();
  } else {
    members(value, MemberWriter{json.begin_object()});
    json.end_object();
  }
}

std::string written(const auto& value) {
  std::string out;
  JsonWriter json(out);
  write_described(value, json);
  return out;
}

template <typename T>
void read_into(JsonValue json, std::string_view name, T& value);

struct MemberReader {
  JsonValue object;

  void operator()(const char* name, auto& member, auto&&... rest) const {
    if (const JsonValue json = object[name]; json.exists()) read_into(json, name, member);
    if constexpr (sizeof...(rest) > 0) (*this)(rest...);
  }
};

template <typename T>
void read_into(JsonValue json, std::string_view name, T& value) {
  const auto require = [&](bool valid) {
    if (!valid) compare::reject_request(fmt::format("`{}` of the table's description is not valid", name));
  };
  if constexpr (std::is_enum_v<T>) {
    const auto names = names_of(value);
    require(std::ranges::count(names, json.text()) > 0);
    value = static_cast<T>(std::ranges::find(names, json.text()) - names.begin());
  } else if constexpr (std::same_as<T, bool>) {
    require(json.as_bool().has_value());
    value = *json.as_bool();
  } else if constexpr (std::integral<T>) {
    require(json.as_int64().has_value());
    value = *json.as_int64();
  } else if constexpr (std::same_as<T, std::string>) {
    require(json.kind() == JsonKind::kString && json.text().find('\0') == std::string_view::npos);
    value = json.text();
  } else if constexpr (std::ranges::range<T>) {
    require(json.kind() == JsonKind::kArray);
    for (const JsonValue item : json) read_into(item, name, value.emplace_back());
  } else {
    require(json.kind() == JsonKind::kObject);
    members(value, MemberReader{json});
  }
}

}  // namespace

std::vector<std::string> Index::whole_columns() const {
  std::vector<std::string> names;
  for (const IndexPart& part : parts) {
    if (part.column.empty() || part.prefix != 0) return {};
    names.push_back(part.column);
  }
  return names;
}

Table Table::from_json(JsonValue value) {
  Table table;
  read_into(value, "table", table);
  return table;
}

std::string Table::to_json() const {
  return written(*this);
}

const Column* Table::column(std::string_view name) const {
  if (const auto found = std::ranges::find(columns, name, &Column::name); found != columns.end()) return &*found;
  const auto is_cut_short = [&](const Column& other) {
    return other.name.size() + kCharacterBytesMax > kPostgresNameBytesMax && name.starts_with(other.name);
  };
  if (dialect == Dialect::kPostgres && name.size() > kPostgresNameBytesMax && std::ranges::count_if(columns, is_cut_short) == 1) {
    return &*std::ranges::find_if(columns, is_cut_short);
  }
  const auto name_of = [](const Column& other) -> std::string_view { return other.name; };
  const Column* const found = sql::find_ignoring_case(columns, name, name_of);
  const bool is_reserved = dialect == Dialect::kPostgres ? sql::is_system_column(name) : sql::is_innodb_column(name);
  return found == nullptr && is_reserved ? sql::find_ignoring_case(columns, sql::unreserved_name(name), name_of) : found;
}

bool Table::is_identifier(const Column& column) const {
  const auto is_own_key = [&](const Index& index) { return index.unique && index.whole_columns() == std::vector{column.name}; };
  const auto refers = [&](const ForeignKey& key) { return std::ranges::count(key.columns, column.name) > 0; };
  return column.sequence.kind != Sequence::Kind::kNone || std::ranges::any_of(indexes, is_own_key) ||
         std::ranges::any_of(foreign_keys, refers);
}

void Table::keep_columns(const std::set<std::string>& names) {
  const auto is_hidden = [&](const std::string& name) {
    const Column* const found = column(name);
    return found != nullptr && !names.contains(found->name);
  };
  const auto mentions_hidden = [&](const std::string& expression) {
    return std::ranges::any_of(sql::tokenize(expression, syntax_of(dialect)),
                               [&](const sql::Token& token) { return token.is_name() && is_hidden(token.text); });
  };
  const auto leave_out = [&](bool uses_hidden, std::string_view kind, const std::string& name) {
    if (uses_hidden) notes.push_back({"It uses a column that is not mirrored", fmt::format("{} {}", kind, name)});
    return uses_hidden;
  };
  std::erase_if(indexes, [&](const Index& index) {
    const auto uses_hidden = [&](const IndexPart& part) { return is_hidden(part.column) || mentions_hidden(part.expression); };
    return leave_out(
        std::ranges::any_of(index.parts, uses_hidden) || std::ranges::any_of(index.included, is_hidden) || mentions_hidden(index.predicate),
        "index", index.name);
  });
  std::erase_if(checks, [&](const Check& check) { return leave_out(mentions_hidden(check.expression), "check", check.name); });
  std::erase_if(foreign_keys,
                [&](const ForeignKey& key) { return leave_out(std::ranges::any_of(key.columns, is_hidden), "foreign key", key.name); });
  for (Column& kept : columns) {
    if (!names.contains(kept.name)) continue;
    if (leave_out(mentions_hidden(kept.default_value), "default of", kept.name)) kept.default_value.clear();
    if (mentions_hidden(kept.generated)) kept.generated = "...";
  }
  std::erase_if(columns, [&](const Column& other) { return !names.contains(other.name); });
}

std::string base_type(std::string_view type) {
  const std::size_t open = type.find('(');
  const std::size_t close = type.rfind(')');
  if (open == std::string_view::npos || close == std::string_view::npos) return std::string(type);
  return std::string(type.substr(0, open)).append(type.substr(close + 1));
}

std::int64_t type_length(std::string_view type) {
  std::int64_t length = 0;
  if (const std::size_t open = type.find('('); open != std::string_view::npos) {
    std::from_chars(type.data() + open + 1, type.data() + type.size(), length);
  }
  return length;
}

bool is_number_type(std::string_view type) {
  static const std::set<std::string_view> kNames = {"tinyint", "smallint", "mediumint", "int",  "integer", "bigint",
                                                    "decimal", "numeric",  "float",     "real", "double"};
  return !type.ends_with(']') && kNames.contains(type.substr(0, type.find_first_of("( ")));
}

bool is_text_type(std::string_view type) {
  static const std::set<std::string, std::less<>> kNames = {
      "char", "varchar", "character", "character varying", "bpchar", "text", "tinytext", "mediumtext", "longtext", "enum", "set"};
  return kNames.contains(base_type(type));
}

std::string_view narrow_type(std::string_view mysql_type) {
  if (mysql_type == "tinyint(1)") return "boolean";
  const std::string base = base_type(mysql_type);
  if (base.starts_with("bigint unsigned")) return "bigint";
  return base == "time" ? "time without time zone" : "";
}

std::string json_of(std::string_view text) {
  std::string valid(text);
  if (!is_utf8(valid)) std::ranges::replace_if(valid, [](char c) { return static_cast<unsigned char>(c) > 0x7FU; }, '?');
  std::string out;
  append_json_string(valid, out);
  return out;
}

std::string json_of(const std::vector<Note>& notes) {
  return written(notes);
}

}  // namespace sluice::cutover
