// SPDX-License-Identifier: Apache-2.0
// Tells the format of an input from its first bytes.
#pragma once

#include <string_view>

#include "connectors/lib/readers/decoder.hpp"

namespace sluice::readers {

// Holds the longest line that Docker writes.
inline constexpr std::size_t kDetectionWindowBytes = 128 * 1024;
inline constexpr std::string_view kAvroMagic = "Obj\x01";

struct Sample {
  std::string_view head;
  std::string_view encoding;
  bool idle = false;                // no more bytes are available now
  bool complete = false;            // none will follow
  bool overlong = false;            // the head is longer than a line may be
  std::string_view extension = {};  // in lower case, if the name of the input may decide
  bool has_list = false;            // `array_field` is set, so an object is a document even on one line
};

[[nodiscard]] inline bool is_csv_extension(std::string_view extension) {
  return extension == ".csv" || extension == ".tsv" || extension == ".psv";
}

[[nodiscard]] inline bool is_json_extension(std::string_view extension) {
  return extension == ".json" || extension == ".jsonl" || extension == ".ndjson";
}

[[nodiscard]] inline bool is_workbook_extension(std::string_view extension) {
  return extension == ".xlsx" || extension == ".xlsm" || extension == ".xls";
}

[[nodiscard]] bool is_json_object(std::string_view head, std::string_view encoding);

// Returns kUnknown if more bytes are needed. Otherwise returns `configured`, unless that is kUnknown.
// Throws ReadError for binary content and TextError for compressed content.
[[nodiscard]] Kind detect_kind(const Sample& sample, Kind configured);

}  // namespace sluice::readers
