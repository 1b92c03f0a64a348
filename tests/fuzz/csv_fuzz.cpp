// SPDX-License-Identifier: Apache-2.0
// A written CSV field reads back unchanged, every row of any file is a JSON object, and the fast scan agrees with the parser.
#include <cstdint>
#include <cstdlib>

#include <sluice/csv_writer.hpp>
#include <sluice/json_document.hpp>

#include "connectors/sources/file_source/tests/csv_reference.hpp"
#include "connectors/sources/file_source/tests/read_all.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace sluice;
  const std::string input(data, data + size);
  std::string row = "a|";
  append_csv_field(input, '|', false, row);
  CsvParser parser('|');
  if (parser.parse(row) != CsvParser::Row::kComplete || parser.fields() != std::vector<std::string>{"a", input}) std::abort();

  // The line ends with libFuzzer's buffer, so that ASan notices a read beyond it.
  const std::string_view last_line = std::string_view(reinterpret_cast<const char*>(data), size).substr(input.rfind('\n') + 1);
  for (std::size_t dialect = 0; dialect < 16; ++dialect) {
    if (!file_source::scanner_agrees_with_parser(last_line, dialect)) std::abort();
  }
  if (!file_source::inference_agrees_with_parsers(last_line)) std::abort();

  file_source::Reading reading;
  reading.read(input, {.format = readers::FileFormat::kCsv, .csv = {.header_line = static_cast<std::uint32_t>(size % 3)}});
  JsonDocument document;
  for (const std::string& record : reading.records) {
    if (document.parse(record).kind() != JsonKind::kObject) std::abort();
  }
  return 0;
}
