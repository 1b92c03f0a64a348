// SPDX-License-Identifier: Apache-2.0
// A header's value must be 1 to 255 letters, digits, `.`, `_` and `-`, and not start with a dot. "{topic}-{record}" is Confluent's
// TopicRecordNameStrategy.
#pragma once

#include "codec/value/schema.hpp"
#include "runtime/transform/codec.hpp"

namespace sluice::format {

// The name of a registry subject, with the placeholders {topic}, {record} and {header.NAME}. Other braces are literal. Throws FormatError.
class SubjectTemplate {
 public:
  SubjectTemplate() = default;
  // `record` is the full name of the schema's type, or empty if the configuration does not give it.
  SubjectTemplate(std::string_view text, std::string_view record);

  [[nodiscard]] bool empty() const { return parts_.empty(); }
  [[nodiscard]] bool reads_headers() const;
  [[nodiscard]] std::string render(const transform::Destination& to) const;

 private:
  struct Part {
    enum class Type : std::uint8_t { kLiteral, kTopic, kHeader };
    Type type = Type::kLiteral;
    std::string text{};
  };

  std::vector<Part> parts_;
};

// The name that Confluent's RecordNameStrategy gives an Avro schema or a JSON Schema. Empty if it has none. Throws FormatError.
[[nodiscard]] std::string avro_record_name(std::string_view schema);
[[nodiscard]] std::string json_schema_title(std::string_view schema);

}  // namespace sluice::format
