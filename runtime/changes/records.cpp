// SPDX-License-Identifier: Apache-2.0
#include "runtime/changes/records.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include <fmt/format.h>
#include <sluice/abi/record.h>
#include <sluice/change/headers.hpp>

#include "runtime/changes/event_reader.hpp"
#include "runtime/changes/json_fields.hpp"

namespace sluice::changes {

bool is_marker(const RecordView& record) {
  return !record.payload && record.headers.find(cdc::kMarkerHeader);
}

bool is_bulk_marker(const RecordView& record) {
  return !record.payload && as_text(record.headers.find(cdc::kMarkerHeader).value_or(Bytes())).starts_with("bulk");
}

bool begins_first_snapshot(const RecordView& record) {
  if (!as_text(record.headers.find(cdc::kMarkerHeader).value_or(Bytes())).starts_with("begin")) return false;
  const boost::json::value info = parse_or_null(as_text(record.headers.find(cdc::kTableHeader).value_or(Bytes())));
  const auto phase = text_of(info, "phase");
  return phase == "snapshot" || phase == "streaming";
}

bool is_part(const RecordView& record) {
  return record.format == SLUICE_FORMAT_RAW && record.headers.find(cdc::kPartHeader) && describes_table(record);
}

bool is_last_part(const RecordView& record) {
  if (!is_part(record)) return false;
  const std::string_view part = as_text(*record.headers.find(cdc::kPartHeader));
  std::uint64_t index = 0;
  std::from_chars(part.data(), part.data() + part.size(), index);
  return part == fmt::format("{} {}", index, index + 1);
}

bool is_captured(const RecordView& record) {
  return record.headers.find(cdc::kGenerationHeader) || record.headers.find(cdc::kPositionHeader);
}

bool describes_table(const RecordView& record) {
  return record.headers.find(cdc::kTableHeader).has_value();
}

bool describes_row_key(const RecordView& record) {
  return as_text(record.headers.find(cdc::kTableSchemaHeader).value_or(Bytes())).contains("key(\"");
}

bool has_position(const RecordView& record) {
  if (!record.payload || !is_captured(record)) return false;
  const Event event = read_event(as_text(*record.payload)).value_or(Event());
  return record.headers.find(cdc::kPositionHeader) ? event.has_rows : event.has_commit_position;
}

bool is_protocol_header(std::string_view name) {
  constexpr std::array kNames{cdc::kColumnsHeader,        cdc::kGenerationHeader,  cdc::kSlotHeader,     cdc::kTableHeader,
                              cdc::kMarkerHeader,         cdc::kValuesHeader,      cdc::kPositionHeader, cdc::kCaptureHeader,
                              cdc::kConnectColumnsHeader, cdc::kTableSchemaHeader, cdc::kBulkHeader,     cdc::kRepeatHeader,
                              cdc::kWholeRowHeader};
  return name.starts_with("__debezium.") || std::ranges::count(kNames, name) > 0;
}

bool is_other_key_header(std::string_view name) {
  return name == cdc::kOldKeyHeader || name == cdc::kNewKeyHeader;
}

std::optional<TableMention> table_mention(const RecordView& record) {
  const auto capture = record.headers.find(cdc::kCaptureHeader);
  const auto header = capture ? capture : record.headers.find(cdc::kTableHeader);
  if (!header) return std::nullopt;
  return TableMention{.header = as_text(*header),
                      .is_gone = !record.payload && as_text(record.headers.find(cdc::kMarkerHeader).value_or(Bytes())).starts_with("gone"),
                      .is_debezium = capture.has_value()};
}

std::optional<TableIdentity> decode_table(std::string_view header) {
  const boost::json::value info = parse_or_null(header);
  if (!has_field(info, "name")) return std::nullopt;
  return TableIdentity{.table = qualified_name(bounded_name(text_of(info, "schema")), bounded_name(text_of(info, "name"))),
                       .source = bounded_name(text_of(info, "connector")),
                       .origin = bounded_name(text_of(info, "origin")),
                       .version = integer_of(info, "version"),
                       .has_markers = !has_field(info, "markers")};  // the member is present only if it is false
}

bool has_topic_position(const RecordView& record) {
  const auto position = record.headers.find(cdc::kPositionHeader);
  return position && !as_text(*position).contains('@');
}

Result<Headers> with_partition_position(HeadersView headers, std::size_t partition, std::size_t count) {
  Headers marked;
  for (HeaderView header : headers) {
    std::string text;
    if (header.name == cdc::kPositionHeader) {
      text = as_text(header.value);
      text.insert(std::min(text.find(' '), text.size()), fmt::format("@{}/{}", partition, count));
      header.value = as_bytes(text);
    }
    SLUICE_CHECK(marked.add(header));
  }
  return marked;
}

}  // namespace sluice::changes
