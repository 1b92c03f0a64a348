// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/unpack.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <set>

#include "connectors/lib/containers/workbook.hpp"
#include "connectors/lib/containers/xls_workbook.hpp"
#include "connectors/lib/parquet/data_set.hpp"
#include "connectors/lib/readers/decoder.hpp"
#include "connectors/lib/readers/plan/spellings.hpp"
#include "connectors/lib/readers/survey/problem.hpp"

namespace sluice::containers {
namespace {

// A workbook in an archive in an archive.
constexpr int kContainerDepthMax = 3;
constexpr std::size_t kExtensionBytesMax = 10;
constexpr std::size_t kContainerHeadBytes = 4096;

enum class ContainerKind : std::uint8_t { kNone, kZip, kXls };

// The content decides, because exports often have the wrong extension. `name` is the file's name for the user.
ContainerKind kind_of_container(const std::string& path, const std::string& name) {
  std::string head(kContainerHeadBytes, '\0');
  head.resize(static_cast<std::size_t>(std::ifstream(path, std::ios::binary).read(head.data(), std::ssize(head)).gcount()));
  if (head.starts_with("PK\x03\x04") || head.starts_with("PK\x05\x06") || head.starts_with("PK\x07\x08")) return ContainerKind::kZip;
  if (starts_like_xls(head)) return ContainerKind::kXls;
  if (readers::format_extension(name).starts_with(".xls")) check_no_disguised_markup(head);
  return ContainerKind::kNone;
}

// Office keeps such a file beside each open document.
bool is_lock_file(const std::string& path) {
  return readers::without_directory(path).starts_with("~$");
}

// As in a directory, hidden files and the bookkeeping of query engines do not count.
bool is_ignored_member(const std::string& name) {
  for (const std::filesystem::path& part : std::filesystem::path(name)) {
    if (part == "__MACOSX" || (part.native().starts_with('.') && part != "." && part != "..")) return true;
  }
  return is_lock_file(name) || parquet::is_hidden(std::filesystem::path(name).lexically_normal().native(), name.ends_with(".parquet"), {});
}

// The readers choose a format by it.
std::string safe_extension(const std::string& name) {
  std::string extension = readers::format_extension(name);
  const auto is_plain = [](char c) { return readers::is_ascii_letter(c) || readers::is_ascii_digit(c); };
  if (extension.empty() || extension.size() > kExtensionBytesMax || !std::ranges::all_of(extension.substr(1), is_plain)) return "";
  // file_source skips these names.
  return extension == ".xz" || extension == ".bz2" || extension == ".position" ? "" : extension;
}

void check_no_logged_table(const ZipArchive& archive) {
  std::map<std::string, std::vector<std::string>> directories;
  for (const ZipArchive::Member& member : archive.members())
    directories[member.name.substr(0, member.name.rfind('/') + 1)].push_back(readers::without_directory(member.name));
  const auto names_in = [&](const std::string& directory) { return std::span<const std::string>(directories[directory]); };
  for (const ZipArchive::Member& member : archive.members()) {
    const auto table = member.name.ends_with(".parquet") ? parquet::find_logged_table(member.name, names_in) : std::nullopt;
    if (table) throw ContainerError(table->problem(), "");
  }
}

class Unpacker {
 public:
  Unpacker(Workspace space, std::vector<readers::SurveyInput>& inputs) : space_(std::move(space)), inputs_(inputs) {}

  void add_container(ContainerKind kind, const std::string& path, const std::string& shown, int depth) {
    if (kind == ContainerKind::kXls) return unpack_xls(path, shown, space_, inputs_);
    if (depth > kContainerDepthMax)
      throw ContainerError(fmt::format("its archives are nested more than {} deep", kContainerDepthMax), "Unpack it, and copy the files.");
    ZipArchive archive(path, space_);
    const std::string main_part = find_main_part(archive);
    const std::string name = readers::folded_name(readers::without_directory(main_part));
    const bool is_open_document = archive.find("mimetype") != nullptr && archive.find("content.xml") != nullptr;
    const std::string extension = readers::format_extension(shown);
    if (name.ends_with(".bin") || extension == ".ods")
      throw ContainerError(fmt::format("{} is not an .xlsx or .xls workbook", readers::without_directory(shown)),
                           "Save it as .xlsx or CSV first.");
    if (name.starts_with("workbook") || (!name.empty() && extension.starts_with(".xl")))
      return unpack_workbook(archive, main_part, shown, space_, inputs_);
    if (extension.starts_with(".xl"))
      throw ContainerError(fmt::format("{} lacks the parts of a workbook", readers::without_directory(shown)));
    if (!name.empty() || is_open_document) return add_unreadable(shown, "it is an office document, but not a workbook");
    check_no_logged_table(archive);
    std::set<std::string> names;
    for (const ZipArchive::Member& member : archive.members()) {
      if (is_ignored_member(member.name)) continue;
      if (!names.insert(member.name).second)
        throw ContainerError(fmt::format("it has two members named {}", member.name), "Unpack it, and copy the files that you need.");
      add_member(archive, member, fmt::format("{}/{}", shown, member.name), depth);
    }
  }

 private:
  void add_unreadable(const std::string& shown, const char* reason) { inputs_.push_back({.shown = shown, .unreadable = reason}); }

  void add_member(ZipArchive& archive, const ZipArchive::Member& member, const std::string& shown, int depth) {
    if (member.is_link) return add_unreadable(shown, "it is a symbolic link");
    UnpackedFile file(space_, shown);
    archive.read(member, [&](std::string_view chunk) { file.append(chunk); });
    readers::SurveyInput input = file.finish(safe_extension(member.name));
    try {
      const ContainerKind kind = kind_of_container(input.path, member.name);
      if (kind == ContainerKind::kNone) return inputs_.push_back(std::move(input));
      add_container(kind, input.path, shown, depth + 1);
    } catch (const ContainerError& error) {
      throw ContainerError(fmt::format("{}: {}", member.name, error.what()), error.hint());
    }
  }

  Workspace space_;
  std::vector<readers::SurveyInput>& inputs_;
};

}  // namespace

bool unpack(const std::string& path, const std::string& directory, std::vector<readers::SurveyInput>& inputs, const std::stop_token& stop,
            SheetChoices* choices) {
  if (is_lock_file(path) && readers::format_extension(path).starts_with(".xl")) {
    inputs.push_back({.shown = path, .unreadable = "it is Excel's lock file"});
    return true;
  }
  const ContainerKind kind = kind_of_container(path, path);
  if (kind == ContainerKind::kNone) return false;
  std::error_code reported_later;
  const ExpansionLimit limit(std::filesystem::file_size(path, reported_later));
  std::filesystem::create_directory(directory, reported_later);
  const auto before = std::ssize(inputs);
  Unpacker({directory, stop, limit, limit, choices}, inputs).add_container(kind, path, path, 1);
  const auto is_empty = [](const readers::SurveyInput& input) { return input.size == 0 && input.unreadable.empty(); };
  if (std::all_of(inputs.begin() + before, inputs.end(), is_empty)) inputs.push_back({.shown = path, .unreadable = "it is empty"});
  return true;
}

}  // namespace sluice::containers
