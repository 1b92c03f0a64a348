// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/sample_rows.hpp"

#include <algorithm>
#include <exception>

#include <sluice/compare/arguments.hpp>
#include <sluice/utf8.hpp>

#include "connectors/lib/cdc/json_text.hpp"

namespace sluice::cdc {
namespace {

constexpr std::size_t kSampleColumnsMax = 100;
constexpr std::size_t kSampleValueBytesMax = 200;
constexpr std::size_t kSampleScanRows = 4096;  // passes quickly over blocks without live rows

// A visitor has no other way to end a scan.
struct SampleIsFull : std::exception {};

std::string sample_text(std::string_view value) {
  std::size_t size = std::min(value.size(), kSampleValueBytesMax);
  while (size > 0 && size < value.size() && (static_cast<unsigned char>(value[size]) & 0xC0U) == 0x80U) --size;
  const std::string start(value.substr(0, size));
  if (!is_utf8(start)) return "(not UTF-8)";
  return size < value.size() ? start + "…" : start;
}

// Writes an array for each row.
void write_first_rows(compare::Table& table, JsonWriter& json) {
  std::size_t rows = 0;
  const auto visit = [&](const compare::RowView& row) {
    if (row.filtered_out) return;
    json.begin_array();
    for (const std::optional<std::string_view> value : row.values) {
      if (value) {
        json.string(sample_text(*value));
      } else {
        json.null();
      }
    }
    json.end_array();
    if (++rows == kSampleRowsMax) throw SampleIsFull();
  };
  try {
    compare::Key cursor = table.read_unordered({}, kSampleScanRows, visit);
    while (!cursor.empty()) cursor = table.read_unordered(cursor, kSampleScanRows, visit);
  } catch (const SampleIsFull&) {
    return;
  }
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
    names.push_back(column.name);
  }
  table->select(columns, {});
  return json_text([&](JsonWriter& json) {
    json.begin_object().key("columns").strings(names).key("rows").begin_array();
    write_first_rows(*table, json);
    json.end_array().end_object();
  });
}

}  // namespace sluice::cdc
