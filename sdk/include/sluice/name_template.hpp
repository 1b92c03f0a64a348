// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/json_document.hpp>
#include <sluice/record.hpp>

namespace sluice {

// Builds a key, subject or index name for each record from a pattern such as "orders.{field.region}". The placeholders are listed in
// docs/reference/name-templates.md. One thread at a time.
class NameTemplate {
 public:
  // Throws ConfigError at the JSON pointer `pointer`.
  NameTemplate(const std::string& pointer, std::string_view pattern);

  // Replaces `out` with the record's name. Throws RecordError if a key, header or field is missing, is empty or contains a byte of
  // `forbidden`.
  void render(const Batch& batch, const Record& record, std::string& out, std::string_view forbidden = {});

  [[nodiscard]] bool is_constant() const;
  // True if the name depends on a key, header or field, so that a bad name can be one record's fault.
  [[nodiscard]] bool uses_content() const;
  // The name with "x" for every placeholder, to validate the literal text.
  [[nodiscard]] std::string example() const;

 private:
  enum class Kind : std::uint8_t { kLiteral, kStream, kTopic, kPartition, kTime, kKey, kHeader, kField };
  struct Part {
    Kind kind;
    std::string text;        // the literal, or the placeholder without braces
    std::string argument{};  // a header name, field path or strftime format
  };

  [[nodiscard]] static Part parse_placeholder(const std::string& pointer, const std::string& name);

  std::vector<Part> parts_;
  std::unique_ptr<JsonDocument> document_;  // null unless a placeholder reads the payload
};

}  // namespace sluice
