// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/xls_workbook.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <set>

#include <sluice/outcome.hpp>

#include "connectors/lib/containers/compound_file.hpp"
#include "connectors/lib/containers/container_error.hpp"
#include "connectors/lib/containers/xls_sheet.hpp"
#include "connectors/lib/readers/csv_types.hpp"
#include "connectors/lib/readers/decoder.hpp"
#include "connectors/lib/readers/detection.hpp"

namespace sluice::containers {
namespace {

constexpr std::string_view kCompoundSignature = "\xD0\xCF\x11\xE0";
constexpr std::size_t kXlsSheetsMax = 100'000;
// Such files lie beside workbooks, and their rows are stale or examples.
constexpr auto kSideFileExtensions = std::to_array<std::string_view>({".xlk", ".xlt", ".xla", ".xlb", ".xlw", ".xar", ".bak", ".old"});
constexpr const char* kSaveAsXlsxHint = "Open the file in Excel, and save it as .xlsx or CSV.";

[[noreturn]] void refuse_password() {
  throw ContainerError("it is encrypted with a password", "Remove the password and the workbook's protection in Excel, and save it again.");
}

class XlsWorkbook {
 public:
  XlsWorkbook(ScratchFile& stream, Workspace& space)
      : records_(stream, space.stop), space_(space), context_{0, SharedStrings(space.directory)} {}

  void unpack(const std::string& shown, std::vector<readers::SurveyInput>& inputs) {
    read_settings();
    WorkbookWriter book(shown, counts_from_1904_, space_);
    for (const Sheet& sheet : sheets_) {
      // A sheet ends before the next one, so no record is read for two sheets.
      const auto next = starts_.upper_bound(sheet.start);
      const std::string name = fmt::format("the sheet {:?}", sheet.name);
      const unsigned kind = records_.begin(sheet.start, next != starts_.end() ? *next : UINT32_MAX, name).kind;
      if (kind == XlsRecords::Section::kChart || kind == XlsRecords::Section::kMacros) continue;
      if (kind != XlsRecords::Section::kSheet) records_.refuse("does not start where it should");
      add_xls_sheet(records_, context_, {.name = sheet.name, .is_hidden = sheet.is_hidden}, book);
    }
    context_.code_page.check_guess();
    book.finish(inputs);
  }

 private:
  struct Sheet {
    std::string name;
    std::uint32_t start;
    bool is_hidden;
  };

  // Up to version 4, a file is one sheet, which has the workbook's records too.
  void read_settings() {
    const auto [version, kind] = records_.begin(0, UINT32_MAX, "the workbook");
    context_.version = version;
    if (version == 0) throw ContainerError("it has an unknown version of the .xls format", kSaveAsXlsxHint);
    if (kind == XlsRecords::Section::kSheet) {
      sheets_.push_back({"Sheet1", 0, false});
    } else if (kind != XlsRecords::Section::kWorkbook || version < 5) {
      throw ContainerError("it is a workspace, a chart, a macro sheet or a workbook of Excel 4", kSaveAsXlsxHint);
    }
    while (records_.next()) read_setting();
    for (const std::uint16_t format : style_formats_) context_.styles.push_back(context_.role_of(format));
  }

  void read_setting() {
    using enum XlsRecord;
    switch (records_.type()) {
      case kPassword:
        refuse_password();
      case kCodePage:
        return context_.code_page.set(records_.u16());
      case kDateSystem:
        counts_from_1904_ = records_.u16() != 0;
        return;
      case kSheet:
        return read_sheet_entry();
      case kSharedStrings:
        return read_shared_strings();
      case kFormat:
      case kFormat2:
        return read_format();
      case kStyle:
      case kStyle3:
      case kStyle4:
        return read_style();
      default:
        return;
    }
  }

  void read_sheet_entry() {
    constexpr unsigned kWorksheet = 0, kMacroSheet = 1, kChartSheet = 2, kModule = 6;
    const std::uint32_t start = records_.u32();
    const bool is_hidden = (records_.u8() & 3U) != 0;
    const unsigned kind = records_.u8();
    if (kind == kMacroSheet || kind == kChartSheet || kind == kModule) return;
    if (kind != kWorksheet) records_.refuse("has a sheet of an unknown kind");
    if (start == 0 || !starts_.insert(start).second) records_.refuse("has a sheet without records of its own");
    if (sheets_.size() == kXlsSheetsMax) records_.refuse("has more than 100,000 sheets");
    sheets_.push_back({context_.read_text(records_, records_.u8()), start, is_hidden});
  }

  // Some writers overstate the number of strings.
  void read_shared_strings() {
    records_.skip(4);
    for (std::uint32_t left = records_.u32(); left > 0 && records_.has_more(); --left)
      context_.strings.add(records_.unicode(records_.u16()));
  }

