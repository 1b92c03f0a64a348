// SPDX-License-Identifier: Apache-2.0
#include "result_types.hpp"

#include <fmt/format.h>

#include <sluice/utf8.hpp>
#include <sluice/values/times.hpp>

#include "connectors/lib/sqlite/types.hpp"

namespace sluice::sqlite {
namespace {

constexpr std::int64_t kExactInDoubleMax = std::int64_t{1} << 53;

struct SeenValues {
  bool integers = false;
  bool long_integers = false;
  bool reals = false;
  bool texts = false;
  bool blobs = false;
  bool fit_declared = true;

  [[nodiscard]] TypeKind common_kind() const {
    if (texts || (blobs && (integers || reals)) || (reals && long_integers)) return TypeKind::kString;
    if (blobs) return TypeKind::kBinary;
    if (reals) return TypeKind::kDouble;
    return integers ? TypeKind::kInt64 : TypeKind::kString;
  }

  [[nodiscard]] bool is_mixed() const { return common_kind() == TypeKind::kString && (integers || reals || blobs); }
};

bool is_text_of(const Type& type, std::string_view text, JsonDocument& document) {
  using enum TypeKind;
  if (type.kind == kDate) return values::parse_date(text).has_value();
  if (type.kind == kTime) return values::parse_time(text, type.scale).has_value();
  if (type.kind == kTimestampTz && values::parse_timestamp(text, type.scale, /*zoned=*/true)) return true;
  if (type.kind == kTimestamp || type.kind == kTimestampTz) return values::parse_timestamp(text, type.scale, /*zoned=*/false).has_value();
  try {
    // In a row, JSON's null would look like SQL's, and a string like the text of a document.
    return type.kind == kJson && !document.parse(text).is_null() && text[text.find_first_not_of(" \t\r\n")] != '"';
  } catch (const RecordError&) {
    return false;
  }
}

void note_value(sqlite3_stmt* row, int at, const TableColumn& column, JsonDocument& document, SeenValues& seen) {
  const int stored = sqlite3_column_type(row, at);
  if (stored == SQLITE_INTEGER) {
    const std::int64_t number = sqlite3_column_int64(row, at);
    seen.integers = true;
    seen.long_integers |= number > kExactInDoubleMax || number < -kExactInDoubleMax;
    seen.fit_declared &= column.type.kind == TypeKind::kBool && (number == 0 || number == 1);
  } else if (stored == SQLITE_TEXT) {
    const std::string text = text_of(row, at);
    if (!is_utf8(text)) {
      throw FatalError(kError, fmt::format("column {} has text that is not UTF-8", quote(column.name)),
                       {.hint = "Use a query that casts the column to BLOB."});
    }
    seen.texts = true;
    seen.fit_declared = seen.fit_declared && is_text_of(column.type, text, document);
  } else if (stored != SQLITE_NULL) {
    (stored == SQLITE_FLOAT ? seen.reals : seen.blobs) = true;
    seen.fit_declared = false;
  }
}

}  // namespace

ResultTypes find_result_types(Database& database, const std::string& query) {
  const Database::Statement statement = database.prepare(query);
  std::vector<TableColumn> columns;
  for (int i = 0; i < sqlite3_column_count(statement.get()); ++i) {
    const std::string name = sqlite3_column_name(statement.get(), i);
    if (std::ranges::count(columns, name, &TableColumn::name) > 0)
      throw FatalError(kError, fmt::format("the query has two columns named {}", quote(name)), {.hint = "Rename one with AS."});
    const char* const declared = sqlite3_column_decltype(statement.get(), i);
    columns.push_back({.name = name, .type = type_of_declared(declared == nullptr ? "" : declared)});
  }
  std::vector<SeenValues> seen(columns.size());
  JsonDocument document;
  database.run(query, {}, [&](sqlite3_stmt* row) {
    for (std::size_t i = 0; i < columns.size(); ++i) note_value(row, static_cast<int>(i), columns[i], document, seen[i]);
  });
  std::vector<std::string> mixed;
  for (std::size_t i = 0; i < columns.size(); ++i) {
    if (seen[i].is_mixed()) mixed.push_back(quote(columns[i].name));
    if (!seen[i].fit_declared || columns[i].type.kind <= TypeKind::kOther) columns[i].type = {.kind = seen[i].common_kind()};
  }
  return {.columns = std::move(columns), .mixed = std::move(mixed)};
}

}  // namespace sluice::sqlite
