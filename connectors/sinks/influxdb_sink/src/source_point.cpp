// SPDX-License-Identifier: Apache-2.0
#include "source_point.hpp"

#include <algorithm>

namespace sluice::influxdb_sink {
namespace {

// Empty if a transform has replaced the key.
std::string_view series_in_key(std::string_view key) {
  constexpr std::string_view kMember = R"("_series":")";
  const std::size_t at = key.find(kMember);
  if (at == std::string_view::npos) return {};
  key.remove_prefix(at + kMember.size());
  return key.substr(0, key.find('"'));
}

}  // namespace

bool SourcePoint::begin(const Record& record, bool has_time) {
  tags_.clear();
  nanos_ = 0;
  const std::string_view header = header_or_empty(record, influxdb::kTagsHeader);
  measurement_ = header_or_empty(record, influxdb::kMeasurementHeader);
  is_row_ = has_time && !header.empty();
  series_ = is_row_ ? series_in_key(record.key_or_empty()) : "";  // a transform may have removed the column
  schema_ = is_row_ ? schemas_.read(record) : nullptr;
  if (is_row_ && header != header_) {
    JsonDocument document;
    const JsonValue names = document.parse(header);
    tag_names_.clear();
    for (const JsonValue name : names) tag_names_.emplace(name.key(), name.text());
    header_ = header;
  }
  return is_row_;
}

bool SourcePoint::take(JsonValue member) {
  if (!is_row_ || member.kind() == JsonKind::kArray || member.kind() == JsonKind::kObject) return false;
  if (member.key() == influxdb::kNanosColumn) {
    nanos_ = std::clamp<std::int64_t>(member.as_int64().value_or(0), 0, 999);
  } else if (member.key() == influxdb::kSeriesColumn) {
    series_ = member.text();
  } else if (const auto tag = tag_names_.find(member.key()); tag == tag_names_.end()) {
    return false;
  } else if (!member.text().empty()) {
    tags_.emplace(tag->second, member.text());
  }
  return true;
}

NumberKind SourcePoint::number_kind(JsonValue field) const {
  const TableColumn* const column = schema_ != nullptr && field.kind() == JsonKind::kNumber ? schema_->find(field.key()) : nullptr;
  if (column == nullptr) return NumberKind::kFloat;
  if (column->type.kind == TypeKind::kInt64 && field.as_int64()) return NumberKind::kInteger;
  const bool is_unsigned = column->type.kind == TypeKind::kDecimal && column->type.precision == 20 && column->type.scale == 0;
  if (!is_unsigned || field.text().find_first_not_of("0123456789") != std::string_view::npos) return NumberKind::kFloat;
  return NumberKind::kUnsigned;
}

std::int64_t SourcePoint::add_nanos(std::int64_t time) const {
  return std::min(time, INT64_MAX - nanos_) + nanos_;
}

void SourcePoint::append_tags(std::string& out) const {
  for (const auto& [name, value] : tags_) append_tag(name, value, out);
  if (!series_.empty() && series_ != influxdb::series_id(measurement_, tags_)) append_tag("sluice_series", series_, out);
}

}  // namespace sluice::influxdb_sink
