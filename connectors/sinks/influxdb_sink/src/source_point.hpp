// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include <sluice/change/table_schema.hpp>
#include <sluice/json_document.hpp>
#include <sluice/record.hpp>

#include "connectors/lib/influxdb/point_row.hpp"
#include "line_protocol.hpp"

namespace sluice::influxdb_sink {

// Recovers the tags, the types of numbers and the nanoseconds of a point from a row of influxdb_source. For any other record, it takes no
// member and adds nothing.
class SourcePoint {
 public:
  // Starts the next record, and returns whether that is such a row. Throws RecordError if its headers are invalid.
  bool begin(const Record& record, bool has_time);
  // Returns true if the member is a tag or a part of the key. It must stay valid until the next record.
  [[nodiscard]] bool take(JsonValue member);
  [[nodiscard]] NumberKind number_kind(JsonValue field) const;
  [[nodiscard]] std::int64_t add_nanos(std::int64_t time) const;
  // If a transform has changed the tags, it also appends sluice_series, so that no series overwrites another.
  void append_tags(std::string& out) const;

 private:
  std::string header_;                                         // the text of tag_names_
  std::map<std::string, std::string, std::less<>> tag_names_;  // by column
  TableSchemaReader schemas_;
  // Of the current record.
  bool is_row_ = false;
  const TableSchema* schema_ = nullptr;
  influxdb::TagSet tags_;
  std::string_view measurement_;
  std::string_view series_;
  std::int64_t nanos_ = 0;
};

}  // namespace sluice::influxdb_sink
