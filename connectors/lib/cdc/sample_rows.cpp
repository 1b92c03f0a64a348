// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/sample_rows.hpp"

#include <algorithm>
#include <exception>

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>
#include <sluice/compare/arguments.hpp>
#include <sluice/utf8.hpp>

namespace sluice::cdc {
namespace {

constexpr std::size_t kSampleColumnsMax = 100;
constexpr std::size_t kSampleValueBytesMax = 200;
constexpr std::size_t kSampleScanRows = 4096;  // passes quickly over blocks without live rows

// A visitor has no other way to end a scan.
struct SampleIsFull : std::exception {};

std::string sample_value(std::optional<std::string_view> value) {
  if (!value) return "null";
  std::size_t size = std::min(value->size(), kSampleValueBytesMax);
  while (size > 0 && size < value->size() && (static_cast<unsigned char>((*value)[size]) & 0xC0U) == 0x80U) --size;
  const std::string start(value->substr(0, size));
  if (!is_utf8(start)) return json_quote("(not UTF-8)");
  return json_quote(size < value->size() ? start + "…" : start);
}

std::vector<std::string> first_rows(compare::Table& table) {
  std::vector<std::string> rows;
  const auto visit = [&](const compare::RowView& row) {
    if (row.filtered_out) return;
    std::vector<std::string> values(row.values.size());
    std::ranges::transform(row.values, values.begin(), sample_value);
    rows.push_back(fmt::format("[{}]", fmt::join(values, ",")));
    if (rows.size() == kSampleRowsMax) throw SampleIsFull();
  };
  try {
    compare::Key cursor = table.read_unordered({}, kSampleScanRows, visit);
    while (!cursor.empty()) cursor = table.read_unordered(cursor, kSampleScanRows, visit);
  } catch (const SampleIsFull&) {
    return rows;
  }
  return rows;
}

}  // namespace

std::string sample_rows(const ActionRequest& request, const compare::OpenTable& open) {
  JsonDocument document;
  const JsonValue arguments = document.parse(request.arguments);
  const auto table = open(compare::text_argument(arguments["schema"], "schema"), compare::text_argument(arguments["name"], "name"));
  std::vector<compare::Column> columns = table->columns();
  columns.resize(std::min(columns.size(), kSampleColumnsMax));
  std::vector<std::string> names;
  for (compare::Column& column : columns) {
    column.key = true;  // the database would replace a long value outside the key with its hash
    names.push_back(json_quote(column.name));
  }
  table->select(columns, {});
  return fmt::format(R"({{"columns":[{}],"rows":[{}]}})", fmt::join(names, ","), fmt::join(first_rows(*table), ","));
}

}  // namespace sluice::cdc
