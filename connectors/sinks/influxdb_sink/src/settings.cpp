// SPDX-License-Identifier: Apache-2.0
#include "settings.hpp"

#include <sluice/name_template.hpp>

#include "line_protocol.hpp"

namespace sluice::influxdb_sink {

void Settings::bind(Binding<Settings>& b) {
  constexpr Length kName{.min = 0, .max = 255};
  b.required<std::string>("url", &Settings::url, {.min = 1, .max = 2048}, "Base URL of the server.");
  b.optional("database", &Settings::database, "", kName, "Database, for the v1 write API.");
  b.optional("retention_policy", &Settings::retention_policy, "", kName, "Retention policy. Empty means the database's default.");
  b.optional("bucket", &Settings::bucket, "", kName, "Bucket, for the v2 write API.");
  b.optional("org", &Settings::org, "", kName, "Organization of the bucket.");
  b.optional("measurement", &Settings::measurement, "{topic}", {.min = 1, .max = 1024}, "Name template of the measurement.");
  b.optional("tags", &Settings::tags, {}, {.min = 0, .max = 256}, "Paths of the JSON fields that become tags.");
  b.optional("integer_fields", &Settings::integer_fields, {}, {.min = 0, .max = 1024},
             "Paths of the fields written as 64-bit integers. Other numbers are floats.");
  b.optional("time_field", &Settings::time_field, "", kName,
             "Path of the field with the point's time, as Unix time or RFC 3339. Empty uses the record's time.");
  b.optional("point_time", &Settings::point_time, PointTime::kLog,
             "Without `time_field`: `origin` is the record's time, and `log` the time when Sluice stored the record.");
  b.optional("precision", &Settings::precision, Precision::kMilliseconds,
             "Unit of a Unix time in `time_field`. `auto` goes by its size, which is right from 1974 on.");
  b.optional(
      "nested", &Settings::nested, Nested::kWarn,
      "`flatten` gives each value in an object or array a field. `json` stores JSON text; `warn` also warns if that hides a number.");
  b.optional("token", &Settings::token, Secret(), {.min = 0, .max = 4096}, "API token.");
  bind_bulk_keys(b, 5 * kMiB);
}

void Settings::validate() const {
  validate_bulk("token", token);
  NameTemplate::refuse("/url", url);
  NameTemplate::refuse("/database", database);
  NameTemplate::refuse("/retention_policy", retention_policy);
  NameTemplate::refuse("/bucket", bucket);
  NameTemplate::refuse("/org", org);
  if (database.empty() == bucket.empty()) throw ConfigError("/database", "set either database (v1 API) or bucket (v2 API)");
  if (database.empty() && !retention_policy.empty()) throw ConfigError("/retention_policy", "retention_policy requires database");
  if (bucket.empty() && !org.empty()) throw ConfigError("/org", "org requires bucket");
  if (!text_field.empty() && !(tags.empty() && integer_fields.empty() && time_field.empty())) {
    throw ConfigError("/payload_field", "payload_field cannot be combined with tags, integer_fields or time_field");
  }
  const auto check = [](const char* pointer, NameKind kind, const std::string& name) {
    try {
      std::string escaped;
      append_name(kind, name, escaped);
    } catch (const RecordError& error) {
      throw ConfigError(pointer, error.what());
    }
  };
  check("/measurement", NameKind::kMeasurement, NameTemplate("/measurement", measurement).example());
  if (!text_field.empty()) check("/payload_field", NameKind::kKey, text_field);
  for (const std::string& tag : tags) {
    check("/tags", NameKind::kKey, tag);
    if (tag == time_field || tag == kPartitionTag) throw ConfigError("/tags", tag + " cannot be a tag, because the sink uses it");
  }
}

}  // namespace sluice::influxdb_sink
