// SPDX-License-Identifier: Apache-2.0
// Unpacking fails with a ContainerError, or gives files in its directory. A sheet's text has no malformed row.
// An input that starts with PK is an archive. Any other has a workbook's rows, shared strings, number format, two declared tables and two
// values of --sheet, divided by NUL bytes. The --sheet that a note suggests must be valid.
#include <fmt/format.h>
#include <unistd.h>
#include <zlib.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include <sluice/json_document.hpp>

#include "connectors/lib/containers/sheet_choices.hpp"
#include "connectors/lib/containers/unpack.hpp"
#include "connectors/lib/readers/survey/survey.hpp"

namespace {

std::string little_endian(std::uint64_t number, int bytes) {
  std::string text;
  for (; bytes > 0; --bytes, number >>= 8U) text += static_cast<char>(number);
  return text;
}

std::string stored_archive(const std::vector<std::pair<std::string, std::string>>& members) {
  std::string body;
  std::string directory;
  for (const auto& [name, content] : members) {
    const uLong checksum = crc32_z(0, reinterpret_cast<const Bytef*>(content.data()), content.size());
    const std::string size = little_endian(content.size(), 4);
    const std::string fields =
        fmt::format("{}{}{}{}{}", little_endian(20, 10), little_endian(checksum, 4), size, size, little_endian(name.size(), 4));
    directory += fmt::format("PK\1\2{}{}{}{}{}", little_endian(20, 2), fields, little_endian(0, 10), little_endian(body.size(), 4), name);
    body += fmt::format("PK\3\4{}{}{}", fields, name, content);
  }
  const std::string count = little_endian(members.size(), 2);
  return fmt::format("{}{}PK\5\6{}{}{}{}{}", body, directory, little_endian(0, 4), count, count, little_endian(directory.size(), 4),
                     little_endian(body.size(), 6));
}

std::string workbook_of(const std::string& input, std::vector<std::string>& sheets) {
  std::istringstream stream(input);
  std::array<std::string, 7> parts;
  for (std::string& part : parts) std::getline(stream, part, '\0');
  std::copy_if(parts.begin() + 5, parts.end(), std::back_inserter(sheets), [](const std::string& value) { return !value.empty(); });
  return stored_archive(
      {{"xl/workbook.xml", fmt::format(R"(<w><workbookPr date1904="{}"/><sheet name="s" id="1"/></w>)", input.size() % 2)},
       {"xl/_rels/workbook.xml.rels", R"(<Relationship Id="1" Type="worksheet" Target="s"/>)"},
       {"xl/s", fmt::format("<sheetData>{}</sheetData>", parts[0])},
       {"xl/_rels/s.rels", R"(<r><Relationship Id="1" Type="table" Target="1"/><Relationship Id="2" Type="table" Target="2"/></r>)"},
       {"xl/1", fmt::format("<t>{}</t>", parts[3])},
       {"xl/2", fmt::format("<t>{}</t>", parts[4])},
       {"xl/sharedStrings.xml", fmt::format("<sst>{}</sst>", parts[1])},
       {"xl/styles.xml", fmt::format(R"(<s><numFmts><numFmt numFmtId="9" formatCode="{}"/></numFmts>)"
                                     R"(<cellXfs><xf/><xf numFmtId="9"/><xf numFmtId="14"/><xf numFmtId="46"/></cellXfs></s>)",
                                     parts[2])}});
}

struct Scratch {
  Scratch() { std::filesystem::create_directory(path); }
  ~Scratch() { std::filesystem::remove_all(path); }
  Scratch(const Scratch&) = delete;
  Scratch& operator=(const Scratch&) = delete;

  std::filesystem::path path = fmt::format("/dev/shm/sluice-containers-fuzz-{}", ::getpid());
};

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace sluice;
  const std::string given(reinterpret_cast<const char*>(data), size);
  const Scratch scratch;
  std::vector<std::string> sheets;
  std::ofstream(scratch.path / "in") << (given.starts_with("PK") ? given : workbook_of(given, sheets));
  containers::SheetChoices choices(sheets);
  std::vector<readers::SurveyInput> inputs;
  try {
    if (!containers::unpack(scratch.path / "in", scratch.path / "out", inputs, {}, &choices)) return 0;
  } catch (const containers::ContainerError&) {
    return 0;
  }
  const readers::Options options{.format = readers::FileFormat::kAuto, .csv = {.infer_types = true}};
  JsonDocument document;
  for (readers::SurveyInput& input : inputs) {
    if (!input.unreadable.empty()) continue;
    if (std::filesystem::path(input.path).parent_path() != scratch.path / "out" || input.size != std::filesystem::file_size(input.path))
      std::abort();
    if (input.sheet && !input.sheet->odd.range_end.empty() &&
        !containers::TableRange::parse(input.sheet->odd.first_column + "1" + input.sheet->odd.range_end)) {
      std::abort();
    }
    if (input.size > 100'000) return 0;
    std::ostringstream content;
    content << std::ifstream(input.path).rdbuf();
    input.name = input.path;
    input.read = [bytes = content.str()](std::uint64_t offset, std::uint64_t limit) {
      return std::string_view(bytes).substr(offset, limit);
    };
    if (input.sheet && document.parse(readers::survey({input}, options, "{}", {}))["problem"]["is_bad_row"].as_bool() == true) std::abort();
  }
  (void)document.parse(readers::survey(inputs, options, R"({"lists_tables":true})", {}));
  return 0;
}