  // Before version 5, the order of the formats gives their numbers.
  void read_format() {
    const bool has_field = records_.type() == XlsRecord::kFormat;
    const std::uint16_t field = has_field ? records_.u16() : 0;
    const std::uint16_t id = has_field && context_.version >= 5 ? field : static_cast<std::uint16_t>(context_.formats.size());
    context_.formats[id] = role_of_format(
        has_field && context_.version == 8 ? read_unicode_format() : context_.code_page.decode_if_possible(records_.bytes(records_.u8())));
  }

  // Some writers give it a wrong length.
  std::string read_unicode_format() {
    const std::size_t length = records_.u16();
    const std::string_view rest = records_.rest();
    if (length == 0 || rest.empty()) return "";
    return records_.unicode(std::min(length, (rest.size() - 1) / (rest.front() % 2 == 0 ? 1 : 2)));
  }

  // The font precedes the format.
  void read_style() {
    const bool is_wide = records_.type() == XlsRecord::kStyle;
    records_.skip(is_wide ? 2 : 1);
    if (style_formats_.size() <= UINT16_MAX) style_formats_.push_back(is_wide ? records_.u16() : records_.u8());
  }

  XlsRecords records_;
  Workspace& space_;
  XlsContext context_;
  std::vector<Sheet> sheets_;
  std::set<std::uint32_t> starts_;
  std::vector<std::uint16_t> style_formats_;
  bool counts_from_1904_ = false;
};

void copy_workbook_stream(const std::string& path, ScratchFile& stream, const std::stop_token& stop) {
  CompoundFile file(path);
  // A file for both Excel 95 and 97 has both streams.
  for (const char* const name : {"workbook", "book"}) {
    if (file.has(name)) return file.copy_stream(name, stream, stop);
  }
  if (file.has("encryptedpackage")) refuse_password();
  if (file.has("worddocument")) throw ContainerError("it is a Word document, not a workbook", "");
  throw ContainerError("it is an OLE document without a readable workbook", "If it is a workbook, download or save it again.");
}

// Returns false, and copies nothing, for a compound file.
bool copy_bare_records(const std::string& path, ScratchFile& stream, const std::stop_token& stop) {
  std::ifstream file(path, std::ios::binary);
  std::string chunk(1U << 16U, '\0');
  while (file.read(chunk.data(), std::ssize(chunk)).gcount() > 0) {
    if (stream.size() == 0 && chunk.starts_with(kCompoundSignature)) return false;
    if (stop.stop_requested()) throw CancelledError();
    stream.append(std::string_view(chunk).substr(0, static_cast<std::size_t>(file.gcount())));
  }
  return true;
}

}  // namespace

bool starts_like_xls(std::string_view head) {
  return head.starts_with(kCompoundSignature) || starts_like_xls_records(head);
}

void unpack_xls(const std::string& path, const std::string& shown, Workspace& space, std::vector<readers::SurveyInput>& inputs) {
  const std::string extension = readers::format_extension(shown);
  if (std::ranges::count(kSideFileExtensions, extension) > 0)
    return inputs.push_back({.shown = shown, .unreadable = "it is a backup, a template or an add-in; name it .xls to load it"});
  // The sheets are read out of order, which a scratch file's cache serves well.
  ScratchFile stream(space.directory);
  if (!copy_bare_records(path, stream, space.stop)) {
    try {
      copy_workbook_stream(path, stream, space.stop);
    } catch (const ContainerError& error) {
      if (extension.starts_with(".xls") || readers::is_csv_extension(extension) || stream.size() > 0) throw;
      return inputs.push_back({.shown = shown, .unreadable = error.what()});
    }
  }
  XlsWorkbook(stream, space).unpack(shown, inputs);
}

void check_no_disguised_markup(std::string_view head) {
  // Without NUL bytes and a byte order mark, UTF-16 reads as ASCII.
  std::string text = readers::folded_name(std::string(head));
  std::erase(text, '\0');
  text.erase(0, text.find_first_not_of(" \t\r\n\xEF\xBB\xBF\xFE\xFF"));
  const auto has = [&](std::string_view part) { return text.find(part) != std::string::npos; };
  if (text.starts_with('<') && !has("<html") && (has("<?xml") || has("<workbook")))
    throw ContainerError("it is XML, such as an XML Spreadsheet 2003, not a workbook", kSaveAsXlsxHint);
  const auto tags = {"<!doctype", "<html", "<head", "<meta", "<style", "<body", "<div", "<table"};
  if ((text.starts_with('<') && std::ranges::any_of(tags, has)) || text.starts_with("mime-version:")) {
    throw ContainerError("it is a web page (HTML), not a workbook",
                         "If Excel shows its data, save it there as .xlsx or CSV. Otherwise download the raw file.");
  }
  // It would pass for CSV with semicolons.
  if (text.starts_with("id;p") && (has("\np;p") || has("\nb;y") || has("\nc;y") || has("\nc;x")))
    throw ContainerError("it is a SYLK file, not a workbook", kSaveAsXlsxHint);
}

}  // namespace sluice::containers
