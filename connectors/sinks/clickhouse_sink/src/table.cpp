// SPDX-License-Identifier: Apache-2.0
#include "table.hpp"

#include <fmt/format.h>

#include <sluice/outcome.hpp>

namespace sluice::clickhouse_sink {

Loss Table::check_loss(std::string_view field, JsonValue value) const {
  const auto column = columns.find(field);
  const Loss loss = column == columns.end() ? Loss::kNone : column->second.parsed.loss_of(value);
  if (loss == Loss::kTimeDigits) on_truncated_time(*this, column->first);
  if (loss <= Loss::kNull) return loss;
  const std::string place = fmt::format("its {} column in {}", column->second.type, name);
  if (loss == Loss::kEmptyNumber) {
    throw RecordError("clickhouse.rejected",
                      fmt::format("the field {} has text without digits, which would be 0 in {}", column->first, place),
                      {.hint = "send a number or null, or omit the field"});
  }
  if (loss == Loss::kNoSuchDay) {
    throw RecordError("clickhouse.rejected", fmt::format("the field {} has a date that does not exist, for {}", column->first, place),
                      {.hint = "correct the date, or use a String column"});
  }
  if (loss == Loss::kRounded) {
    throw RecordError("clickhouse.rejected", fmt::format("the field {} has more digits than {}", column->first, place),
                      {.hint = "use a more precise column type, or set allow_approximation = true"});
  }
  if (loss == Loss::kDecimalDigits) {
    throw RecordError("clickhouse.rejected", fmt::format("the field {} has more decimal places than {}", column->first, place),
                      {.hint = "use a larger scale, round the value, or set truncate_decimals = true"});
  }
  throw RecordError(
      "clickhouse.rejected", fmt::format("the field {} is out of range for {}", column->first, place),
      {.hint = loss == Loss::kTimeRange ? "convert the time to RFC 3339 with a timestamp transform" : "use a wider column type"});
}

}  // namespace sluice::clickhouse_sink
