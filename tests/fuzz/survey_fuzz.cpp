// SPDX-License-Identifier: Apache-2.0
// A load by a survey's plan gives exactly the promised rows as valid JSON, also with restarts. Any text is safe as a plan,
// and as a list of loaded files.
#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string_view>

#include "connectors/lib/readers/selection/known_files.hpp"
#include "connectors/lib/readers/selection/name_dates.hpp"
#include "connectors/sources/file_source/tests/survey_all.hpp"

namespace {

// The first line is the list, and the rest is a file to compare with it.
void match_with_known_files(std::string_view text) {
  using namespace sluice;
  const std::string_view list = text.substr(0, text.find('\n'));
  const std::string_view content = text.substr(std::min(list.size() + 1, text.size()));
  (void)readers::NameDates({std::string(list), std::string(content.substr(0, 100))}).sortable(list);
  std::optional<readers::KnownFiles> known;
  try {
    known.emplace(list);
  } catch (const RecordError&) {
    return;
  }
  const readers::KnownFile* const newest = known->newest();
  if (newest == nullptr) return;
  if (known->at(newest->path) != newest) std::abort();
  JsonDocument document;
  if (document.parse(newest->to_json({}))["file_name"].text() != newest->path) std::abort();
  const readers::SurveyInput input{.name = "/t/done/a.csv.gz",
                                   .shown = "/t/done/a.csv.gz",
                                   .size = content.size(),
                                   .read = [&](std::uint64_t offset, std::uint64_t limit) { return content.substr(offset, limit); },
                                   .compression = readers::Compression::kNone,
                                   .identity = "1 1"};
  for (const auto& candidates :
       {known->related(input, input.name, "done/a.csv.gz"), known->above(input.name), known->repacked_as(input, input.name)}) {
    const readers::FileMatch match = readers::KnownFiles::claim(input, candidates, /*trusts_start=*/content.size() % 2 == 0);
    if (match.grown && (match.grown->size() != match.file->bytes || match.file->bytes >= content.size())) std::abort();
  }
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace sluice;
  constexpr std::array kNames{"t.csv", "t.tsv", "t.json", "t"};
  if (size < 2) return 0;
  file_source::Surveying input{.content = {reinterpret_cast<const char*>(data) + 1, size - 1}, .name = kNames[data[0] % kNames.size()]};
  if (data[0] == UINT8_MAX - 1) match_with_known_files(input.content);
  if ((data[0] & 4U) != 0) input.arguments = R"({"bad_rows":true,"expected":["a","b"]})";
  if ((data[0] & 8U) != 0) input.csv.header_line = 2;
  if ((data[0] & 16U) != 0) input.csv.columns = {"a", "b"};
  input.csv.infer_types = (data[0] & 32U) == 0;
  if (data[0] == UINT8_MAX) {
    try {
      (void)input.read(input.content, /*in_parts=*/false);
    } catch (const std::invalid_argument&) {
      return 0;
    }
  }
  const std::string plan = input.survey();
  JsonDocument document;
  const JsonValue result = document.parse(plan);
  // A Reader takes neither compressed input nor Parquet, and passes over leading NUL bytes before it detects the encoding.
  if (!result["columns"].exists() || result["rows"].as_int64() > 1000 || input.content.starts_with("PAR1") ||
      readers::compression_of_content(input.content) != readers::Compression::kNone || input.content.find('\0') < 4) {
    return 0;
  }
  const file_source::Reading whole = input.read(plan, /*in_parts=*/false);
  if (!whole.error.empty() || result["rows"].as_int64() != std::ssize(whole.records)) std::abort();
  if (input.read(plan, /*in_parts=*/true).records != whole.records) std::abort();
  if (result["bad_rows"].as_int64() != 0) return 0;
  for (const std::string& record : whole.records) (void)document.parse(record);
  return 0;
}
