// SPDX-License-Identifier: Apache-2.0
#include "value_fit.hpp"

#include <algorithm>
#include <charconv>
#include <optional>

#include <fmt/format.h>

#include <sluice/change/postgres_oids.hpp>
#include <sluice/values/notation.hpp>
#include <sluice/values/numbers.hpp>
#include <sluice/values/scalars.hpp>
#include <sluice/values/widening.hpp>

#include "array_json.hpp"
#include "connectors/lib/mysql/json_numbers.hpp"
#include "connectors/lib/sql/value_check.hpp"
#include "schema_plan.hpp"

namespace sluice::mysql_sink {
namespace {

constexpr std::string_view kDigits = "0123456789";
constexpr std::size_t kDateLength = 10;

template <typename Number>
std::optional<Number> parse(std::string_view text) {
  Number value{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(value) : std::nullopt;
}

// Reads amounts like -$1,234.56. In other formats the decimal mark is not certain.
std::optional<std::string> money_to_decimal(std::string_view text) {
  const std::size_t first = text.find_first_of(kDigits);
  if (first == std::string_view::npos) return std::nullopt;
  std::string amount(text.substr(first, text.find_last_of(kDigits) + 1 - first));
  std::erase(amount, ',');
  if (amount.size() < 4 || amount.find_first_not_of(kDigits) != amount.size() - 3 || amount[amount.size() - 3] != '.') return std::nullopt;
  return text.find_first_of("-(") == std::string_view::npos ? amount : '-' + amount;
}

}  // namespace

ValueFit::ValueFit(const Table& table, const rows::Description& row, std::string_view collation, sql::RowFitter& fitter, bool fits_values,
                   bool allows_rounding)
    : table_(table), collation_(collation), fitter_(fitter), allows_rounding_(allows_rounding) {
  row.check_native_types();
  std::vector<sql::TrackedColumn> columns;
  for (const rows::Column& column : row.columns) {
    if (column.native) columns.push_back(*column.native);
  }
  const std::vector<std::string> types = map_types(columns, {.native_types = fits_values});
  for (std::size_t i = 0; i < columns.size(); ++i) {
    const Table::Definition* const target = table.definition(columns[i].name);
    if (target == nullptr) continue;
    Pair& pair =
        pairs_[columns[i].name] = {.target = target, .source = SourceType::of(columns[i]), .key = columns[i].key, .mapped = types[i]};
    pair.storage = values::with_notation(target->column.storage, pair.source.number);
    // An enum keeps the labels that the source has dropped.
    const auto is_held = [&](const std::string& label) { return std::ranges::count(pair.storage.names, label) > 0; };
    if (pair.mapped.starts_with("enum(") && std::ranges::all_of(columns[i].details.labels, is_held)) pair.mapped = target->type.name;
    // An amount in another locale's format would fail in every row.
    pair.allows_misfits =
        fits_values && !pair.key && target->nullable && target->type.name == pair.mapped && pair.source.oid != oid::kMoney;
    pair.allows_respelling = fits_values && pair.key && pair.storage.notation && target->type.name == pair.mapped;
  }
  if (!columns.empty()) return;
  for (const auto& [name, target] : table.definitions()) {
    if (values::is_number_kind(target.column.kind) || values::is_time_kind(target.column.kind))
      pairs_[target.column.name] = {.target = &target};
  }
}

std::vector<std::string> ValueFit::apply(RowChange& change) {
  converted_.clear();
  fitter_.start_row(table_.name());
  for (Field& field : change.values) apply(field, /*is_key=*/false);
  std::vector<std::string> missing = fitter_.add_originals(change.values);
  for (Field& field : change.match) apply(field, !change.match_whole_row);
  return missing.empty() && change.match_whole_row ? fitter_.add_originals(change.match) : missing;
}

void ValueFit::apply(Field& field, bool is_key) {
  if (field.value.kind() != JsonKind::kString && field.value.kind() != JsonKind::kNumber) return;
  auto pair = pairs_.find(field.name);
  if (pair == pairs_.end()) pair = pairs_.find(field.column->name);
  if (pair == pairs_.end() || convert(pair->second, field)) return;
  if (pair->second.allows_respelling && fitter_.fit(field, pair->second.storage, /*has_database_text=*/true) <= values::Fit::kRespelled)
    return;
  if (is_key || !pair->second.allows_misfits ||
      (fitter_.fit(field, pair->second.storage, /*has_database_text=*/true) == values::Fit::kExact && !pair->second.storage.notation))
    reject(pair->second);
}

values::Fit ValueFit::check(const Pair& pair, std::string_view text) const {
  const values::Fit fit = sql::check_fit(text, pair.target->column, /*has_database_text=*/pair.source.type.kind != TypeKind::kString);
  return fit == values::Fit::kRounded && allows_rounding_ && !pair.key && !pair.allows_misfits ? values::Fit::kExact : fit;
}

bool ValueFit::convert_array(const Pair& pair, Field& field) {
  std::string_view text = field.value.text();
  const bool drops_bounds = pair.allows_misfits && text.starts_with('[');
  if (drops_bounds) text.remove_prefix(text.find('=') + 1);
  auto json = array_to_json(text, pair.source.type.children.at(0).kind, oid::element_of(pair.source.oid) == oid::kBox ? ';' : ',');
  if (!json) return false;
  auto rounded = pair.allows_misfits && pair.target->type.base == "json" ? mysql::round_json_numbers(*json) : std::nullopt;
  if (drops_bounds || rounded) fitter_.note_misfit(field, values::Fit::kRounded);
  replace(field, std::move(rounded ? *rounded : *json));
  return true;
}

bool ValueFit::convert(const Pair& pair, Field& field) {
  const ColumnType& type = pair.target->type;
  const TypeKind kind = pair.target->column.kind;
  const TypeKind source = pair.source.type.kind;
  const std::string_view text = field.value.text();
  if (type.name == "json" && source == TypeKind::kList) return convert_array(pair, field);
  if (type.name == "json" && pair.allows_misfits) return type.holds_json(text);
  if (kind == TypeKind::kString && text.ends_with(' ')) {
    // CHAR drops the spaces, which have no meaning only in PostgreSQL's own CHAR.
    if (pair.source.oid == oid::kBpchar) return check(pair, text.substr(0, text.find_last_not_of(' ') + 1)) == values::Fit::kExact;
    if (type.base == "char") return false;
  }
  if (kind == TypeKind::kString || kind == TypeKind::kBinary) return check(pair, text) == values::Fit::kExact;
  if (pair.storage.notation && (pair.allows_misfits || pair.allows_respelling)) return false;  // the fitter reads it
  if (type.name == pair.source.mariadb_type || (type.base == "set" && pair.mapped.starts_with("set("))) return true;
  if (values::is_number_kind(kind)) return convert_number(pair, field);
  if (values::is_time_kind(kind)) return convert_time(pair, field);
  if (source == TypeKind::kBool) replace(field, text == "t" ? "1" : "0");
  if (type.base == "year" && text == "0") replace(field, "0000");  // '0' means 2000
  // The server also accepts another case, and the number of a label.
  if (type.base == "enum") return std::ranges::count(pair.storage.names, text) > 0;
  return !pair.key || source != TypeKind::kString || pair.source.oid == oid::kBpchar;
}

bool ValueFit::convert_number(const Pair& pair, Field& field) {
  const ColumnType& type = pair.target->type;
  const TypeKind source = pair.source.type.kind;
  if (source == TypeKind::kBool) {
    replace(field, field.value.text() == "t" ? "1" : "0");
  } else if (pair.source.oid == oid::kMoney) {
    replace(field, money_to_decimal(field.value.text()).value_or(""));
  } else if (values::Value value; pair.storage.notation && type.base == "decimal") {
    if (values::decode_scalar(field.value.text(), pair.storage, value) != values::Fit::kExact) return false;
    replace(field, value.text);
  }
  const std::string_view text = field.value.exists() ? field.value.text() : field.bytes;
  if (pair.key && source == TypeKind::kString) {
    // "7" and "07" are different keys.
    if (const auto integer = parse<std::int64_t>(text); !integer || std::to_string(*integer) != text) return false;
  }
  if (!values::split_number(text, values::NumberSyntax::kSql)) return false;
  const bool is_same_double = source == TypeKind::kDouble && type.name == "double";
  if (!is_same_double && check(pair, text) != values::Fit::kExact) return false;
  if (type.base != "float") return true;
  const auto value = parse<float>(text);
  if (!value) return false;
  // The server reads a double, and the shortest text of the largest float is above its range.
  replace(field, fmt::format("{:.17e}", static_cast<double>(*value)));
  return true;
}

bool ValueFit::convert_time(const Pair& pair, Field& field) {
  const ColumnType& type = pair.target->type;
  const TypeKind source = pair.source.type.kind;
  const std::string_view text = field.value.text();
  // MySQL also stores zero dates, and times beyond a day.
  if (check(pair, text) == values::Fit::kRounded || (pair.key && source == TypeKind::kString && pair.source.oid != oid::kBpchar))
    return false;
  if (!values::is_time_kind(source) || source == TypeKind::kTime) return true;
  if (type.base == "time" || text.size() < kDateLength || text[4] != '-' || text.ends_with("BC")) return false;
  if (type.base != "date" || source == TypeKind::kDate) return true;
  replace(field, std::string(text.substr(0, kDateLength)));
  return true;
}

void ValueFit::replace(Field& field, std::string text) {
  field.value = {};
  field.bytes = converted_.emplace_back(std::move(text));
}

void ValueFit::reject(const Pair& pair) const {
  const Table::Definition& target = *pair.target;
  const bool is_mapped = target.type.name == pair.mapped;
  std::string hint = "The key is longer than InnoDB allows. Shorten it, or give the source table another replica identity.";
  if (pair.mapped.empty()) {
    hint = "Give the column the source's type.";
  } else if (!is_mapped || !pair.key || !pair.mapped.starts_with("var")) {
    const std::string_view widest = pair.key ? "varchar(255)" : kLongText;
    const auto type = ColumnType::parse(is_mapped ? widest : std::string_view(pair.mapped));
    hint = fmt::format("Run ALTER TABLE {} MODIFY {} {} on the target.", table_.quoted(), target.column.quoted,
                       redefine_type(table_, target, {.name = target.column.quoted, .type = type}, pair.key, collation_));
  }
  throw RecordError("mysql.record",
                    fmt::format("column {} of table {} is {}, which cannot store a value of the source exactly", target.column.quoted,
                                table_.quoted(), target.type.name),
                    {.hint = std::move(hint)});
}

}  // namespace sluice::mysql_sink
