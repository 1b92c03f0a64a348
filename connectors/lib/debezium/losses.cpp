// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/debezium/losses.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>
#include "connectors/lib/cdc/name_pattern.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::debezium {
namespace {

struct Explanation {
  std::string_view cause;
  std::string_view cure = "Add the column to `debezium.text_columns`";
  std::string_view connect_cure = "Correct the value at the source";
};

Explanation explain(Loss loss) {
  switch (loss) {
    case Loss::kNotFinite:
      return {"NaN or infinity was replaced", R"(Set `debezium.decimal_handling_mode = "string"`)", "Set `decimal.handling.mode=string`"};
    case Loss::kOverflow:
      return {"a number of 2^63 or more became negative", R"(Set `debezium.bigint_unsigned_handling_mode = "precise"`)",
              "Set `bigint.unsigned.handling.mode=precise`"};
    case Loss::kInvalidDate:
      return {"a zero or invalid date was replaced"};
    case Loss::kMonths:
      return {"the months of an interval were counted as 30.4375 days", R"(Set `debezium.interval_handling_mode = "string"`)",
              "Set `interval.handling.mode=string`"};
    case Loss::kZoneOffset:
      return {"a time lost its zone offset"};
    case Loss::kBitLength:
      return {"a bit string lost its length, so consumers drop or add leading zeros"};
    case Loss::kFloatAsString:
      return {"NaN or infinity was written as a string, which Kafka's JsonConverter reads as 0"};
    case Loss::kArrayShape:
      return {"an array with several dimensions was replaced, or an array lost its lower bound"};
    case Loss::kUnchanged:
      return {"an unchanged TOAST value was replaced, because its type has no placeholder", "Give the table REPLICA IDENTITY FULL",
              "Give the table REPLICA IDENTITY FULL"};
    case Loss::kNullAsDefault:
      return {.cause = "NULL was replaced with the column's default",
              .connect_cure =
                  "On the value converters of the source and its sinks, set `replace.null.with.default=false`, or for Avro "
                  "`ignore.default.for.nullables=true`"};
    default:
      return {"a value outside the range of its type was replaced"};
  }
}

// A part of a pattern that matches only this name.
std::string pattern_part(std::string_view name) {
  const auto is_plain = [](char c) {
    return c == '_' || (c >= '0' && c <= '9') || (sql::ascii_lower(c) >= 'a' && sql::ascii_lower(c) <= 'z');
  };
  return std::ranges::all_of(name, is_plain) ? std::string(name) : sql::quote(name, '`');
}

}  // namespace

std::string TableId::label() const {
  return pattern_part(schema) + '.' + pattern_part(name);
}

bool TableId::lists(const std::vector<std::string>& patterns, std::string_view column) const {
  return std::ranges::any_of(patterns, [&](const std::string& text) {
    const auto pattern = cdc::NamePattern::parse(text, cdc::NamePattern::Syntax::kMysql);
    return pattern && pattern->matches({schema, name, column});
  });
}

void Losses::begin_snapshot(const cdc::CaptureSettings& settings, bool needs_truncate) {
  const bool keeps_rows = settings.is_debezium() && !settings.emits_truncates() && (needs_truncate || has(""));
  by_column_.clear();
  if (keeps_rows) add("", Loss::kTruncate);
}

void Losses::show(const cdc::CaptureSettings& settings, const TableId& table, std::string_view command,
                  cdc::StatusBoard::Conditions& conditions) const {
  // A Connect configuration has no key that accepts a loss, so a warning could never be cleared.
  const auto put = [&](Condition condition, std::string_view connect_cure) {
    if (settings.debezium.drop_in) {
      condition.severity = Severity::kInfo;
      condition.hint = fmt::format("Debezium does the same. {}, then run {}.", connect_cure, command);
    }
    conditions[{condition.code, condition.subject}] = condition;
  };
  for (const auto& [column, loss] : by_column_) {
    std::string subject = table.label();
    if (loss == Loss::kTruncate && settings.truncate_events) {
      put({.code = "debezium.skipped_truncate",
           .subject = subject,
           .text =
               fmt::format("consumers may keep removed rows of table {}: it was emptied or read again without a truncate event", subject),
           .hint = fmt::format(R"(Set `debezium.skipped_operations = "none"`, then run {}. To accept this, set `truncate_events = false`.)",
                               command)},
          "Set `skipped.operations=none`");
    } else if (loss != Loss::kTruncate && !table.lists(settings.debezium.lossy_columns, column)) {
      subject += '.' + pattern_part(column);
      const auto [cause, cure, connect_cure] = explain(loss);
      put({.code = "debezium.changed_value",
           .subject = subject,
           .text = fmt::format("Debezium's encoding has changed a value of column {}: {}", subject, cause),
           .hint = fmt::format("{}, then run {}. To accept this, add the column to `debezium.lossy_columns`.", cure, command)},
          connect_cure);
    }
  }
}

void Losses::write_member(JsonWriter& json) const {
  if (by_column_.empty()) return;
  json.key("losses").begin_object();
  for (const auto& [column, loss] : by_column_) json.key(column).number(static_cast<int>(loss));
  json.end_object();
}

Losses Losses::decode(JsonValue table_state) {
  Losses losses;
  for (const JsonValue entry : table_state["losses"]) losses.add(std::string(entry.key()), static_cast<Loss>(entry.as_int64().value_or(0)));
  return losses;
}

}  // namespace sluice::debezium
