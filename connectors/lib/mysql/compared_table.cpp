// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/mysql/compared_table.hpp"

#include <mysqld_error.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <limits>
#include <map>

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>
#include <sluice/compare/arguments.hpp>
#include <sluice/utf8.hpp>
#include <sluice/values/notation.hpp>
#include <sluice/values/scalars.hpp>
#include <sluice/values/widening.hpp>

#include "connectors/lib/sql/binary_values.hpp"
#include "connectors/lib/sql/compared_uuids.hpp"
#include "connectors/lib/sql/row_fitter.hpp"

namespace sluice::mysql {
namespace {

using compare::Form;

Form own_form(const Table::Definition& column) {
  static const std::map<std::string_view, Form> kForms = {
      {"decimal", Form::kNumber}, {"bit", Form::kNumber},    {"year", Form::kNumber}, {"float", Form::kFloat}, {"double", Form::kDouble},
      {"date", Form::kTime},      {"datetime", Form::kTime}, {"time", Form::kTime},   {"char", Form::kPadded}, {"timestamp", Form::kTime},
      {"enum", Form::kText},      {"set", Form::kText},      {"uuid", Form::kText},   {"inet4", Form::kText},  {"inet6", Form::kText}};
  if (column.type.name == "json") return Form::kJson;
  if (column.type.integer_bits() != 0) return Form::kNumber;
  if (column.column.kind == TypeKind::kString && column.type.base != "char") return Form::kText;
  if (column.column.kind == TypeKind::kBinary) return Form::kBytes;
  const auto found = kForms.find(column.type.base);
  return found == kForms.end() ? Form::kNone : found->second;
}

// Whether comparing the column with a literal of its own text follows the order of its index.
bool is_searchable(const Table::Definition& column, std::string_view exact_collation) {
  // The type's name shows an emoji as a question mark.
  if (column.type.base == "enum")
    return !column.nullable && column.collation == exact_collation && column.type.name.find('?') == std::string::npos;
  constexpr auto kBases = std::to_array<std::string_view>(
      {"decimal", "double", "date", "datetime", "timestamp", "time", "char", "varchar", "binary", "varbinary"});
  return !column.nullable && (column.type.integer_bits() != 0 || std::ranges::count(kBases, column.type.base) > 0);
}

// The server uses an index on an enum only for equality. `literal` is then the number of a label.
std::string key_comparison(const Table::Definition& target, std::string_view relation, const std::string& literal) {
  if (target.type.base != "enum") return fmt::format("{} {} {}", target.column.quoted, relation, literal);
  const std::size_t bound = std::stoul(literal);
  std::string numbers;
  for (std::size_t i = 0; i <= target.column.storage.names.size(); ++i) {
    if (i == bound ? relation.ends_with('=') : (i > bound) == relation.starts_with('>')) sql::append_item(numbers, std::to_string(i));
  }
  return numbers.empty() ? "FALSE" : fmt::format("{} IN ({})", target.column.quoted, numbers);
}

bool is_number_literal(std::string_view text) {
  double value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc() && end == text.data() + text.size() && std::isfinite(value);
}

// The notation of a PostgreSQL type, if mysql_sink has stored its values as numbers.
Notation notation_of(std::string_view source_type, const Table::Definition& target) {
  return values::is_number_kind(target.column.kind) ? postgres_notation(source_type, target.type) : Notation();
}

// An original stands for the stored value only while that is the one which the sink has derived from it.
bool is_derived_from(std::string_view original, std::optional<std::string_view> stored, const Table::Definition& column,
                     Notation notation) {
  values::Value value;
  if (column.type.name == "json") {
    value.reset(TypeKind::kJson);
    value.text = original;
    if (column.type.storage().adjust(value) == values::Fit::kExact) return false;
  } else if (values::decode_scalar(original, values::with_notation(column.column.storage, {.notation = notation}), value) ==
             values::Fit::kExact) {
    return false;
  }
  if (value.is_null() || !stored) return value.is_null() && !stored;
  const auto canonical = [&](std::string_view text) {
    std::string out;
    compare::append_canonical(own_form(column), text, out);
    return out;
  };
  std::string derived;
  sql::append_stored_text(value, sql::ValueSyntax::kMysql, derived);
  if (notation) return values::in_notation(derived, notation) == *stored;
  return canonical(derived) == canonical(*stored);
}

// MySQL caches AUTO_INCREMENT in information_schema. MariaDB skips the comment.
constexpr const char* kComparisonSettings = "SET lock_wait_timeout = 10 /*!80003 , information_schema_stats_expiry = 0 */";

Connection& with_fresh_statistics(Connection& sql) {
  sql.query(kComparisonSettings);
  return sql;
}

std::string row_estimate_query(const Connection& sql, const std::string& name) {
  return "SELECT COALESCE(MAX(table_rows), 0) FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = " +
         sql.literal(name);
}

}  // namespace

ComparedTable::ComparedTable(BatchedReads& reads, const std::string& database, std::string name, ColumnFilter hides)
    : reads_(reads),
      sql_(with_fresh_statistics(reads.enter(database))),
      name_(std::move(name)),
      hides_(std::move(hides)),
      table_(sql_, name_, mysql::Table::Use::kRead) {}

Statements ComparedTable::queries(const Connection& sql, const std::string& name) {
  Statements asked = mysql::Table::queries(sql, name, mysql::Table::Use::kRead);
  asked.insert(asked.begin(), {kComparisonSettings, row_estimate_query(sql, name)});
  return asked;
}

std::uint64_t ComparedTable::estimated_rows() const {
  return std::stoull(sql_.query(row_estimate_query(sql_, name_)).at(0).at(0));
}

std::vector<compare::Column> ComparedTable::columns() const {
  std::vector<compare::Column> columns;
  columns.reserve(table_.definitions().size());
  for (const auto& [lower_name, target] : table_.definitions()) {
    if (hides_ && hides_(target.column.name)) continue;
    columns.push_back(
        {.name = target.column.name, .form = own_form(target), .type = std::string(cdc::kMysqlTypePrefix) + target.type.name});
  }
  return columns;
}

std::optional<compare::Column> ComparedTable::column_for(const compare::Column& source) const {
  const Definition* const target = table_.definition(source.name);
  if (target == nullptr || (hides_ && hides_(target->column.name))) return std::nullopt;
  // `select` finds the notation by this type.
  if (notation_of(source.type, *target)) return compare::Column{.name = source.name, .type = source.type};
  // A type of the same name in another database may still write its values differently.
  compare::Column column{.name = source.name, .form = own_form(*target), .type = "MySQL's " + target->type.name};
  if (is_geometry(target->type.base) && source.form != Form::kBytes) column.form = Form::kNone;
  if (source.form == Form::kBytes && target->column.kind == TypeKind::kString) column.form = Form::kBytes;
  const bool holds_any_text = column.form == Form::kBytes || column.form == Form::kJson;
  const bool is_bit_string = target->type.base == "bit" && source.form == Form::kText;
  if ((holds_any_text && column.form != source.form) || is_bit_string) column.form = Form::kText;
  return column;
}

std::optional<compare::KeyIndex> ComparedTable::find_index(const std::vector<std::string>& key) {
  // Table, Non_unique, Key_name, Seq_in_index, Column_name, Collation, Cardinality, Sub_part
  std::map<std::string, std::vector<const Definition*>> indexes;
  for (const auto& row : sql_.query("SHOW INDEX FROM " + table_.quoted() + " WHERE Non_unique = 0")) {
    indexes[row.at(2)].push_back(row.at(5) == "A" && row.at(7).empty() ? table_.definition(row.at(4)) : nullptr);
  }
  for (const auto& [index_name, parts] : indexes) {
    compare::KeyIndex index;
    bool order_is_known = true;
    for (const Definition* const part : parts) {
      const auto named = std::ranges::find_if(key, [&](const std::string& name) { return table_.definition(name) == part; });
      if (part == nullptr || named == key.end() || !is_searchable(*part, sql_.exact_collation())) break;
      index.columns.push_back(*named);
      const bool is_integer = part->type.integer_bits() != 0;
      sql::append_item(index.order, is_integer ? "integer" : "bytes");
      order_is_known = order_is_known && (is_integer || (part->type.base == "varchar" && part->collation == sql_.exact_collation()));
    }
    if (!order_is_known) index.order.clear();
    if (index.columns.size() == parts.size() && parts.size() == key.size()) return index;
  }
  return std::nullopt;
}

std::string ComparedTable::value_of(const compare::Column& column) const {
  const Definition& target = *table_.definition(column.name);
  const std::string& name = target.column.quoted;
  const auto shortened = [&](const std::string& value, const std::string& bytes) {
    return column.key ? value : fmt::format("IF(OCTET_LENGTH({0}) < {1}, {2}, SHA2({0}, 256))", bytes, compare::kLongValueBytes, value);
  };
  if (column.form == Form::kBytes) {
    const std::string bytes = target.column.kind == TypeKind::kString ? fmt::format("CONVERT({} USING utf8mb4)", name) : name;
    return shortened(fmt::format("CONCAT({}, LOWER(HEX({})))", sql_.literal("\\x"), bytes), bytes);
  }
  if (column.form == Form::kJson && column.replaces_nul) {
    // The inner replacement respells each escaped backslash, which could precede the text u0000.
    return fmt::format("REPLACE(REPLACE(CONVERT({} USING utf8mb4), {}, {}), {}, {})", name, sql_.literal(R"(\\)"), sql_.literal("\\u005c"),
                       sql_.literal("\\u0000"), sql_.literal("\\u2400"));
  }
  if (column.form != Form::kText && column.form != Form::kPadded) {
    // The server prints only six digits of a FLOAT.
    return name + (target.type.base == "float" || target.type.base == "double" ? " + 0e0" : target.type.base == "bit" ? " + 0" : "");
  }
  std::string text = target.column.kind == TypeKind::kBinary ? name : fmt::format("CONVERT({} USING utf8mb4)", name);
  if (target.type.base == "bit") text = fmt::format("LPAD(BIN({}), {}, '0')", name, target.type.length);
  // A key can change its case only if the server still finds and sorts it alike.
  if ((column.type == sql::kHyphenatedUuid || column.type == sql::kPlainUuid) && (!column.key || target.collation.ends_with("_ci"))) {
    text = fmt::format("LOWER({})", column.key || column.type != sql::kPlainUuid ? text : fmt::format("REPLACE({}, '-', '')", text));
  }
  if (column.replaces_nul) text = fmt::format("REPLACE({}, _utf8mb4 X'00', _utf8mb4 X'E29080')", text);
  if (column.form == Form::kPadded) text = fmt::format("RTRIM({})", text);
  return shortened(text, text);
}

void ComparedTable::select(const std::vector<compare::Column>& columns, const compare::KeyIndex& index) {
  select_list_ = "0";  // there may be no column to compare
  for (std::size_t i = 0; i < columns.size(); ++i) {
    sql::append_item(select_list_, value_of(columns[i]));
    if (table_.definition(columns[i].name)->type.base == "float") float_positions_.push_back(i);
    notations_.push_back(notation_of(columns[i].type, *table_.definition(columns[i].name)));
  }
  for (std::size_t i = 0; i < columns.size(); ++i) {
    const Definition* const target = table_.definition(columns[i].name);
    const Column* const originals = target->column.originals;
    // A source's own column of originals is ordinary data.
    if (originals == nullptr || (hides_ && hides_(originals->name)) ||
        std::ranges::count(columns, originals->name, &compare::Column::name) > 0)
      continue;
    sql::append_item(select_list_, originals->quoted);
    replaceable_.push_back({.position = i, .target = target});
  }
  const std::vector<std::string> key = compare::key_names(columns);
  for (const std::string& name : index.columns) {
    const compare::Column& column = *std::ranges::find(columns, name, &compare::Column::name);
    key_parts_.push_back({.position = static_cast<std::size_t>(std::ranges::find(key, name) - key.begin()),
                          .target = table_.definition(name),
                          .form = column.form,
                          .notation = notation_of(column.type, *table_.definition(name))});
  }
}

std::optional<std::string> ComparedTable::literal_of(const KeyPart& part, const compare::Key& key) const {
  const std::string& value = key.at(part.position);
  if (part.notation) return notation_literal(value, part.notation);
  if (part.target->type.base == "enum") {
    const std::vector<std::string>& labels = part.target->column.storage.names;
    if (const auto label = std::ranges::find(labels, value); label != labels.end()) return std::to_string(label - labels.begin() + 1);
    return value.empty() ? std::optional<std::string>("0") : std::nullopt;
  }
  // The server compares a number with a string as doubles.
  if (values::is_number_kind(part.target->column.kind)) return is_number_literal(value) ? std::optional(value) : std::nullopt;
  if (part.form == Form::kTime && value == "-infinity") return sql_.literal(sql::kZeroDate);
  if (part.form != Form::kBytes) return sql_.literal(value);
  if (!sql::is_bytea_text(value)) return std::nullopt;
  if (part.target->column.kind != TypeKind::kString) return fmt::format("X'{}'", value.substr(2));
  const std::string text = sql::bytes_of_hex(std::string_view(value).substr(2));
  return is_utf8(text) ? std::optional(sql_.literal(text)) : std::nullopt;
}

// The server does not use an index for a comparison of rows.
std::string ComparedTable::bound_condition(const compare::Key& bound, std::string_view strict, std::string_view last) const {
  if (bound.empty()) return "TRUE";
  std::string alternatives;
  std::string equal_prefix;
  for (const KeyPart& part : key_parts_) {
    const std::optional<std::string> literal = literal_of(part, bound);
    const std::string& column = part.target->column.quoted;
    if (!literal) compare::reject_request(fmt::format("a bound of the scan is not valid for column {}", column));
    sql::append_item(alternatives, equal_prefix + key_comparison(*part.target, &part == &key_parts_.back() ? last : strict, *literal),
                     " OR ");
    equal_prefix += fmt::format("{} = {} AND ", column, *literal);
  }
  return '(' + alternatives + ')';
}

std::string ComparedTable::statement(const std::string& clauses) const {
  return fmt::format("SELECT {} FROM {} {}", select_list_, table_.quoted(), clauses);
}

void ComparedTable::read(const std::string& clauses, const compare::RowVisitor& visit) {
  std::vector<std::string> floats(float_positions_.size());
  std::vector<std::string> spellings(notations_.size());
  sql_.stream(statement(clauses), [&](Connection::Values row) {
    const Connection::Values values = row.subspan(1, row.size() - 1 - replaceable_.size());
    for (std::size_t i = 0; i < floats.size(); ++i) {
      std::optional<std::string_view>& value = values[float_positions_[i]];
      if (!value) continue;
      floats[i].clear();
      compare::append_canonical(Form::kFloat, *value, floats[i]);
      value = floats[i];
    }
    for (std::size_t i = 0; i < notations_.size(); ++i) {
      if (auto& value = values[i]; notations_[i] && value) value = spellings[i] = values::in_notation(*value, notations_[i]);
    }
    for (std::size_t i = 0; i < replaceable_.size(); ++i) {
      const auto& [position, target] = replaceable_[i];
      const std::optional<std::string_view> original = row[1 + values.size() + i];
      if (original && is_derived_from(*original, values[position], *target, notations_[position])) values[position] = original;
    }
    visit({.values = values});
  });
}

void ComparedTable::read_in_key_order(const compare::Key& after, const compare::Key& through, std::size_t limit,
                                      const compare::RowVisitor& visit) {
  std::string order;
  for (const KeyPart& part : key_parts_) sql::append_item(order, part.target->column.quoted);
  const std::string clauses = fmt::format("WHERE {} AND {} ORDER BY {} LIMIT {}", bound_condition(after, ">", ">"),
                                          bound_condition(through, "<", "<="), order, limit);
  // A table that needs a second statement would discard the results of the tables after it.
  if (reads_.may_postpone() && after.empty() && estimated_rows() < limit) reads_.postpone(statement(clauses));
  read(clauses, visit);
}

compare::Key ComparedTable::read_unordered(const compare::Key& /*cursor*/, std::size_t /*limit*/, const compare::RowVisitor& visit) {
  read("", visit);
  return {};
}

bool ComparedTable::find_rows(std::span<const compare::Key> keys, const compare::RowVisitor& visit) {
  std::string alternatives;
  for (const compare::Key& key : keys) {
    std::string equal;
    for (const KeyPart& part : key_parts_) {
      const std::optional<std::string> literal = literal_of(part, key);
      if (!literal) return false;
      const std::string& column = part.target->column.quoted;
      // The key may be stored with the padding of PostgreSQL's char(n). The character after the space ends the range of its spellings.
      const bool may_be_padded = part.form == Form::kPadded && part.target->type.base == "varchar";
      sql::append_item(equal, fmt::format("{} {} {}", column, may_be_padded ? ">=" : "=", *literal), " AND ");
      if (may_be_padded) equal += fmt::format(" AND {} < {}", column, sql_.literal(key.at(part.position) + '!'));
    }
    sql::append_item(alternatives, equal, " OR ");
  }
  try {
    read("WHERE " + alternatives, visit);
  } catch (const ServerError& error) {
    // A character that the column's character set lacks, or an impossible date.
    if (error.number() != ER_CANT_AGGREGATE_2COLLATIONS && error.number() != ER_WRONG_VALUE) throw;
    return false;
  }
  return true;
}

std::vector<compare::Sequence> ComparedTable::sequences() {
  const auto column = sql_.query("SHOW COLUMNS FROM " + table_.quoted() + " WHERE Extra LIKE '%auto_increment%'");
  if (column.empty()) return {};
  const auto next =
      sql_.query(fmt::format("SELECT LEAST(GREATEST(COALESCE(auto_increment, 1), 1) - 1, {}) FROM information_schema.tables WHERE "
                             "table_schema = DATABASE() AND table_name = {}",
                             std::numeric_limits<std::int64_t>::max(), sql_.literal(name_)));
  return {{.column = column[0].at(0), .name = "AUTO_INCREMENT", .last_value = std::stoll(next.at(0).at(0)), .is_called = true}};
}

compare::SequenceChange ComparedTable::advance(const compare::Sequence& source) {
  using Result = compare::SequenceChange::Result;
  const std::vector<compare::Sequence> own = sequences();
  if (own.empty() || table_.definition(own[0].column) != table_.definition(source.column)) {
    return {.problem = "the column has no AUTO_INCREMENT at the target"};
  }
  compare::SequenceChange change{.name = own[0].name, .before = own[0].last_value, .after = own[0].last_value};
  const std::uint64_t next = source.last_value < 0 ? 0 : static_cast<std::uint64_t>(source.last_value) + (source.is_called ? 1 : 0);
  if (!source.ascending) {
    change.problem = "the source's sequence counts down, which AUTO_INCREMENT cannot";
  } else if (next <= static_cast<std::uint64_t>(own[0].last_value) + 1) {
    change.result = Result::kKept;
  } else {
    sql_.query(fmt::format("ALTER TABLE {} AUTO_INCREMENT = {}", table_.quoted(), next));
    change.result = Result::kSet;
    change.after = sequences().at(0).last_value;
  }
  return change;
}

}  // namespace sluice::mysql
