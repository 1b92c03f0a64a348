// SPDX-License-Identifier: Apache-2.0
#include "catalog/partitions.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include <sluice/change/postgres_oids.hpp>

#include "connectors/lib/cdc/json_text.hpp"

namespace sluice::postgres {
namespace {

using BoundValue = std::optional<std::string>;

constexpr std::array kOrderedTypes{oid::kInt2, oid::kInt4, oid::kInt8, oid::kDate, oid::kTimestamp, oid::kTimestampTz};
constexpr std::array kUnorderedTypes{oid::kBool, oid::kText, oid::kVarchar, oid::kUuid};

std::optional<std::int64_t> whole_number(std::string_view text) {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

// Dates and times of the years 1 to 9999 sort as text, because the session writes them in ISO format and UTC.
bool is_ordered(std::string_view text) {
  return whole_number(text) || (text.find('-') == 4 && !text.ends_with("BC"));
}

bool precedes(std::string_view left, std::string_view right) {
  const auto number = whole_number(left);
  return number ? number < whole_number(right) : left < right;
}

bool skip_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

BoundValue take_literal(std::string_view& text) {
  if (!skip_prefix(text, "'")) {
    const std::string_view word = text.substr(0, text.find_first_of(",)"));
    text.remove_prefix(word.size());
    if (word == "NULL" || word == "MINVALUE" || word == "MAXVALUE") return std::nullopt;
    return std::string(word == "true" || word == "false" ? word.substr(0, 1) : word);
  }
  std::string value;
  while (!text.empty() && (!skip_prefix(text, "'") || text.starts_with('\''))) {
    value += text.front();
    text.remove_prefix(1);
  }
  return value;
}

}  // namespace

PartitionBound PartitionBound::parse(std::string_view text, std::int64_t column, Oid type) {
  if (text == "DEFAULT") return {.kind = Kind::kDefault};
  const bool has_order = std::ranges::count(kOrderedTypes, type) > 0;
  PartitionBound bound{.column = column};
  if (has_order && skip_prefix(text, "FOR VALUES FROM (")) {
    bound.kind = Kind::kRange;
    bound.values.push_back(take_literal(text));
    if (!skip_prefix(text, ") TO (")) return {};
    bound.values.push_back(take_literal(text));
    // No term could keep the rows with a null.
    if (!bound.values[0] && !bound.values[1]) return {};
  } else if ((has_order || std::ranges::count(kUnorderedTypes, type) > 0) && skip_prefix(text, "FOR VALUES IN (")) {
    bound.kind = Kind::kList;
    while (bound.values.empty() || skip_prefix(text, ", ")) bound.values.push_back(take_literal(text));
  }
  const auto is_odd = [&](const BoundValue& value) { return has_order && value && !is_ordered(*value); };
  return text != ")" || std::ranges::any_of(bound.values, is_odd) ? PartitionBound() : bound;
}

std::optional<bool> PartitionBound::admits(const Cell& cell) const {
  if (cell.kind == Cell::Kind::kUnchanged) return std::nullopt;
  const bool is_null = cell.kind == Cell::Kind::kNull;
  if (kind == Kind::kList)
    return std::ranges::any_of(values, [&](const BoundValue& v) { return v ? !is_null && *v == cell.text : is_null; });
  if (is_null) return false;
  if (!is_ordered(cell.text)) return std::nullopt;
  const BoundValue& low = values.at(0);
  const BoundValue& high = values.at(1);
  return (!low || !precedes(cell.text, *low)) && (!high || precedes(cell.text, *high));
}

bool PartitionBound::is_disjoint_from(const PartitionBound& other) const {
  if (!is_known() || kind != other.kind || column != other.column) return false;
  if (kind == Kind::kList) return std::ranges::find_first_of(values, other.values) == values.end();
  const auto ends_before = [](const BoundValue& end, const BoundValue& start) { return end && start && !precedes(*start, *end); };
  return ends_before(values.at(1), other.values.at(0)) || ends_before(other.values.at(1), values.at(0));
}

std::string Partition::encode() const {
  return cdc::json_text([this](JsonWriter& json) {
    json.begin_array().number(oid).number(parent).number(filenode).number(static_cast<int>(bound.kind)).number(bound.column).string(state);
    for (const BoundValue& value : bound.values) {
      if (value) {
        json.string(*value);
      } else {
        json.null();
      }
    }
    json.end_array();
  });
}

std::optional<Partition> Partition::decode(JsonValue array) {
  constexpr std::size_t kNumbers = 5;
  std::vector<std::int64_t> numbers;
  std::vector<BoundValue> texts;
  for (const JsonValue item : array) {
    if (numbers.size() < kNumbers) {
      numbers.push_back(item.as_int64().value_or(-1));
    } else {
      texts.push_back(item.kind() == JsonKind::kString ? BoundValue(item.text()) : std::nullopt);
    }
  }
  if (texts.empty() || std::ranges::min(numbers) < 0 || numbers[3] > static_cast<int>(PartitionBound::Kind::kDefault)) return std::nullopt;
  const auto kind = static_cast<PartitionBound::Kind>(numbers[3]);
  if (kind == PartitionBound::Kind::kRange && texts.size() != 3) return std::nullopt;
  return Partition{.oid = static_cast<Oid>(numbers[0]),
                   .parent = static_cast<Oid>(numbers[1]),
                   .state = texts.front().value_or(""),
                   .filenode = static_cast<Oid>(numbers[2]),
                   .bound = {.kind = kind, .column = numbers[4], .values = {texts.begin() + 1, texts.end()}}};
}

const Partition* find_partition(const Partitions& partitions, Oid oid) {
  const auto found = std::ranges::lower_bound(partitions, oid, {}, &Partition::oid);
  return found == partitions.end() || found->oid != oid ? nullptr : &*found;
}

std::vector<PartitionBound> bounds_of(const Partitions& partitions, Oid oid) {
  std::vector<PartitionBound> bounds;
  for (const Partition* level = find_partition(partitions, oid); level != nullptr && bounds.size() < partitions.size();
       level = find_partition(partitions, level->parent)) {
    bounds.push_back(level->bound);
  }
  return bounds;
}

}  // namespace sluice::postgres
