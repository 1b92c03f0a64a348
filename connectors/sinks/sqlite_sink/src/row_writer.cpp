// SPDX-License-Identifier: Apache-2.0
#include "row_writer.hpp"

#include <fmt/format.h>

#include <sluice/blocks/expander.hpp>
#include <sluice/utf8.hpp>
#include <sluice/values/notation.hpp>
#include <sluice/values/scalars.hpp>
#include <sluice/values/widening.hpp>

#include "cells.hpp"
#include "connectors/lib/sql/keyless_tables.hpp"
#include "connectors/lib/sql/load_settings.hpp"
#include "connectors/lib/sql/text.hpp"
#include "connectors/lib/sqlite/types.hpp"
#include "connectors/lib/upserts/hidden_key.hpp"

namespace sluice::sqlite {
namespace {

using values::Fit;

constexpr std::size_t kShownValueBytesMax = 60;

[[noreturn]] void reject_row(std::string text, std::string hint = {}) {
  throw RecordError("sqlite.rejected", std::move(text), {.hint = std::move(hint)});
}

bool has_leading_zero(std::string_view text) {
  while (!text.empty() && (text[0] == ' ' || text[0] == '\t' || text[0] == '+' || text[0] == '-')) text.remove_prefix(1);
  return text.size() > 1 && text[0] == '0' && text[1] >= '0' && text[1] <= '9';
}

Fit decode_text(std::string_view text, const values::Storage& storage, values::Value& out) {
  const Fit fit = values::decode_scalar(text, storage, out);
  return storage.adjust == nullptr || out.is_null() ? fit : std::max(fit, storage.adjust(out));
}

// The database servers also accept these spellings of numbers and booleans.
std::string usual_spelling(std::string_view given, TypeKind kind) {
  std::string text = sql::lower_case(bare_text(given));
  if (kind == TypeKind::kBool && (text == "yes" || text == "y" || text == "on")) return "true";
  if (kind == TypeKind::kBool && (text == "no" || text == "n" || text == "off")) return "false";
  if (kind != TypeKind::kBool && (text == "true" || text == "false")) return text == "true" ? "1" : "0";
  if (text.starts_with('.') || text.starts_with("-.")) text.insert(text.find('.'), "0");
  return text;
}

// A column without a type stores each value as it comes. REAL divides as decimals do, which NUMERIC does not.
sql::PlanRules plan_rules(const WriteRules& rules) {
  sql::PlanRules plan = rules.settings.plan_rules({.may_retype = false, .ignores_case = true, .key = rules.key, .guesses = false});
  plan.inference.fraction = TypeKind::kDouble;
  return plan;
}

}  // namespace

RowWriter::RowWriter(Database& database, const Context& context, values::MisfitReport& misfits, WriteRules rules)
    : database_(database),
      context_(context),
      misfits_(misfits),
      rules_(std::move(rules)),
      planner_(plan_rules(rules_)),
      table_(read_definition(database, rules_.table)) {
  if (rules_.upserts && rules_.key.empty()) rules_.key = table_.key;
}

void RowWriter::describe(const Record& record) {
  const rows::Description* const found = &describer_.describe(record);
  if (whole_row_.read(record) || found != description_) slots_.clear();
  description_ = found;
  if (!rules_.upserts || !rules_.key.empty()) return;
  check_described_key();
  rules_.key = description_->key;
}

// No later version of a stored row could find that row by a new column.
void RowWriter::check_described_key() {
  const auto is_missing = [&](const std::string& name) { return table_.find(name) == nullptr; };
  if (rules_.adds_key_columns || !table_.exists() || std::ranges::none_of(description_->key, is_missing)) return;
  if (select_integer(database_, fmt::format("SELECT EXISTS (SELECT 1 FROM {})", quote(table_.name))) != 0)
    sql::KeylessTables(context_, kError, rules_.settings.requires_keys()).refuse_keyed_rows(rules_.shown);
}

Type RowWriter::described_type(std::string_view field) const {
  const rows::Column* const column = description_->find_declared(field);
  return column == nullptr ? Type() : column->type;
}

// SQLite has no type for times, so each application chooses a spelling or a number.
Value RowWriter::sample_of(const std::string& column) {
  Value sample;
  const std::string rows = fmt::format("SELECT {} AS v FROM {} LIMIT 1000", quote(column), quote(rules_.shown));
  database_.run("SELECT v FROM (" + rows + ") WHERE v <> '' LIMIT 1", {}, [&](sqlite3_stmt* row) {
    sample = sqlite3_column_type(row, 0) == SQLITE_TEXT ? Value(text_of(row, 0)) : Value(sqlite3_column_double(row, 0));
  });
  return sample;
}

void RowWriter::write(const Record& record) {
  describe(record);
  if (rules_.upserts) upserts::reject_hidden_key(record, rules_.key);
  if (record.is_tombstone()) return erase(record);
  write_object(document_.parse(record.payload_or_empty()), rules_.is_load ? header_or_empty(record, sql::kJsonNullsHeader) : "");
}

void RowWriter::erase(const Record& tombstone) {
  if (!table_.exists() && rules_.upserts) return;
  if (!rules_.upserts || rules_.key.empty()) reject_row("a tombstone needs the mode `upsert` and a key");
  whole_row_.check_tombstone(tombstone, rules_.key, "sqlite.rejected");
  const std::string_view key = tombstone.key_or_empty();
  const bool is_object = key.starts_with('{');
  if (!is_object && (!tombstone.has_key() || rules_.key.size() > 1)) reject_row("the tombstone lacks the table's key");
  std::string quoted;
  append_json_string(key, quoted);
  const JsonValue parsed = document_.parse(is_object ? key : quoted);
  change_.values.clear();
  for (const std::string& name : rules_.key) change_.values.push_back({.name = name});
  do {
    prepare();
  } while (!std::ranges::all_of(rules_.key, [&](const std::string& name) {
    return convert(static_cast<std::size_t>(&name - rules_.key.data()), is_object ? parsed[name] : parsed);
  }));
  std::string condition;
  for (const std::string& name : rules_.key) add(condition, quote(name) + " = ?", " AND ");
  values_.resize(rules_.key.size());
  // A bare key does not say whether it is a number, and a column without a type does not either.
  if (const auto number = values::parse_integer(key);
      number && std::to_string(*number) == key && slots_[0].storage.kind == TypeKind::kUnknown) {
    add(condition, quote(rules_.key[0]) + " = ?", " OR ");
    values_.emplace_back(*number);
  }
  slots_.clear();
  execute(database_.prepare(fmt::format("DELETE FROM {} WHERE {}", quote(table_.name), condition)));
}

void RowWriter::write(const Record& first, const BlockRows& rows) {
  describe(first);
  change_.values.clear();
  for (const std::string& name : rows.block.shape().columns) change_.values.push_back({.name = name});
  if (planner_.rules().guesses) {
    const JsonValue row = document_.parse(first.payload_or_empty());
    for (sql::Field& field : change_.values) field.value = row[field.name];
  }
  prepare();
  std::vector<blocks::Cursor> cursors = rows.cursors();
  std::optional<blocks::Expander> expander;
  std::uint32_t expanded = 0;
  for (std::uint32_t row = 0; row < rows.count; ++row) {
    bool is_exact = true;
    for (std::size_t i = 0; i < cursors.size(); ++i) is_exact = convert_exactly(i, cursors[i].next()) && is_exact;
    if (is_exact) {
      store();
      continue;
    }
    if (!expander) expander.emplace(rows.block, rows.first);
    for (; expanded <= row; ++expanded) expander->next();
    write_object(document_.parse(expander->payload()));
    if (!std::ranges::equal(rows.block.shape().columns, slots_, {}, {}, &Slot::field)) reject_row("a cell is not one JSON value");
  }
}

void RowWriter::read_fields(JsonValue row) {
  if (row.kind() != JsonKind::kObject) reject_row("the payload is not a JSON object");
  change_.values.clear();
  for (const JsonValue field : row) change_.values.push_back({.name = field.key(), .value = field});
  if (!slots_.empty() && std::ranges::equal(change_.values, slots_, {}, &sql::Field::name, &Slot::field)) return;
  planner_.drop_untyped_nulls(change_, *description_, this);
  if (slots_.empty() || !std::ranges::equal(change_.values, slots_, {}, &sql::Field::name, &Slot::field)) prepare();
}

void RowWriter::write_object(JsonValue row, std::string_view json_nulls) {
  read_fields(row);
  const std::vector<sql::Field>& fields = change_.values;
  row_misfits_.clear();
  for (std::size_t i = 0; i < fields.size();) {
    if (convert(i, fields[i].value)) {
      ++i;
      continue;
    }
    prepare();
    row_misfits_.clear();
    i = 0;
  }
  if (!json_nulls.empty()) {
    JsonDocument names;
    for (const JsonValue name : names.parse(json_nulls)) {
      if (const auto slot = std::ranges::find(slots_, name.text(), &Slot::field); slot != slots_.end())
        values_[slot - slots_.begin()] = std::string("null");
    }
  }
  for (const auto& [at, fit] : row_misfits_) {
    misfits_.add(rules_.shown, slots_[at].field, fit);
    // The source's own original is closer to the truth.
    if (Value& original = values_[*slots_[at].original]; std::holds_alternative<std::nullptr_t>(original))
      values::append_original(fields[at].value, original.emplace<std::string>());
  }
  store();
}

// The planner needs only to know that the column exists.
const sql::Column* RowWriter::column(std::string_view name) const {
  static const sql::Column kPresent;
  return table_.find(name) != nullptr ? &kPresent : nullptr;
}

void RowWriter::define() {
  const bool exists = table_.exists();
  if (!exists && !planner_.rules().may_add)
    throw ConnectorError(kError, "table " + rules_.shown + " does not exist", {.hint = "Create it, or set `create_tables = true`."});
  for (const sql::PlannedColumn& planned : planner_.plan(change_, *description_, exists ? this : nullptr).columns) {
    if (sql::has_character(planned.wanted.name, '\0')) reject_row("a column's name cannot have a NUL character");
    const Column added{.name = planned.wanted.name, .declared = declared_type(planned.wanted.type)};
    exists ? add_column(database_, table_, added) : table_.columns.push_back(added);
  }
  for (const sql::Field& field : change_.values) {
    if (table_.find(field.name) != nullptr) continue;
    reject_row(fmt::format("table {} has no column {}", rules_.shown, quote(field.name)),
               planner_.rules().may_add ? "Add the column." : "Add the column, or set `create_tables = true`.");
  }
  if (exists) return;
  if (change_.values.empty()) reject_row("the first row of a table has no fields");
  table_.key = rules_.key;
  table_.is_ours = true;
  create_table(database_, table_);
}

void RowWriter::add_absent_columns(std::vector<std::string>& columns) const {
  for (const Column& column : table_.columns) {
    const bool has_default = !column.default_sql.empty() && !sql::same_ignoring_case(column.default_sql, "null");
    if (has_default || column.not_null || column.generated || has_name(table_.key, column.name)) continue;
    if (!whole_row_.covers(column.name) || has_name(columns, column.name)) continue;
    columns.push_back(column.name);
    const std::string original = values::original_column(column.name);
    if (table_.find(original) != nullptr && !has_name(columns, original)) columns.push_back(original);
  }
}

void RowWriter::prepare() {
  slots_.clear();
  if (rules_.upserts && rules_.key.empty()) {
    const rows::Description* const declared = description_->columns.empty() ? nullptr : description_;
    sql::KeylessTables(context_, kError, rules_.settings.requires_keys()).admit(declared, rules_.shown);
  }
  std::vector<std::string> fields;
  for (const sql::Field& field : change_.values) {
    if (has_name(fields, field.name)) reject_row("the row has two fields for column " + quote(field.name));
    fields.emplace_back(field.name);
  }
  for (const std::string& name : rules_.key) {
    if (!has_name(fields, name)) reject_row("the row has no value for the key column " + quote(name));
  }
  define();
  std::vector<std::string> columns = fields;
  for (const std::string& field : fields) {
    const Type source = described_type(field);
    const bool is_new = has_name(rules_.new_columns, field);
    const bool is_ours = is_new || (table_.is_ours && !rules_.has_users_types && planner_.rules().may_add);
    slots_.push_back(
        {.field = field,
         .storage = values::with_notation(column_storage(table_.find(field)->declared, source, description_->is_from_database), source),
         .is_key = has_name(rules_.key, field),
         .is_ours = is_ours,
         .is_earlier = is_ours && !is_new});
    if (const TypeKind kind = slots_.back().storage.kind; !is_ours && (kind == TypeKind::kTimestamp || kind == TypeKind::kTimestampTz))
      slots_.back().time_sample = sample_of(field);
    const std::string original = values::original_column(field);
    if (table_.find(original) == nullptr) continue;
    slots_.back().original = std::ranges::find(columns, original) - columns.begin();
    if (slots_.back().original == columns.size()) columns.push_back(original);
  }
  if (rules_.upserts && !rules_.is_load) add_absent_columns(columns);
  values_.assign(columns.size(), nullptr);
  std::string marks;
  std::string matches;
  for (std::size_t i = 0; i < columns.size(); ++i) {
    add(marks, fmt::format("?{}", i + 1));
    if (has_name(rules_.key, columns[i])) add(matches, fmt::format("{} = ?{}", quote(columns[i]), i + 1), " AND ");
  }
  const bool is_new_table = !table_.key.empty() && has_name(rules_.new_columns, table_.key.front());
  const bool replaces = rules_.upserts && (rules_.table != rules_.shown || is_new_table);
  const char* const policy = replaces ? "OR REPLACE" : table_.resolves_conflicts ? "OR ABORT" : "";
  const std::string row = columns.empty() ? "DEFAULT VALUES" : fmt::format("({}) VALUES ({})", name_list(columns), marks);
  insert_ = database_.prepare(fmt::format("INSERT {} INTO {} {}", policy, quote(table_.name), row));
  if (!rules_.upserts || rules_.key.empty() || replaces) return;
  update_ = database_.prepare(
      fmt::format("UPDATE {} {} SET ({}) = ({}) WHERE {}", policy, quote(table_.name), name_list(columns), marks, matches));
}

bool RowWriter::convert_exactly(std::size_t at, const blocks::Cell& cell) {
  const Slot& slot = slots_[at];
  const TypeKind kind = slot.storage.kind;
  if (cell.kind == blocks::CellKind::kNull) {
    values_[at] = nullptr;
    return !slot.is_key;
  }
  if (kind == TypeKind::kString) {
    auto* const text = std::get_if<std::string>(&values_[at]);
    (text != nullptr ? *text : values_[at].emplace<std::string>()) = cell.text;
    return cell.kind == blocks::CellKind::kQuoted && is_utf8(cell.text);
  }
  if (kind <= TypeKind::kOther || slot.time_sample || (kind == TypeKind::kBinary && cell.kind == blocks::CellKind::kBare)) return false;
  if ((values::is_number_kind(kind) && has_leading_zero(cell.text)) || decode_text(cell.text, slot.storage, decoded_) != Fit::kExact)
    return false;
  values_[at] = stored_value(decoded_);
  return true;
}

Fit RowWriter::decode(const Slot& slot, JsonValue field) {
  const TypeKind kind = slot.storage.kind;
  Fit fit = decoder_.decode(field, slot.storage, description_->is_from_database, decoded_);
  if (slot.storage.notation || (kind != TypeKind::kBool && !values::is_number_kind(kind))) return fit;
  if (fit == Fit::kReplaced && field.text() != ".") fit = decode_text(usual_spelling(field.text(), kind), slot.storage, decoded_);
  // Sluice would have chosen text for 007.
  return slot.is_earlier && has_leading_zero(field.text()) ? std::max(fit, Fit::kRounded) : fit;
}

bool RowWriter::widen(const Slot& slot, JsonValue field) {
  const TypeKind kind = slot.storage.kind;
  if (kind != TypeKind::kInt64 && (kind != TypeKind::kDate || slot.is_key)) return false;
  const sql::Column present{.name = slot.field, .quoted = {}, .chosen = Type{.kind = kind}, .storage = slot.storage};
  const std::optional<Type> wider = planner_.type_for_misfit(present, field);
  if (!wider) return false;
  table_.find(slot.field)->declared = declared_type(*wider);
  rebuild_table(database_, table_);
  // Times compare as text.
  if (kind == TypeKind::kDate)
    database_.run(fmt::format("UPDATE {0} SET {1} = {1} || ' 00:00:00' WHERE length({1}) = 10", quote(table_.name), quote(slot.field)));
  return true;
}

bool RowWriter::convert(std::size_t at, JsonValue field) {
  const Slot& slot = slots_[at];
  if (slot.is_key && (field.is_null() || !field.exists())) reject_row("the row has no value for the key column " + quote(slot.field));
  if (slot.storage.kind == TypeKind::kUnknown) {
    values_[at] = untyped_value(field);
    return true;
  }
  Fit fit = decode(slot, field);
  const auto* const spelling = slot.time_sample ? std::get_if<std::string>(&*slot.time_sample) : nullptr;
  if (slot.time_sample && spelling == nullptr && !field.is_null()) {
    const bool has_numbers = std::holds_alternative<double>(*slot.time_sample);
    if (has_numbers || decoded_.is_null()) fit = decode_text(field.text(), column_storage("NUMERIC", {}, false), decoded_);
    if (has_numbers && fit != Fit::kExact)
      reject_row(
          fmt::format("column {} of table {} stores times as numbers, but the row has another value", quote(slot.field), rules_.shown));
  }
  values_[at] = stored_value(decoded_);
  if (spelling != nullptr && !decoded_.is_null()) spell_like(*spelling, std::get<std::string>(values_[at]));
  if (fit == Fit::kExact) return true;
  if (table_.find(slot.field)->declared.empty() && !slot.is_ours) {
    values_[at] = untyped_value(field);
    return true;
  }
  const bool is_integer = slot.storage.kind == TypeKind::kInt64;
  const bool is_padded = slot.is_earlier && has_leading_zero(field.text());
  if (slot.is_earlier && !is_padded && widen(slot, field)) return false;
  const bool is_nan = field.text() == "NaN" && values::is_number_kind(slot.storage.kind);
  const bool loses_clock = slot.storage.kind == TypeKind::kDate && fit == Fit::kRounded;
  const bool has_other_type = (is_integer && !is_padded) || loses_clock || (decoded_.is_null() && !is_nan);
  const bool changes_key = fit > Fit::kRespelled && (slot.is_key || has_name(table_.key, slot.field));
  if (changes_key || (!slot.is_ours && !slot.original) || (rules_.is_load && has_other_type)) reject(slot, field);
  if (!slot.original) {
    add_column(database_, table_, {.name = values::original_column(slot.field), .declared = "TEXT"});
    return false;
  }
  row_misfits_.emplace_back(at, fit);
  return true;
}

void RowWriter::reject(const Slot& slot, JsonValue field) const {
  std::string shown;
  field.append_json(shown);
  if (shown.size() > kShownValueBytesMax) {
    shown.resize(kShownValueBytesMax);
    while (!is_utf8(shown)) shown.pop_back();
    shown += "...";
  }
  reject_row(fmt::format("column {} of table {} has the type {}, which cannot hold {}", quote(slot.field), rules_.shown,
                         table_.find(slot.field)->declared, shown),
             has_name(rules_.new_columns, slot.field) ? "Correct the value, or choose text for the column with --type." : "");
}

void RowWriter::store() {
  if (update_) execute(update_);
  if (!update_ || sqlite3_changes(database_.handle()) == 0) execute(insert_);
  for (std::size_t i = slots_.size(); i < values_.size(); ++i) values_[i] = nullptr;
}

void RowWriter::execute(const Database::Statement& statement) {
  for (int i = 0; const Value& value : values_) database_.check(Database::bind(statement.get(), ++i, value));
  sqlite3_step(statement.get());
  const int result = sqlite3_reset(statement.get());
  if (result != SQLITE_CONSTRAINT && result != SQLITE_MISMATCH && result != SQLITE_TOOBIG) return database_.check(result);
  std::string text = sqlite3_errmsg(database_.handle());
  for (std::size_t at = text.find(rules_.table); at != std::string::npos; at = text.find(rules_.table, at + rules_.shown.size()))
    text.replace(at, rules_.table.size(), rules_.shown);
  reject_row(std::move(text));
}

}  // namespace sluice::sqlite
