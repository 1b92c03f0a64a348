// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include <sluice/name_template.hpp>
#include <sluice/plugin.hpp>

#include "settings.hpp"

namespace sluice::influxdb_sink {

// Writes each record as one point whose series and time are the same on every attempt.
//
// Without time_field, a point's time is the millisecond at which the log stored the record, with the lower digits from the offset, and its
// tag sluice_partition names the partition, as in plant/sensors/0. A retried dead letter gets the time and the tag of its place in the
// dead-letter topic.
//
// An empty tag is left out. An object stays a field even if a dotted path such as host.name takes a tag from it.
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
  void encode(const Batch& batch, const Record& record, std::string& out);
  // Sorts the object's members into tags_ and fields_.
  void split_members(JsonValue object);
  [[nodiscard]] std::int64_t time_of(const Record& record, JsonValue object) const;
  void post(std::string_view lines);

  Settings settings_;
  Context& context_;
  HttpService service_;
  std::string write_url_;
  NameTemplate measurement_template_;
  PayloadObject payload_;
  std::set<std::string, std::less<>> integer_fields_;
  BulkBody body_;
  std::string partition_;  // of the batch being encoded, as an escaped tag value
  // The parts of the point being encoded.
  std::string measurement_;
  std::map<std::string, std::string_view, std::less<>> tags_;
  std::string fields_;
};

}  // namespace sluice::influxdb_sink
