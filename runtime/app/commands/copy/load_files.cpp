// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/load_files.hpp"

#include <algorithm>
#include <limits>
#include <set>

#include <sys/stat.h>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <boost/json.hpp>

#include <sluice/base64.hpp>
#include <sluice/values/storage.hpp>

#include "core/base/checksum.hpp"
#include "runtime/app/commands/copy/column_names.hpp"
#include "runtime/app/commands/copy/endpoints.hpp"
#include "runtime/app/commands/copy/load_options.hpp"
#include "runtime/app/commands/copy/progress.hpp"
#include "runtime/app/commands/copy/table_name.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/files.hpp"

namespace sluice::app {
namespace fs = std::filesystem;
namespace json = boost::json;
namespace {

constexpr const char* kSelectionFile = "loaded-files.json";
constexpr std::uint64_t kSelectionBytesMax = 1ULL << 30U;
// A load that skips nothing compares its files only with the most recent ones, so that it does not slow down over the years.
constexpr std::int64_t kRecentEntries = 10'000;

// The directory that the names of the input's files are relative to. It ends with a slash.
std::string directory_of_source(const CopyJob& job) {
  std::error_code ignored;
  if (job.source.kind != CopyAddress::Kind::kLocal) {
    const std::string key = fmt::format("s3://{}/{}", std::string_view(job.source.settings.at("bucket").as_string()), job.source.path);
    const std::size_t wildcard = key.find_first_of(kCopyWildcards);
    return wildcard != std::string::npos ? key.substr(0, key.rfind('/', wildcard) + 1) : key.ends_with('/') ? key : key + '/';
  }
  std::string common;
  // The job's `paths` may be only those of one table.
  std::vector<fs::path> paths{job.source.path};
  for (std::size_t i = 0; i + 1 < job.options.rest.size(); ++i)
    paths.push_back(fs::absolute(job.options.rest[i], ignored).lexically_normal());
  for (fs::path& directory : paths) {
    while (!fs::is_directory(directory, ignored) && directory.has_relative_path()) directory = directory.parent_path();
    const std::string own = directory / "";
    common = common.empty() ? own : std::string(common.begin(), std::ranges::mismatch(common, own).in1);
  }
  return common.substr(0, common.rfind('/') + 1);
}

Result<json::value> read_selection(const fs::path& work) {
  SLUICE_TRY(const std::string text, files::read(work / kSelectionFile, kSelectionBytesMax));
  boost::system::error_code invalid;
  json::value list = json::parse(text, invalid);
  if (invalid || !value_field(list, "inputs").is_array())
    return fail(Errc::kDecode, fmt::format("{} is corrupt; pass --fresh", (work / kSelectionFile).string()));
  return list;
}

}  // namespace

std::string stored_file_column(const CopyOptions& options, const TableFacts& table) {
  if (options.file_column.empty()) return "";
  const auto matches = match_column_names({options.file_column}, table.column_names());
  const std::optional<std::size_t> match = matches ? matches->front() : std::nullopt;
  return match ? table.columns[*match].name : "";
}

std::string source_digest(const CopyJob& job) {
  return fmt::format("{:016x}", xxh3_64(as_bytes(job.source.identity)));
}

bool has_known_files(const CopyOptions& options, const TableFacts& table) {
  return table.has_ledger_entries() && (table.may_have_rows() || options.round == kLaterRound);
}

Result<void> check_ledger(const CopyOptions& options, const TableFacts& table) {
  if (!selects_files(options) || table.known) return {};
  return fail(copy_failure("destination", kNoLedgerCause, "this user may not use the table sluice_load_files, which lists the loaded files",
                           "Let a user who may create tables run one load, and then grant SELECT, INSERT and DELETE on that table."));
}

json::object ledger_setting(const CopyOptions& options, const WorkDirectory& work, const StagedLoad& load) {
  json::object setting = load.ledger.value_or(json::object());
  setting["directory"] = work.path().string();
  // A dry run must not create the ledger.
  setting["is_required"] = selects_files(options) && !options.dry_run;
  setting["entries_max"] = selects_files(options)             ? std::numeric_limits<std::int64_t>::max()
                           : options.append || options.upsert ? kRecentEntries
                                                              : 0;
  return setting;
}

json::value prepare_selection(const CopyJob& job, const fs::path& work, const TableFacts& table) {
  const CopyOptions& options = job.options;
  if (!job.is_sql_load() && options.file_column.empty()) return nullptr;
  std::error_code reported_by_survey;
  for (const char* name : {kSelectionFile, "new-rows"}) fs::remove_all(work / name, reported_by_survey);
  const std::string column = snake_case_name(options.file_column);
  return json::object{{"mode", !options.round.empty() ? "follow"
                               : options.new_files    ? "new"
                                                      : "all"},
                      {"directory", work.string()},
                      {"has_known", has_known_files(options, table) && !options.replace},
                      {"upserts", options.upsert},
                      {"file_column", column.empty() ? options.file_column : column},
                      {"stored_column", stored_file_column(options, table)},
                      {"root", directory_of_source(job)},
                      {"origin", job.source.is_spooled ? job.source.shown : ""},
                      {"source", source_digest(job)}};
}

Result<json::value> selected_inputs(const fs::path& work) {
  SLUICE_TRY(json::value list, read_selection(work));
  return std::move(list.at("inputs"));
}

bool selection_amends_ledger(const fs::path& work) {
  return value_field(read_selection(work).value_or(nullptr), "amends") == true;
}

json::array unloaded_columns(const TableFacts& table, const LoadPlan& plan) {
  std::set<std::string> loaded;
  for (const json::value& column : plan.load.at("columns").as_array()) loaded.insert(text_field(column, "name"));
  json::array names;
  for (const ColumnFacts& column : table.columns) {
    if (!column.generated && !column.name.starts_with(values::kOriginalPrefix) && !loaded.contains(column.name))
      names.emplace_back(column.name);
  }
  return names;
}

Result<void> check_selection_unchanged(const fs::path& work) {
  SLUICE_TRY(const json::value inputs, selected_inputs(work));
  for (const json::value& input : inputs.get_array()) {
    if (value_field(input, "stamp") == "") continue;
    struct stat facts{};
    const bool exists = stat(base64_decode(input.at("path").as_string()).value_or("").c_str(), &facts) == 0;
    // As file_source writes it.
    const std::string stamp = fmt::format("{} {} {}.{}", facts.st_ino, facts.st_size, facts.st_ctim.tv_sec, facts.st_ctim.tv_nsec);
    if (!exists || value_field(input, "stamp") != json::value(stamp))
      return fail(copy_failure("source", "", text_field(input, "shown") + " has changed during the copy", "Run the command again."));
  }
  return {};
}

std::string repetition_warning(const CopyOptions& options, const SelectedFiles& selection) {
  const std::size_t named = selection.repeated.size();
  if (named == 0 || !options.append) return "";
  const std::uint64_t more = selection.known - named;
  return fmt::format("the table already had the rows of {}{}, and gets them again; --new-files skips such files",
                     fmt::join(selection.repeated, ", "), more > 0 ? fmt::format(" and {} more", more) : "");
}

std::string selection_summary(const SelectedFiles& selection) {
  const std::uint64_t skipped = selection.known;
  std::string text = skipped == 0 ? "" : fmt::format(" Skipped {} that the table has already.", counted_noun(skipped, "file"));
  if (!selection.emptied.empty()) text += fmt::format(" Deleted the rows of {}, which now has none.", fmt::join(selection.emptied, ", "));
  if (!selection.uploads.empty()) text += fmt::format(" Skipped {}, which is unfinished.", fmt::join(selection.uploads, ", "));
  if (!selection.unfinished.empty())
    text +=
        fmt::format(" The last row of {} is still being written, and is left for the next load.", fmt::join(selection.unfinished, ", "));
  return text;
}

}  // namespace sluice::app
