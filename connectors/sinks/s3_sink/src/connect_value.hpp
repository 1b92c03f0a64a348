// SPDX-License-Identifier: Apache-2.0
// Reads the {"schema":...,"payload":...} documents of Kafka Connect's JsonConverter.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include <sluice/json_document.hpp>

#include "connectors/lib/parquet/row.hpp"

namespace sluice::s3 {

// One thread at a time.
class ConnectSchema {
 public:
  // Throws RecordError if the text is not JSON.
  explicit ConnectSchema(std::string_view text) : text_(text), root_(document_.parse(text_)) {}

  [[nodiscard]] const std::string& text() const { return text_; }
  [[nodiscard]] std::optional<std::int64_t> version() const { return root_["version"].as_int64(); }
  // The types that Confluent's ParquetFormat derives. Throws RecordError unless the schema is a struct that Parquet can hold.
  [[nodiscard]] const parquet::SchemaPtr& columns() const;

  // Whether every value of this schema can be written with `target`.
  [[nodiscard]] bool fits(const ConnectSchema& target) const;
  // Converts a value of a schema that fits this one: drops the fields that this one lacks, and adds the missing ones with their defaults.
  [[nodiscard]] std::string project(JsonValue value) const;

 private:
  std::string text_;
  JsonDocument document_;
  JsonValue root_;
  mutable parquet::SchemaPtr columns_;
};
using ConnectSchemaPtr = std::shared_ptr<const ConnectSchema>;

// Returns the payload's text, and sets `schema`, which is reused if it still applies.
// Throws RecordError unless the document has JsonConverter's own layout: the schema first, and no white space between the members.
[[nodiscard]] std::string_view open_connect_document(std::string_view document, ConnectSchemaPtr& schema);

}  // namespace sluice::s3
