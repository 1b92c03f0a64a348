// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/workbook.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>

#include "connectors/lib/containers/container_error.hpp"
#include "connectors/lib/containers/sheet.hpp"
#include "connectors/lib/containers/workbook_writer.hpp"
#include "connectors/lib/readers/survey/problem.hpp"

namespace sluice::containers {
namespace {

// Of sheets, relationships and number formats.
constexpr std::size_t kWorkbookEntriesMax = 100'000;

void check_entries(std::size_t count) {
  if (count > kWorkbookEntriesMax) throw ContainerError("it has more than 100,000 sheets, parts or number formats");
}

// The parts that one part refers to.
class Relationships final : public XmlHandler {
 public:
  struct Target {
    std::string type;  // the last word of its URI, which is the same in strict and transitional files
    std::string part;
  };

  // `source` is empty for the package itself.
  Relationships(ZipArchive& archive, const std::string& source) : directory_(source.substr(0, source.rfind('/') + 1)) {
    if (const auto* const part = archive.find(fmt::format("{}_rels/{}.rels", directory_, readers::without_directory(source))))
      read_xml_part(archive, *part, *this);
  }

  void open(std::string_view name, const XmlAttributes& attributes) override {
    if (name != "Relationship") return;
    std::string target(attributes["Target"]);
    std::ranges::replace(target, '\\', '/');
    const std::filesystem::path part = (std::filesystem::path("/" + directory_) / target).lexically_normal().relative_path();
    by_id.emplace(attributes["Id"], Target{readers::without_directory(std::string(attributes["Type"])), part.string()});
    check_entries(by_id.size());
  }

  [[nodiscard]] std::string part_of_type(std::string_view type, const std::string& usual) const {
    const auto found = std::ranges::find(by_id, type, [](const auto& entry) { return std::string_view(entry.second.type); });
    return found != by_id.end() ? found->second.part : usual;
  }

  std::map<std::string, Target> by_id;

 private:
  std::string directory_;
};

struct SheetList final : XmlHandler {
  struct Sheet {
    std::string name;
    std::string id;
    bool is_hidden;
  };

  void open(std::string_view name, const XmlAttributes& attributes) override {
    if (name == "workbookPr" && (attributes["date1904"] == "1" || attributes["date1904"] == "true")) counts_from_1904 = true;
    if (name != "sheet") return;
    sheets.push_back({std::string(attributes["name"]), std::string(attributes["id"]), attributes["state"].ends_with("idden")});
    check_entries(sheets.size());
  }

  std::vector<Sheet> sheets;
  bool counts_from_1904 = false;
};

// Conditional formats and named styles have elements of the same names, which no cell refers to.
struct StyleList final : XmlHandler {
  void open(std::string_view name, const XmlAttributes& attributes) override {
    if (name == "numFmts" || name == "cellXfs") list = name;
    const std::uint64_t id = read_index(attributes["numFmtId"]).value_or(0);
    if (list == "numFmts" && name == "numFmt") formats[id] = role_of_format(attributes["formatCode"]);
    if (list == "cellXfs" && name == "xf") styles.push_back(formats.contains(id) ? formats[id] : role_of_builtin_format(id));
    check_entries(formats.size());
  }

  void close(std::string_view name) override {
    if (name == list) list.clear();
  }

  std::string list;
  std::map<std::uint64_t, NumberRole> formats;
  std::vector<NumberRole> styles;
};

struct TablePart final : XmlHandler {
  void open(std::string_view name, const XmlAttributes& attributes) override {
    if (name == "tableColumn" && table.columns.size() < kSheetColumnsMax) table.columns.emplace_back(attributes["name"]);
    if (name != "table" || range) return;
    range = CellRange::parse(attributes["ref"]);
    table.name = attributes["displayName"].empty() ? attributes["name"] : attributes["displayName"];
    table.has_header = attributes["headerRowCount"] != "0";
    const std::uint64_t totals = read_index(attributes["totalsRowCount"]).value_or(0);
    table.totals_rows = static_cast<std::uint32_t>(std::min<std::uint64_t>(totals, kSheetRowsMax));
  }

  DeclaredTable table;
  std::optional<CellRange> range;
};

// `parts` has the parts that were read already. Excel drops a table that is damaged, and keeps its cells.
std::vector<DeclaredTable> read_declared_tables(ZipArchive& archive, const std::string& sheet_part, std::set<std::uint64_t>& parts) {
  std::vector<DeclaredTable> tables;
  const Relationships related(archive, sheet_part);
  for (const auto& [id, target] : related.by_id) {
    const ZipArchive::Member* const part = target.type == "table" ? archive.find(target.part) : nullptr;
    if (part == nullptr || !parts.insert(part->index).second) continue;
    TablePart found;
    read_xml_part(archive, *part, found);
    if (found.range) tables.emplace_back(std::move(found.table)).range = *found.range;
  }
  return tables;
}

const ZipArchive::Member& required_part(const ZipArchive& archive, const std::string& name) {
  const ZipArchive::Member* const part = archive.find(name);
  if (part == nullptr) throw ContainerError(fmt::format("the workbook lacks its part {}", name));
  return *part;
}

}  // namespace

std::string find_main_part(ZipArchive& archive) {
  constexpr const char* kUsual = "xl/workbook.xml";
  return Relationships(archive, "").part_of_type("officeDocument", archive.find(kUsual) != nullptr ? kUsual : "");
}

void unpack_workbook(ZipArchive& archive, const std::string& main_part, const std::string& shown, Workspace& space,
                     std::vector<readers::SurveyInput>& inputs) {
  SheetList book;
  read_xml_part(archive, required_part(archive, main_part), book);
  const Relationships related(archive, main_part);
  StyleList styles;
  if (const auto* const part = archive.find(related.part_of_type("styles", "xl/styles.xml"))) read_xml_part(archive, *part, styles);
  CellContext context{SharedStrings(space.directory), std::move(styles.styles)};
  if (const auto* const part = archive.find(related.part_of_type("sharedStrings", "xl/sharedStrings.xml")))
    read_xml_part(archive, *part, context.strings);
  WorkbookWriter writer(shown, book.counts_from_1904, space);
  std::set<std::uint64_t> parts;
  for (const SheetList::Sheet& sheet : book.sheets) {
    const auto target = related.by_id.find(sheet.id);
    // Excel lists a module of macros as a hidden sheet without a part.
    if (target == related.by_id.end() ? sheet.is_hidden : target->second.type != "worksheet") continue;
    if (target == related.by_id.end()) throw ContainerError(fmt::format("the workbook has no part for the sheet {:?}", sheet.name));
    const ZipArchive::Member& part = required_part(archive, target->second.part);
    if (!parts.insert(part.index).second) throw ContainerError(fmt::format("the workbook lists the sheet {:?} twice", sheet.name));
    writer.add_sheet({sheet.name, sheet.is_hidden, read_declared_tables(archive, target->second.part, parts)},
                     [&](SheetCells& cells) { read_sheet(archive, part, context, cells); });
  }
  writer.finish(inputs);
}

}  // namespace sluice::containers
