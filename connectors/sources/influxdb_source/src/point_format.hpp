// SPDX-License-Identifier: Apache-2.0
// Selects the columns of a measurement, and turns each row of the result into a record.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/change/type.hpp>
#include <sluice/json_document.hpp>
#include <sluice/paging/page.hpp>

#include "connectors/lib/influxdb/point_row.hpp"

namespace sluice::influxdb_source {

struct MeasurementSchema {
  using Names = std::set<std::string, std::less<>>;

  std::map<std::string, Names, std::less<>> fields{};  // with their types; a field can have another type in each shard
  Names tags{};                                        // only keyed rows need them

  bool operator==(const MeasurementSchema&) const = default;
};

class PointFormat {
 public:
  // How many points of one result have had each time and series id. Only tags with U+FFFD are counted.
  using KeyCounts = std::map<std::pair<std::int64_t, std::string>, std::uint64_t>;

  PointFormat() = default;
  // With `is_keyed`, a record is a row of connectors/lib/influxdb/point_row.hpp, and otherwise a plain object.
  PointFormat(std::string measurement, MeasurementSchema schema, bool is_keyed);

  [[nodiscard]] const MeasurementSchema& schema() const { return schema_; }
  // The statement up to FROM.
  [[nodiscard]] const std::string& select() const { return select_; }
  // The columns of a result that a keyed row cannot hold, because the schema lacks them.
  [[nodiscard]] MeasurementSchema::Names unknown_columns(JsonValue columns) const;
  // `time` is that of the row, in nanoseconds.
  [[nodiscard]] Item item_of(JsonValue columns, JsonValue row, std::int64_t time, KeyCounts& keys) const;

 private:
  // What a column of the result holds.
  struct Column {
    std::string member{};  // its name in the record
    Type type{};
    bool is_tag = false;
    bool is_float = false;  // all numbers of the field are floats
    bool is_cast = false;   // it has only one type of the field, and an earlier column may have the same value
  };
  struct Member {
    std::string_view name;
    JsonValue value;
    bool is_float;
  };

  [[nodiscard]] std::string member_name(std::string name, bool is_tag) const;
  void select_columns();
  void describe();
  [[nodiscard]] std::string series_id(const influxdb::TagSet& tags, std::int64_t time, KeyCounts& keys) const;
  [[nodiscard]] std::vector<Member> members_of(JsonValue columns, JsonValue row, influxdb::TagSet& tags) const;

  std::string measurement_;
  MeasurementSchema schema_;
  bool is_keyed_ = false;
  std::string select_;
  std::map<std::string, Column, std::less<>> columns_;
  std::vector<std::pair<std::string, std::string>> headers_;
};

}  // namespace sluice::influxdb_source
