// SPDX-License-Identifier: Apache-2.0
#include "change_writer.hpp"

#include <mysqld_error.h>

#include <algorithm>

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>
#include "connectors/lib/mysql/read_ahead.hpp"
#include "connectors/lib/sql/creation_hints.hpp"
#include "connectors/lib/sql/mirror/mirror_target.hpp"
#include "connectors/lib/sql/reserved_names.hpp"
#include "table_state.hpp"

namespace sluice::mysql_sink {
namespace {

constexpr std::size_t kNameCharactersMax = 64;
constexpr std::size_t kChecksumCharacters = 9;

std::string shorten(std::string name) {
  std::size_t characters = 0;
  std::size_t kept = 0;
  for (std::size_t i = 0; i < name.size(); ++i) {
    if ((static_cast<unsigned char>(name[i]) & 0xC0U) != 0x80U && characters++ == kNameCharactersMax - kChecksumCharacters) kept = i;
  }
  if (characters <= kNameCharactersMax) return name;
  return fmt::format("{}_{:08x}", name.substr(0, kept), static_cast<std::uint32_t>(cdc::Fingerprint().add(name).value()));
}

std::string missing_column_text(const Table& table, std::string_view name) {
  return fmt::format("table {} has no column {}", table.quoted(), quote_name(name));
}

}  // namespace

void explain_missing_table(const mysql::ServerError& error, const Settings& settings) {
  // A planned load has created its table in an earlier step.
  if (error.number() != ER_NO_SUCH_TABLE || settings.may_create_table() || settings.load.has_plan()) return;
  throw mysql::ServerError(error.outcome().text, error.number(), std::string(error.sqlstate()), sql::missing_table_hint(settings));
}

const Column& essential_column(const Table& table, std::string_view name, const Settings& settings) {
  if (const Column* const column = table.find(name)) return *column;
  throw ConnectorError("mysql.setup", missing_column_text(table, name),
                       {.hint = sql::missing_column_hint(settings, /*is_essential=*/true)});
}

ChangeWriter::ChangeWriter(Connection& sql, const Settings& settings, const Context& context)
    : sql_(sql), settings_(settings), context_(context) {
  if (settings.mode != Mode::kCdc && !settings.create_tables) return;
  exact_collation_ = sql.exact_collation();
  folds_names_ = sql.folds_names();
}

const Table& ChangeWriter::table(std::string_view name, Connection& catalog) {
  auto found = tables_.find(name);
  if (found == tables_.end()) {
    check_name(name);
    try {
      found = tables_.try_emplace(std::string(name), catalog, name).first;
    } catch (const mysql::ServerError& error) {
      explain_missing_table(error, settings_);
      throw;
    }
  }
  used_.insert(&found->second);
  return found->second;
}

void ChangeWriter::read_tables(const std::vector<std::string>& names, Connection& catalog) {
  std::vector<mysql::Statements> groups;
  groups.reserve(names.size());
  for (const std::string& name : names) groups.push_back(Table::queries(catalog, name));
  const mysql::ReadAhead ahead(catalog, groups);
  for (const std::string& name : names) {
    try {
      static_cast<void>(table(name, catalog));
    } catch (const OutcomeError&) {
      continue;
    }
  }
}

std::string ChangeWriter::target_name(std::string_view schema, std::string_view table) {
  const bool qualified = settings_.table.empty() && !schema.empty() && schema != "public";
  std::string name = qualified ? fmt::format("{}_{}", schema, table) : std::string(table);
  if (!folds_names_) return shorten(std::move(name));
  if (std::ranges::all_of(name, [](unsigned char c) { return c < 0x80U; })) return shorten(lower_case(name));
  std::string& folded = folded_names_[name];
  if (folded.empty()) folded = shorten(sql_.query(fmt::format("SELECT LOWER({})", sql_.literal(name))).at(0).at(0));
  return folded;
}

void ChangeWriter::check_name(std::string_view name) const {
  const bool reserved = name == settings_.offsets_table || name == sql::kTablesTable || name == sql::kHeldTable;
  if (name.empty() || reserved || name.find('\0') != std::string_view::npos) {
    reject_record(fmt::format("{} cannot be a target table", quote_name(name)));
  }
}

bool ChangeWriter::exists(std::string_view name) {
  return knows(name) || TableState::read(sql_, name);
}

bool ChangeWriter::is_reserved(std::string_view table_name, std::string_view field) {
  if (!sql::is_innodb_column(field)) return false;
  if (!exists(table_name)) return true;
  return !table(table_name).definitions().contains(lower_case(field));
}

void ChangeWriter::prepare(const Table& table, RowChange& change, const rows::Description& row) {
  bytes_.convert(change, row, [&](std::string_view name) { return table.has_text_column(name); });
  if (change.match_whole_row) {
    find_columns(table, change.match);
  } else {
    for (Field& field : change.match) field.column = &essential_column(table, field.name, settings_);
  }
  find_columns(table, change.values);
  if (settings_.mode != Mode::kCdc || (!row.has_native_types() && !row.is_approximate)) return;
  auto& fits = fits_[&table];
  auto fit = fits.find(row.native_id);
  if (fit == fits.end()) {
    // A MySQL source usually has the same collation, and a collision holds the table.
    if (!row.has_mysql_collations) warn_about_collation(table);
    const bool fits_values = settings_.fits_values() && (row.native_types == rows::NativeTypes::kFields || DdlNote::is_on(table));
    fit = fits.try_emplace(row.native_id, table, row, exact_collation_, fitter_, fits_values, settings_.allow_rounding).first;
  }
  add_originals(table, fit->second.apply(change));
}

// The earlier records of the transaction still fit the table when they are repeated.
void ChangeWriter::add_originals(const Table& table, const std::vector<std::string>& names) {
  if (names.empty()) return;
  std::string columns;
  for (const std::string& added : names)
    sql::append_item(columns, quote_name(added) + ' ' + define_type(kLongText, /*key=*/false, exact_collation_));
  const std::string statement = fmt::format("ALTER TABLE {} ADD COLUMN ({})", table.quoted(), columns);
  const std::string name = table.name();  // NOLINT(performance-unnecessary-copy-initialization): forget destroys the table
  discard();
  forget();
  sql_.query("ROLLBACK");
  try {
    sql_.query(statement);
  } catch (const mysql::ServerError& error) {
    // Another worker may have added it.
    const auto exists = [&](const std::string& added) { return Table(sql_, name).find(added) != nullptr; };
    if (error.number() != ER_DUP_FIELDNAME || std::ranges::none_of(names, exists)) throw;
  }
  throw sql::RepeatTransaction("mysql.setup", fmt::format("table {} was altered, so the batch is written again", quote_name(name)));
}

void ChangeWriter::write(const Table& table, RowChange& change, const rows::Description& row) {
  if (settings_.mode != Mode::kCdc) {
    add_originals(table, fitter_.fit_row(change, row));
    if (const Field* const rounded = fitter_.find_rounded(change.values, row)) {
      const std::string& type = table.definition(rounded->column->name)->type.name;
      throw RecordError("mysql.record", fmt::format("the value for column {} would be rounded to fit {}", rounded->column->quoted, type),
                        {.hint = "Widen the column, or set `allow_rounding = true`."});
    }
  }
  for (const Field& field : change.values) {
    if (field.column->kind == TypeKind::kBinary && !row.has_database_text) base64_.check(table.quoted(), field);
  }
  // Records whose fields differ only in order can then share a statement.
  std::ranges::sort(change.values, {}, &Field::column);
  rows_.write(table, change, row.has_database_text, settings_.mode == Mode::kCdc && row.has_native_types() ? exact_collation_ : "");
}

void ChangeWriter::forget() {
  fits_.clear();
  used_.clear();
  tables_.clear();
}

void ChangeWriter::forget(const std::string& name, std::string_view checksum) {
  const auto found = tables_.find(name);
  if (found == tables_.end() || definition_checksum(found->second.create_statement()) == checksum) return;
  flush();
  fits_.erase(&found->second);
  used_.erase(&found->second);
  tables_.erase(found);
}

void ChangeWriter::forget_outdated() {
  std::vector<std::string> used;
  std::vector<std::string> unused;
  mysql::Statements queries;
  for (const auto& [name, table] : tables_) {
    (used_.contains(&table) ? used : unused).push_back(name);
    if (used_.contains(&table)) queries.push_back("SHOW CREATE TABLE " + table.quoted());
  }
  const std::vector<Connection::Result> results = sql_.query_until_error(queries);
  if (!results.empty() && results.back().error) return forget();
  for (const std::string& name : unused) forget(name);
  for (std::size_t i = 0; i < used.size(); ++i) forget(used[i], definition_checksum(results[i].rows.at(0).at(1)));
  used_.clear();
}

void ChangeWriter::warn_about_collation(const Table& table) const {
  if (!table.has_case_insensitive_key()) return context_.clear_condition("mysql.collation", table.quoted());
  context_.set_condition({.code = "mysql.collation",
                          .subject = table.quoted(),
                          .text = fmt::format("a key of table {} ignores case, so different source rows can collide", table.quoted()),
                          .hint = "Use the collation utf8mb4_nopad_bin (MariaDB) or utf8mb4_0900_bin (MySQL)."});
}

void ChangeWriter::find_columns(const Table& table, std::vector<Field>& fields) const {
  for (Field& field : fields) {
    field.column = field.is_payload ? &essential_column(table, field.name, settings_) : table.find(field.name);
    if (field.column != nullptr || settings_.ignore_unknown_fields) continue;
    const std::string text = missing_column_text(table, field.name);
    const ErrorDetail detail{.hint = sql::missing_column_hint(settings_, /*is_essential=*/false)};
    // A column that was added at the source is in every later event, so a mirror waits.
    if (settings_.mode != Mode::kCdc) throw RecordError("mysql.record", text, detail);
    throw ConnectorError("mysql.setup", text, detail);
  }
  std::erase_if(fields, [](const Field& field) { return field.column == nullptr || (field.column->generated && !field.is_payload); });
}

}  // namespace sluice::mysql_sink
