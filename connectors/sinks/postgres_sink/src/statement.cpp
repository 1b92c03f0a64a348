// SPDX-License-Identifier: Apache-2.0
#include "statement.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/values/bytes.hpp>

#include "connectors/lib/postgres/stored_text.hpp"
#include "connectors/lib/sql/binary_values.hpp"

namespace sluice::postgres {
namespace {

constexpr std::string_view kScanned = "NOT EXISTS (TABLE sluice_located)";

// JsonDocument bounds the depth of the recursion.
void append_array_literal(JsonValue array, std::string& out) {
  out += '{';
  for (const JsonValue item : array) {
    if (out.back() != '{') out += ',';
    if (item.kind() == JsonKind::kArray) {
      append_array_literal(item, out);
    } else if (item.is_null()) {
      out += "NULL";
    } else {
      std::string text(item.text());
      if (item.kind() == JsonKind::kObject) item.append_json(text);
      out += '"';
      for (const char c : text) {
        if (c == '"' || c == '\\') out += '\\';
        out += c;
      }
      out += '"';
    }
  }
  out += '}';
}

std::string_view bytes_as_text(std::string_view bytes, TypeKind kind, std::string& scratch) {
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  if (kind == TypeKind::kJson && bytes.starts_with(kByteOrderMark)) bytes.remove_prefix(kByteOrderMark.size());
  if (kind != TypeKind::kBinary) return bytes;
  scratch = "\\x";
  values::append_hex(bytes, scratch);
  return scratch;
}

std::string_view field_as_text(const Field& field, TypeKind target, bool is_text, std::string& scratch) {
  const JsonKind kind = field.value.kind();
  // A key that is one converted value is bytea text already.
  if (kind == JsonKind::kMissing && is_text && !field.is_payload && sql::is_bytea_text(field.bytes)) return field.bytes;
  if (kind == JsonKind::kMissing) return bytes_as_text(field.bytes, target, scratch);
  if (kind != JsonKind::kArray && kind != JsonKind::kObject && (is_text || target != TypeKind::kJson)) return field.value.text();
  scratch.clear();
  if (kind == JsonKind::kArray && target == TypeKind::kList) {
    append_array_literal(field.value, scratch);
  } else {
    field.value.append_json(scratch);
  }
  return scratch;
}

// Such as ` in the row with id = 7`. Empty for a row without a key.
std::string row_phrase(const RowChange& change) {
  constexpr std::size_t kKeyBytesMax = 200;
  std::string key;
  for (const Field& field : change.match) {
    if (change.match_whole_row || !field.value.exists()) return "";
    append_item(key, fmt::format("{} = ", field.name), " and ");
    field.value.append_json(key);
  }
  return key.empty() || key.size() > kKeyBytesMax ? "" : " in the row with " + key;
}

// Replaces or rejects NUL characters. `text` may point into `scratch`.
std::string_view without_nul(std::string_view text, std::string_view column, bool is_jsonb, bool replaces, std::string& scratch,
                             const RowChange& row) {
  constexpr std::string_view kEscapedNul = "\\u0000";
  const bool has_escape = replaces && is_jsonb && text.find(kEscapedNul) != std::string_view::npos;
  if (!has_escape && text.find('\0') == std::string_view::npos) return text;
  if (!replaces) {
    throw RecordError(
        "postgres.record",
        fmt::format("the value for column {}{} contains a NUL character, which PostgreSQL cannot store", quote(column), row_phrase(row)),
        {.hint = "Set `replace_nul = true` to store U+2400 for each NUL character."});
  }
  std::string replaced;
  while (!text.empty()) {
    const bool is_escape = is_jsonb && text.starts_with(kEscapedNul);
    const std::size_t size = is_escape ? kEscapedNul.size() : is_jsonb && text.starts_with(R"(\\)") ? 2 : 1;
    replaced += is_escape || text[0] == '\0' ? kNulSymbol : text.substr(0, size);
    text.remove_prefix(size);
  }
  scratch = std::move(replaced);
  return scratch;
}

const Column* writable_column(const TargetTable& table, const Field& field) {
  const Column* const column = table.column(field.name);
  return column == nullptr || column->generated ? nullptr : column;
}

bool may_change_identity(const TargetTable& table, const RowChange& change, const Field& field) {
  const Column* const column = table.column(field.name);
  const bool is_fixed_key =
      !change.changes_key && !change.match_whole_row && std::ranges::count(change.match, field.name, &Field::name) > 0;
  return column != nullptr && column->identity_always && !is_fixed_key;
}

// UPDATE cannot assign a GENERATED ALWAYS identity column, and ON CONFLICT cannot use a deferrable key or a table with a rule for updates.
bool needs_merge(const TargetTable& table, const RowChange& change) {
  const bool upsert = change.operation == ChangeOperation::kUpsert;
  if (!upsert && change.operation != ChangeOperation::kUpdate) return false;
  return (upsert && table.refuses_on_conflict()) ||
         std::ranges::any_of(change.values, [&](const Field& field) { return may_change_identity(table, change, field); });
}

}  // namespace

std::string value_literal(std::string_view json, const Column& column, const SinkConfig& config) {
  JsonDocument document;
  const Field field{.name = column.name, .value = document.parse(json)};
  if (field.value.is_null()) return "NULL";
  // Only MySQL has zero dates.
  if (column.kind == TypeKind::kTimestamp && sql::is_zero_date(field.value.text())) return "'-infinity'";
  if (column.base_type == "uuid") return string_literal(uuid_text(field.value.text()));
  std::string scratch;
  const std::string_view text = field_as_text(field, column.kind, /*is_text=*/true, scratch);
  return string_literal(without_nul(text, column.name, column.base_type == "jsonb", config.replace_nul, scratch, {}));
}

std::string row_hash(std::string_view texts) {
  return fmt::format(R"(hashtextextended(ROW({})::text COLLATE "C", 0))", texts);
}

Statement::Statement(const TargetTable& table, const RowChange& change, bool fields_are_text, const SinkConfig& config,
                     std::string_view locator)
    : fields_are_text_(fields_are_text), replace_nul_(config.replace_nul), locator_(locator) {
  if (config.mode == Mode::kCdc && needs_merge(table, change)) {
    build_merge(table, change);
    is_plain_ = false;
  } else if (change.operation == ChangeOperation::kDelete) {
    sql_ = fmt::format("DELETE FROM {} WHERE {}", table.own_rows(), condition(table, change));
    needs_row_ = change.match_whole_row;
  } else if (change.operation == ChangeOperation::kUpdate) {
    const std::string set = assignments(table, change);
    sql_ = set.empty() ? select(table) : fmt::format("UPDATE {} SET {}", table.own_rows(), set);
    sql_.append(" WHERE ").append(condition(table, change));
    is_plain_ = !set.empty();
    needs_row_ = true;
  } else {
    build_insert(table, change);
    if (config.load.has_plan() && change.operation == ChangeOperation::kUpsert) build_load_upsert(table, change);
  }
  if (locate_.empty()) return;
  constexpr std::string_view kWith = "WITH ";
  if (is_plain_) {
    sql_ = fmt::format("WITH {} {} RETURNING {}", locate_, sql_, kScanned);
  } else if (sql_.starts_with(kWith)) {
    sql_ = fmt::format("WITH {}, {}", locate_, sql_.substr(kWith.size()));
  } else {
    sql_ = fmt::format("WITH {} {}", locate_, sql_);
  }
  is_plain_ = false;
}

std::string Statement::parameter(bool from_match, std::size_t field, const Column& column) {
  parameters_.push_back({.from_match = from_match,
                         .field = field,
                         .kind = column.kind,
                         .is_jsonb = column.base_type == "jsonb",
                         .is_uuid = column.base_type == "uuid",
                         .column = column.name});
  if (!from_match && column.kind == TypeKind::kBinary) binary_values_.push_back(field);
  return fmt::format("${}", parameters_.size());
}

void Statement::build_insert(const TargetTable& table, const RowChange& change) {
  std::string names;
  std::string values;
  std::string updates;
  for (std::size_t i = 0; i < change.values.size(); ++i) {
    const Column* const column = writable_column(table, change.values[i]);
    if (column == nullptr) continue;
    append_item(names, column->quoted);
    append_item(values, parameter(/*from_match=*/false, i, *column));
    if (!column->identity_always) append_item(updates, fmt::format("{0} = excluded.{0}", column->quoted));
  }
  const bool takes_no_values = std::ranges::all_of(table.columns(), [](const auto& entry) { return entry.second.generated; });
  if (takes_no_values && change.match.empty()) {
    sql_ = fmt::format("INSERT INTO {} DEFAULT VALUES", table.sql_name());
    return;
  }
  if (names.empty()) reject_record(fmt::format("the record has no field for any column of {}", table.sql_name()));
  sql_ = fmt::format("INSERT INTO {} AS target ({}) OVERRIDING SYSTEM VALUE VALUES ({})", table.sql_name(), names, values);
  if (table.supports_copy()) copy_sql_ = fmt::format("COPY {} ({}) FROM STDIN", table.sql_name(), names);
  if (change.operation != ChangeOperation::kUpsert) return;
  std::string key;
  for (const Field& field : change.match) append_item(key, quote(field.name));
  if (key.empty()) reject_record("the record's key has no fields");
  conflict_clause_ = fmt::format(" ON CONFLICT ({}) DO {}{}", key, updates.empty() ? "NOTHING" : "UPDATE SET ", updates);
  sql_ += conflict_clause_;
}

// ON CONFLICT would check the required columns that the row lacks, even if its key exists. The load has locked the table.
void Statement::build_load_upsert(const TargetTable& table, const RowChange& change) {
  std::string names;
  std::string values;
  std::string set;
  for (std::size_t i = 0; i < parameters_.size(); ++i) {
    const Column& column = *table.column(parameters_[i].column);
    append_item(names, column.quoted);
    append_item(values, fmt::format("${}", i + 1));
    if (!column.identity_always) append_item(set, fmt::format("{} = ${}", column.quoted, i + 1));
  }
  const std::string row = condition(table, change);
  const std::string found = set.empty() ? fmt::format("{} WHERE {}", select(table), row)
                                        : fmt::format("UPDATE {} SET {} WHERE {} RETURNING 1", table.own_rows(), set, row);
  sql_ =
      fmt::format("WITH sluice_found AS ({}) INSERT INTO {} ({}) OVERRIDING SYSTEM VALUE SELECT {} WHERE NOT EXISTS (TABLE sluice_found)",
                  found, table.sql_name(), names, values);
  copy_sql_.clear();
  is_plain_ = false;
}

// The parts see the same rows, and at most one of them acts. A row whose identity changes is replaced.
void Statement::build_merge(const TargetTable& table, const RowChange& change) {
  std::string same_identity = "true";
  std::string set;
  std::string names;
  std::string values;
  for (std::size_t i = 0; i < change.values.size(); ++i) {
    const Column* const column = writable_column(table, change.values[i]);
    if (column == nullptr) continue;
    append_item(names, column->quoted);
    append_item(values, parameter(/*from_match=*/false, i, *column));
    if (may_change_identity(table, change, change.values[i]))
      same_identity += fmt::format(" AND {} = ${}", column->quoted, parameters_.size());
    if (!column->identity_always) append_item(set, fmt::format("{} = ${}", column->quoted, parameters_.size()));
  }
  std::string all_names = names;
  std::string all_values = values;
  for (const auto& [name, column] : table.columns()) {
    if (column.generated || std::ranges::count(change.values, name, &Field::name) > 0) continue;
    append_item(all_names, column.quoted);
    append_item(all_values, "removed." + column.quoted);
  }
  const std::string row = condition(table, change);
  const std::string insert = fmt::format("INSERT INTO {}", table.sql_name());
  sql_ = fmt::format("WITH removed AS (DELETE FROM {} WHERE {} AND NOT ({}) RETURNING *), ", table.own_rows(), row, same_identity);
  sql_ += fmt::format("replaced AS ({} ({}) OVERRIDING SYSTEM VALUE SELECT {} FROM removed)", insert, all_names, all_values);
  if (!set.empty()) sql_ += fmt::format(", updated AS (UPDATE {} SET {} WHERE {} AND {})", table.own_rows(), set, row, same_identity);
  const std::string find = fmt::format("{} WHERE {}", select(table), row);
  needs_row_ = change.operation == ChangeOperation::kUpdate;
  sql_ += needs_row_ ? ' ' + find
                     : fmt::format(" {} ({}) OVERRIDING SYSTEM VALUE SELECT {} WHERE NOT EXISTS ({})", insert, names, values, find);
}

std::string Statement::select(const TargetTable& table) const {
  return fmt::format("SELECT {} FROM {}", locator_.empty() ? "" : kScanned, table.own_rows());
}

std::string Statement::assignments(const TargetTable& table, const RowChange& change) {
  std::string list;
  for (std::size_t i = 0; i < change.values.size(); ++i) {
    const Column* const column = writable_column(table, change.values[i]);
    if (column == nullptr || column->identity_always) continue;
    append_item(list, fmt::format("{} = {}", column->quoted, parameter(/*from_match=*/false, i, *column)));
  }
  return list;
}

std::string Statement::condition(const TargetTable& table, const RowChange& change) {
  std::string terms;
  std::string texts;
  std::string scan_terms;
  for (std::size_t i = 0; i < change.match.size(); ++i) {
    const Column* const column = table.column(change.match[i].name);
    if (column == nullptr) continue;
    const std::string value = parameter(/*from_match=*/true, i, *column);
    append_item(texts, fmt::format("{}::{}::text", value, column->type));
    // A subquery converts the value once per scan. Otherwise the generic plan's cost grows with the table, and the server plans each row.
    append_item(scan_terms, fmt::format("{}::text IS NOT DISTINCT FROM (SELECT {}::{}::text)", column->quoted, value, column->type),
                " AND ");
    // Whole rows are compared as text: json and point have no equality, and 1.0 must not match 1.00.
    append_item(terms,
                change.match_whole_row ? fmt::format("{}::text IS NOT DISTINCT FROM {}::{}::text", column->quoted, value, column->type)
                                       : fmt::format("{} = {}", column->quoted, value),
                " AND ");
  }
  if (terms.empty()) reject_record("the record has no fields that identify a row");
  if (!change.match_whole_row) return terms;
  // One event changes only one of several identical rows.
  const std::string scan = fmt::format("(SELECT tableoid, ctid FROM {} WHERE {} LIMIT 1)", table.own_rows(), scan_terms);
  if (locator_.empty()) return "(tableoid, ctid) = " + scan;
  // ORDER BY makes the planner use the locator's index, and OFFSET keeps it from joining the whole table.
  locate_ = fmt::format(
      "sluice_located AS (DELETE FROM {0} WHERE ctid = (SELECT ctid FROM {0} sluice_entry WHERE hash = {1} AND EXISTS (SELECT FROM {2} "
      "WHERE tableoid = sluice_entry.relation AND ctid = sluice_entry.place AND {3} OFFSET 0) ORDER BY hash, relation, place LIMIT 1) "
      "RETURNING relation, place)",
      locator_, row_hash(texts), table.own_rows(), terms);
  return fmt::format("(tableoid, ctid) = (TABLE sluice_located UNION ALL {} LIMIT 1)", scan);
}

void Statement::bind(const RowChange& change, bool has_zero_dates, Tuple& row, std::vector<std::string>& scratch) const {
  row.resize(parameters_.size());
  scratch.resize(std::max(scratch.size(), row.size()));
  for (std::size_t i = 0; i < row.size(); ++i) {
    const Parameter& source = parameters_[i];
    const Field& field = (source.from_match ? change.match : change.values)[source.field];
    if (field.value.is_null()) {
      row[i] = {};
      continue;
    }
    std::string_view text = field_as_text(field, source.kind, fields_are_text_, scratch[i]);
    if (source.kind == TypeKind::kTimestamp && has_zero_dates && sql::is_zero_date(field.value.text())) text = "-infinity";
    if (source.is_uuid && fields_are_text_) text = uuid_text(text);
    row[i].kind = Cell::Kind::kText;
    row[i].text = without_nul(text, field.name, source.is_jsonb, replace_nul_, scratch[i], change);
  }
}

}  // namespace sluice::postgres
