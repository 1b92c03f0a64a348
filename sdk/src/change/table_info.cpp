// SPDX-License-Identifier: Apache-2.0
#include <sluice/change/table_info.hpp>

#include <algorithm>
#include <array>
#include <charconv>

#include <fmt/format.h>

#include <sluice/outcome.hpp>

namespace sluice::cdc {
namespace {

constexpr auto kPhaseNames = std::to_array<std::string_view>({"streaming", "pending", "snapshot", "reload"});
constexpr auto kMarkerNames = std::to_array<std::string_view>({"", "begin", "end", "schema", "gone", "commit", "bulk", "merge"});

std::string_view take_word(std::string_view& text) {
  const std::string_view word = text.substr(0, text.find(' '));
  text.remove_prefix(std::min(text.size(), word.size() + 1));
  return word;
}

std::int64_t take_number(std::string_view& text) {
  const std::string_view word = take_word(text);
  std::int64_t number = 0;
  std::from_chars(word.data(), word.data() + word.size(), number);
  return number;
}

}  // namespace

std::string TableInfo::encode() const {
  std::string out = fmt::format(R"({{"connector":{},"origin":{},"id":{},"schema":{},"name":{},"publication":{},"version":{},"phase":"{}")",
                                json_quote(connector), json_quote(origin), json_quote(id), json_quote(schema), json_quote(name),
                                json_quote(publication), version, kPhaseNames.at(static_cast<std::size_t>(phase)));
  if (has_column_ids) out += fmt::format(R"(,"columns":[{}])", fmt::join(column_ids, ","));
  if (!markers) out += R"(,"markers":false)";
  if (atomic) out += R"(,"atomic":true)";
  if (covered) out += R"(,"covered":true)";
  if (marks_ends) out += R"(,"ends":true)";
  if (swapped) out += R"(,"swapped":true)";
  if (fork != 0) out += fmt::format(R"(,"fork":{})", fork);
  if (!definition.empty()) out += R"(,"definition":)" + json_quote(definition);
  for (const Expression& each : expressions) {
    out += &each == expressions.data() ? R"(,"expressions":[)" : ",";
    out += fmt::format(R"({{"column":{},"digest":{},"serial":{}}})", json_quote(each.column), each.digest, each.serial);
  }
  if (!expressions.empty()) out += ']';
  for (const std::string& column : generated) out += (&column == generated.data() ? R"(,"generated":[)" : ",") + json_quote(column);
  return out + (generated.empty() ? "}" : "]}");
}

TableInfo TableInfo::decode(std::string_view text) {
  JsonDocument document;
  const JsonValue root = document.parse(text);
  const auto* const phase_name = std::ranges::find(kPhaseNames, root["phase"].text());
  if (phase_name == kPhaseNames.end() || root["id"].text().empty()) {
    throw RecordError("mirror.header", fmt::format("the header {} has no valid `id` and `phase`", kTableHeader));
  }
  TableInfo info{.connector = std::string(root["connector"].text()),
                 .origin = std::string(root["origin"].text()),
                 .id = std::string(root["id"].text()),
                 .schema = std::string(root["schema"].text()),
                 .name = std::string(root["name"].text()),
                 .publication = std::string(root["publication"].text()),
                 .version = root["version"].as_int64().value_or(0),
                 .phase = static_cast<Phase>(phase_name - kPhaseNames.begin()),
                 .has_column_ids = root["columns"].exists(),
                 .markers = root["markers"].as_bool().value_or(true),
                 .atomic = root["atomic"].as_bool().value_or(false),
                 .fork = root["fork"].as_int64().value_or(0),
                 .covered = root["covered"].as_bool().value_or(false),
                 .marks_ends = root["ends"].as_bool().value_or(false),
                 .swapped = root["swapped"].as_bool().value_or(false),
                 .definition = std::string(root["definition"].text())};
  for (const JsonValue column : root["columns"]) info.column_ids.push_back(column.as_int64().value_or(0));
  for (const JsonValue column : root["generated"]) info.generated.emplace_back(column.text());
  for (const JsonValue each : root["expressions"]) {
    info.expressions.push_back({.column = std::string(each["column"].text()),
                                .digest = each["digest"].as_int64().value_or(0),
                                .serial = static_cast<std::uint32_t>(each["serial"].as_int64().value_or(0))});
  }
  return info;
}

std::string Marker::encode() const {
  return fmt::format("{} {} {}", kMarkerNames.at(static_cast<std::size_t>(kind)), commit, index);
}

Marker Marker::of(const Record& record) {
  std::string_view text = header_or_empty(record, kMarkerHeader);
  if (text.empty()) return {};
  // An unknown name gives kUnknown, which follows the known kinds.
  const auto* const name = std::ranges::find(kMarkerNames, take_word(text));
  return {.kind = static_cast<Kind>(name - kMarkerNames.begin()), .commit = take_number(text), .index = take_number(text)};
}

std::string Part::encode() const {
  return fmt::format("{} {}", index, count);
}

Part Part::of(const Record& record) {
  std::string_view text = header_or_empty(record, kPartHeader);
  if (text.empty()) return {};
  return {.index = take_number(text), .count = take_number(text)};
}

const TableInfo* TableInfoReader::read(const Record& record) {
  std::string_view header = header_or_empty(record, kTableHeader);
  if (header.empty()) header = header_or_empty(record, kCaptureHeader);
  if (header.empty()) return nullptr;
  if (header != header_) {
    info_ = TableInfo::decode(header);
    header_ = header;
  }
  return &info_;
}

bool is_covered(const Record& record, const TableInfo* info) {
  return info != nullptr && info->covered && header_or_empty(record, kMarkerHeader).empty();
}

bool row_may_be_missing(const Record& record) {
  TableInfoReader reader;
  const TableInfo* const info = reader.read(record);
  return info != nullptr && info->phase != Phase::kStreaming;
}

std::string snapshot_command(std::string_view connector, std::string_view table) {
  const auto shell_word = [](std::string_view word) {
    constexpr std::string_view kPlain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.";
    if (word.find_first_not_of(kPlain) == std::string_view::npos) return std::string(word);
    std::string quoted = "'";
    for (const char c : word) quoted += c == '\'' ? std::string(R"('\'')") : std::string(1, c);
    return quoted + '\'';
  };
  return fmt::format("`sluice connector snapshot {} {}`", shell_word(connector), shell_word(table));
}

std::string json_quote(std::string_view text) {
  std::string out;
  append_json_string(text, out);
  return out;
}

}  // namespace sluice::cdc
