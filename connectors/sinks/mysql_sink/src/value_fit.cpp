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

template <typename Float>
bool survives_as(std::string_view text, const values::Number& number) {
  const auto value = parse<Float>(text);
  const std::string shortest = value ? fmt::format("{}", *value) : "";
  const auto stored = values::split_number(shortest);
  return stored && stored->has_same_magnitude(number);
}

bool fits_integer(const ColumnType& type, values::Number number) {
  constexpr int kUint64Digits = 20;
  if (number.scale() > 0 || number.whole_digits() > kUint64Digits) return false;
  if (number.count == 0) return true;
  const bool negative = std::exchange(number.negative, false);
  std::string digits;
  values::append_rounded(number, 0, digits);
  const auto magnitude = parse<std::uint64_t>(digits);
  const unsigned bits = type.integer_bits() - (type.is_unsigned ? 0 : 1);
  return magnitude && !(negative && type.is_unsigned) && (bits == 64 || (*magnitude - (negative ? 1 : 0)) >> bits == 0);
}

// The server drops trailing spaces that do not fit, even in strict mode.
bool fits_text(const ColumnType& type, bool is_padded, std::string_view text) {
  if (type.base == "char" && !is_padded && text.ends_with(' ')) return false;
  if (type.length == 0 || std::ssize(text) <= type.length) return true;
  if (type.base.ends_with("text")) return false;
  if (is_padded) text = text.substr(0, text.find_last_not_of(' ') + 1);
  return std::ranges::count_if(text, [](char c) { return (static_cast<unsigned char>(c) & 0xC0U) != 0x80U; }) <= type.length;
}

bool fits_bytes(const ColumnType& type, TypeKind source, std::string_view text) {
  const std::int64_t size = source == TypeKind::kBinary ? (std::ssize(text) / 2) - 1 : std::ssize(text);
  return type.base == "binary" ? size == type.length : type.length == 0 || size <= type.length;
}

}  // namespace

ValueFit::ValueFit(const Table& table, std::string_view source_columns, std::string_view collation, sql::RowFitter& fitter,
                   bool fits_values)
    : table_(table), collation_(collation), fitter_(fitter) {
  const std::vector<sql::TrackedColumn> columns = mirror::track_columns(source_columns);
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

bool ValueFit::convert_array(const Pair& pair, Field& field) {
  std::string_view text = field.value.text();
  const bool drops_bounds = pair.allows_misfits && text.starts_with('[');
  if (drops_bounds) text.remove_prefix(text.find('=') + 1);
  auto json = array_to_json(text, pair.source.type.children.at(0).kind, oid::element_of(pair.source.oid) == oid::kBox ? ';' : ',');
  if (!json) return false;
  if (drops_bounds) fitter_.note_misfit(field, values::Fit::kRounded);
  replace(field, std::move(*json));
  return true;
}

bool ValueFit::convert(const Pair& pair, Field& field) {
  const ColumnType& type = pair.target->type;
  const TypeKind kind = pair.target->column.kind;
  const TypeKind source = pair.source.type.kind;
  const std::string_view text = field.value.text();
  if (type.name == "json" && source == TypeKind::kList) return convert_array(pair, field);
  if (type.name == "json" && pair.allows_misfits) return !type.is_too_deep(text);
  if (kind == TypeKind::kString) return fits_text(type, pair.source.oid == oid::kBpchar, text);
  if (kind == TypeKind::kBinary) return fits_bytes(type, source, text);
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
  const auto number = values::split_number(text, values::NumberSyntax::kSql);
  if (!number) return false;
  if (type.integer_bits() != 0) return fits_integer(type, *number);
  if (type.length != 0 && (number->scale() > type.scale || number->whole_digits() > type.length - type.scale)) return false;
  if (type.base == "decimal") return true;
  if (type.base == "double") return source == TypeKind::kDouble || survives_as<double>(text, *number);
  const auto value = parse<float>(text);
  if (!value || (source != TypeKind::kFloat && !survives_as<float>(text, *number))) return false;
  // The server reads a double, and the shortest text of the largest float is above its range.
  replace(field, fmt::format("{:.17e}", static_cast<double>(*value)));
  return true;
}

bool ValueFit::convert_time(const Pair& pair, Field& field) {
  const ColumnType& type = pair.target->type;
  const TypeKind source = pair.source.type.kind;
  const std::string_view text = field.value.text();
  if (sql::fraction_digits(text) > type.length || (pair.key && source == TypeKind::kString && pair.source.oid != oid::kBpchar))
    return false;
  if (pair.mapped.empty() && type.base == "date") return text.find_first_of("123456789", kDateLength) == std::string_view::npos;
  if (!values::is_time_kind(source) || source == TypeKind::kTime) return true;
  if (type.base == "time" || text.size() < kDateLength || text[4] != '-' || text.ends_with("BC")) return false;
  if (type.base != "date" || source == TypeKind::kDate) return true;
  replace(field, std::string(text.substr(0, kDateLength)));
  return text.find("00:00:00") == kDateLength + 1;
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
