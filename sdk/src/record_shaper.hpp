// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include <sluice/json_document.hpp>
#include <sluice/record_shape.hpp>
#include <sluice/source.hpp>

namespace sluice::detail {

// Gives records the key, the time and the description that their source has declared. [worker]
class RecordShaper {
 public:
  [[nodiscard]] static bool is_needed(const RecordShape& shape) {
    return *shape.key != '\0' || *shape.time != '\0' || *shape.columns != '\0';
  }

  // Throws FatalError if the declaration is invalid.
  explicit RecordShaper(const RecordShape& shape);

  // The result is valid until the next call. Throws RecordError if the record does not have the shape.
  [[nodiscard]] SourceRecord complete(SourceRecord record);

 private:
  void read_key(JsonValue object);

  bool is_row_;
  std::vector<std::string> key_fields_;
  std::string time_field_;
  std::string description_;  // empty if there is nothing to describe
  JsonDocument document_;
  std::string key_;
  std::vector<Header> headers_;
};

}  // namespace sluice::detail
