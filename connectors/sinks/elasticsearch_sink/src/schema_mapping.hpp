// SPDX-License-Identifier: Apache-2.0
// Mappings and documents for payloads of the form {"schema": ..., "payload": ...}, as Kafka Connect's JsonConverter writes them.
#pragma once

#include <set>
#include <string>

#include <sluice/json_writer.hpp>

#include "cluster.hpp"

namespace sluice::elasticsearch_sink {

// Appends `value` as JSON. A map whose keys are not strings becomes a list of {"key", "value"}.
void write_connect_document(JsonValue schema, JsonValue value, JsonWriter& json);

class SchemaMappings {
 public:
  explicit SchemaMappings(Cluster& cluster) : cluster_(cluster) {}

  // Creates a missing index, and gives it the mapping of `schema` unless it has one, such as a template's. Throws RecordError if it needs
  // a mapping and the schema is null or rejected.
  void ensure(const std::string& index, JsonValue schema);

 private:
  [[nodiscard]] bool has_mapping(const std::string& index);

  Cluster& cluster_;
  JsonDocument response_;
  std::set<std::string> mapped_;
};

}  // namespace sluice::elasticsearch_sink
