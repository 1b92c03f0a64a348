// SPDX-License-Identifier: Apache-2.0
#include "hive_path.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include <sluice/outcome.hpp>

#include "connectors/lib/parquet/partition_columns.hpp"
#include "key_template.hpp"

namespace sluice::s3 {
namespace {

using parquet::kNullPartition;

constexpr std::string_view kFieldPrefix = "field.";
constexpr std::string_view kHeaderPrefix = "header.";

// As in NameTemplate, a member whose own name has dots is the last resort.
JsonValue field_at(JsonValue value, std::string_view path) {
  const std::size_t dot = path.find('.');
  const JsonValue nested = dot == std::string_view::npos ? JsonValue() : field_at(value[path.substr(0, dot)], path.substr(dot + 1));
  return nested.exists() ? nested : value[path];
}

std::optional<std::string_view> placeholder_value(std::string_view placeholder, const Record& record, JsonValue payload) {
  if (placeholder.starts_with(kFieldPrefix)) {
    const JsonValue value = field_at(payload, placeholder.substr(kFieldPrefix.size()));
    if (value.kind() >= JsonKind::kArray) {
      throw RecordError("record.invalid_name", fmt::format("{{{}}} is an object or an array, which cannot name a directory", placeholder));
    }
    return value.exists() && !value.is_null() ? std::optional(value.text()) : std::nullopt;
  }
  if (!placeholder.starts_with(kHeaderPrefix)) return record.key();
  std::optional<std::string_view> last;
  for (const Header& header : record.headers()) {
    if (header.name() == placeholder.substr(kHeaderPrefix.size())) last = header.value();
  }
  return last;
}

// DuckDB also reads the text NULL as null, before it decodes escapes.
bool reads_as_null(std::string_view value) {
  const auto same = [](unsigned char given, char wanted) { return std::toupper(given) == wanted; };
  return value == kNullPartition || std::ranges::equal(value, std::string_view("NULL"), same);
}

}  // namespace

HivePath::HivePath(std::string_view pattern) {
  const auto add = [&](std::string_view prefix, std::string_view placeholder) {
    pieces_.push_back({NameTemplate("/path_template", prefix, {.escape = key_segment, .doubled_braces = false, .pad_year = true}),
                       std::string(placeholder)});
  };
  std::size_t start = 0;
  for (std::size_t open = pattern.find('{'); open != std::string_view::npos; open = pattern.find('{', open + 1)) {
    const std::string_view name = pattern.substr(open + 1, pattern.find('}', open) - open - 1);
    if (name != "key" && name != "table" && !name.starts_with(kFieldPrefix) && !name.starts_with(kHeaderPrefix)) continue;
    add(pattern.substr(start, open - start), name);
    start = open + name.size() + 2;
  }
  add(pattern.substr(start), "");
}

std::string_view HivePath::table_name(const NameTemplate::Input& input) {
  const cdc::TableInfo* table = tables_.read(*input.record);
  if (table == nullptr) return input.location.topic;
  // A name with a dot could be that of a table in another schema.
  const bool is_bare = table->schema.empty() || (table->schema == "public" && table->name.find('.') == std::string::npos);
  if (is_bare) return table->name;
  return table_name_ = table->label();
}

void HivePath::render(const NameTemplate::Input& input, JsonValue payload, std::string& out) {
  // A retried dead letter has another location than the partition's other records.
  if (rendered_time_ != input.time || input.record->is_redriven()) {
    for (Piece& piece : pieces_) piece.prefix.render(input, piece.rendered_prefix);
    rendered_time_ = input.record->is_redriven() ? std::nullopt : std::optional(input.time);
  }
  out.clear();
  for (const Piece& piece : pieces_) {
    out += piece.rendered_prefix;
    if (piece.placeholder.empty()) break;
    const auto value = piece.placeholder == "table" ? table_name(input) : placeholder_value(piece.placeholder, *input.record, payload);
    if (!value || (value->empty() && !out.ends_with('='))) {
      out += kNullPartition;
    } else if (reads_as_null(*value)) {
      out.append(fmt::format("%{:02X}", static_cast<int>(value->front()))).append(value->substr(1));
    } else {
      out += key_segment(*value);
    }
  }
  if (!out.empty() && !out.ends_with('/')) out += '/';
}

}  // namespace sluice::s3
