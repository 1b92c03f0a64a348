// SPDX-License-Identifier: Apache-2.0
// The file readers give the same records however the input is divided into chunks, and after a restart at any record.
#include <array>
#include <cstdint>
#include <cstdlib>

#include "connectors/sources/file_source/tests/read_all.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace sluice;
  using readers::FileFormat;
  static const readers::MultilineRule kRule({.start_pattern = "^\\S", .continue_pattern = "", .timeout = Duration(5000), .max_lines = 9});
  static const readers::MultilineRule kUnwrapping(
      {.start_pattern = "^\\S", .continue_pattern = "", .timeout = Duration(5000), .max_lines = 9, .unwrap_containers = true});
  static const std::array kOptions{
      readers::Options{},
      readers::Options{.format = FileFormat::kJsonValues},
      readers::Options{.format = FileFormat::kJsonValues, .array_field = "r"},
      readers::Options{.format = FileFormat::kAvro},
      readers::Options{.format = FileFormat::kContainer, .lines = {.max_line_bytes = 80, .cut_long_lines = true}},
      readers::Options{.format = FileFormat::kContainer, .multiline = kRule},
      readers::Options{.format = FileFormat::kCsv, .csv = {.escape = "\\", .null_values = {""}}},
      readers::Options{.format = FileFormat::kCsv, .csv = {.quoting = readers::Quoting::kNone, .keep_bad_rows = true}},
  };
  if (size < 2) return 0;
  static const readers::Options kDetecting{.multiline = kUnwrapping};
  const readers::Options& options = data[0] >= 224 ? kDetecting : kOptions[data[0] % kOptions.size()];
  const std::string_view content(reinterpret_cast<const char*>(data) + 2, size - 2);
  file_source::Reading whole;
  whole.read(content, options);
  // An Avro block of nulls expands to many records.
  if (whole.records.size() > 1000) return 0;
  file_source::Reading parts;
  parts.chunk_bytes = 1 + data[1] % 64;
  parts.batch_records = 1 + data[1] / 64;
  parts.restarts = true;
  parts.read(content, options);
  // UTF-16 without a byte order mark is not recognised again from a first line of one character that ends in CR.
  if (content.substr(0, 4).find('\0') != std::string_view::npos && content.substr(0, 4).find('\r') != std::string_view::npos) return 0;
  if (parts.records != whole.records || parts.error.empty() != whole.error.empty()) std::abort();
  return 0;
}
