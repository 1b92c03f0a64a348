// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include <sluice/name_template.hpp>
#include <sluice/plugin.hpp>

#include "settings.hpp"
#include "source_point.hpp"

namespace sluice::influxdb_sink {

// Writes each record as one point whose series and time are the same on every attempt.
//
// Without time_field, a point's time is the millisecond of the record's time, with the lower digits from the offset, and its tag
// sluice_partition names the partition, as in plant/sensors/0. A retried dead letter gets the offset and the tag of its place in the
// dead-letter topic.
//
// A row of influxdb_source becomes the point that it was. The settings apply to its remaining members.
//
// An empty tag is left out. A nested value is named as by Telegraf, such as host_name, unless a setting lists its path host.name.
class InfluxdbSink : public Sink {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{.id = "influxdb_sink",
                                          .summary = "Writes JSON records to InfluxDB as points",
                                          .replay_idempotent = true,
                                          .parallel = true,
                                          .bulk = true};

  InfluxdbSink(Config config, Context& context);

  void open() override;
  void write(const Batch& batch, WriteResult& result) override;

 private:
  // The digests of a string, and of its record's key.
  struct Text {
    std::uint64_t value;
    std::uint64_t row;
  };

  void encode(const Batch& batch, const Record& record, std::string& out);
  // Sorts the object's members into source_point_, tags_ and fields_.
  void split_members(JsonValue object);
  void add_value(std::string_view name, JsonValue value, NumberKind numbers);
  void add_nested(JsonValue object, JsonValue member, std::string_view name);
  // Calls `visit` for each scalar in `value` that no setting takes by its path, with its name in flat_name_.
  void visit_scalars(JsonValue object, JsonValue value, const std::function<void(JsonValue)>& visit);
  // Throws RecordError if one of new_names_ stands for two values.
  void check_new_names(JsonValue object);
  [[nodiscard]] std::int64_t time_of(const Record& record, JsonValue object) const;
  // Warns if an earlier record of the batch has this series and time, but another text. The same key makes it an update.
  void check_merge(const Record& record, JsonValue object, std::string_view series, std::int64_t time);
  void post(std::string_view lines);

  Settings settings_;
  Context& context_;
  HttpService service_;
  std::string write_url_;
  NameTemplate measurement_template_;
  PayloadObject payload_;
  std::set<std::string, std::less<>> integer_fields_;
  BulkBody body_;
  std::optional<std::string> probe_refusal_;       // a write that gets this response too is not refused for its points
  std::string partition_;                          // of the batch being encoded, as an escaped tag value
  std::unordered_map<std::uint64_t, Text> texts_;  // of the batch, by the digest of their series, time and name
  bool has_merged_ = false;                        // since the sink was opened
  bool has_hidden_number_ = false;
  // The parts of the point being encoded.
  std::string measurement_;
  SourcePoint source_point_;
  std::string_view time_field_;  // empty if the point gets the record's time
  std::map<std::string, std::string_view, std::less<>> tags_;
  std::string fields_;
  std::vector<std::string> new_names_;  // of the values that were nested, or had a reserved name
  std::string flat_name_;
  std::string path_;
};

}  // namespace sluice::influxdb_sink
