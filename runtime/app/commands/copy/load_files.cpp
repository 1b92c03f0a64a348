// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/load_files.hpp"

#include <algorithm>
#include <limits>
#include <map>
#include <set>

#include <sys/stat.h>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <boost/json.hpp>

#include <sluice/base64.hpp>

#include "core/base/checksum.hpp"
#include "runtime/app/commands/copy/column_names.hpp"
#include "runtime/app/commands/copy/described_table.hpp"
#include "runtime/app/commands/copy/endpoints.hpp"
#include "runtime/app/commands/copy/input_tables.hpp"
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
constexpr const char* kOtherFilesFile = "other-files.json";
constexpr std::uint64_t kSelectionBytesMax = 1ULL << 30U;
// A load that skips nothing compares its files only with the most recent ones, so that it does not slow down over the years.
constexpr std::int64_t kRecentEntries = 10'000;
constexpr int kMovedDepthMax = 4;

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

std::string source_digest(const CopyJob& job) {
  return fmt::format("{:016x}", xxh3_64(as_bytes(job.source.identity)));
}

// Whether the table has files from the SOURCE of `whole`. `ledger` has further questions for the sink.
Result<bool> has_files_of_source(const Console& console, const CopyJob& whole, const WorkDirectory& work, const InputTable& table,
                                 json::object ledger = {}) {
  SLUICE_TRY(CopyJob job, make_copy_job(options_for_table(whole.options, table), config::process_environment()));
  job.input.is_named_by_file = true;
  ledger["source"] = source_digest(whole);
  SLUICE_TRY(const DescribedTable described, describe_table(console, std::move(job), work, std::move(ledger)));
  return described.facts.has_ledger_entries();
}

using PathsByTable = std::map<std::string, std::set<std::string>>;

// The files of this SOURCE that other tables have, without their extensions.
PathsByTable files_of_other_tables(const WorkDirectory& work) {
  boost::system::error_code invalid;
  const json::value rows = json::parse(files::read(work.path() / kOtherFilesFile, kSelectionBytesMax).value_or(""), invalid);
  PathsByTable tables;
  if (invalid || !rows.is_array()) return tables;
  for (const json::value& row : rows.get_array())
    tables[std::string(row.at(0).as_string())].insert(without_data_extension(std::string(row.at(1).as_string())));
  return tables;
}

// Whether `paths` has this file, which may have moved into a subdirectory or an archive.
bool has_path_of(const std::set<std::string>& paths, const fs::path& file) {
  fs::path end = without_data_extension(file.filename());
  for (fs::path kept = file.parent_path(); kept.has_relative_path(); kept = kept.parent_path()) {
    fs::path start = kept;
    for (int depth = 0; depth <= kMovedDepthMax; ++depth, start = start.parent_path()) {
      if (paths.contains(start / end)) return true;
    }
    if (std::distance(end.begin(), end.end()) > kMovedDepthMax) break;
    end = kept.filename() / end;
  }
  return false;
}

bool has_any_file(const InputTable& table, const std::set<std::string>& paths) {
  return std::ranges::any_of(table.files, [&](const InputFile& file) {
    std::error_code ignored;
    const fs::path name = file.name;
    const fs::path resolved = fs::weakly_canonical(name, ignored);
    return has_path_of(paths, name) || (resolved != name && has_path_of(paths, resolved));
  });
}

// A table is named after the words that its files share, so orders_2.csv shortens the name that orders_1.csv has given. A table whose
// files have all moved to done/ would get that name. `names` has today's name of each table.
Result<void> restore_table_names(const Console& console, const CopyJob& job, const WorkDirectory& work, PathsByTable earlier,
                                 std::vector<std::string> names, std::vector<InputTable>& tables) {
  std::ranges::transform(names, names.begin(), name_in_lower_case);
  std::erase_if(earlier, [&](const auto& known) { return std::ranges::count(names, name_in_lower_case(known.first)) > 0; });
  for (std::size_t i = 0; i < tables.size(); ++i) {
    for (auto known = earlier.begin(); known != earlier.end(); ++known) {
      const auto has_its_files = [&](const InputTable& table) { return has_any_file(table, known->second); };
      if (!has_its_files(tables[i])) continue;
      if (!name_in_lower_case(known->first).starts_with(names[i])) {
        // The user may have loaded the whole directory into a table of another name.
        if (tables.size() == 1 || std::ranges::count_if(tables, has_its_files) > 1) continue;
        SLUICE_TRY(const bool is_in_use, has_files_of_source(console, job, work, tables[i]));
        if (is_in_use) continue;
      }
      SLUICE_TRY(const bool exists, has_files_of_source(console, job, work, InputTable{.name = known->first}));
      if (!exists) continue;
      tables[i].name = known->first;
      earlier.erase(known);
      break;
    }
  }
  return {};
}

// Loads of the whole directory into two tables of the user's choice have the same files.
bool was_several_tables(const PathsByTable& earlier) {
  return earlier.size() > 1 && !std::next(earlier.begin())->second.contains(*earlier.begin()->second.begin());
}

}  // namespace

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

Result<bool> keeps_earlier_table(const Console& console, const CopyJob& job, const WorkDirectory& work, std::vector<InputTable>& tables) {
  const CopyOptions& options = job.options;
  const auto is_own = [&](const InputTable& table) { return table.name == job.table; };
  if (!options.new_files || !options.tables.empty() || options.one_table || tables.empty() || std::ranges::any_of(tables, is_own))
    return false;
  std::vector<std::string> today;
  for (const InputTable& table : tables) {
    SLUICE_TRY(const CopyJob own, make_copy_job(options_for_table(options, table), config::process_environment()));
    today.push_back(own.table);
  }
  const json::object question{{"lists_others", true}, {"source_tables", today.size() > 1 ? json::value_from(today) : json::array()}};
  SLUICE_TRY(const bool is_one_table, has_files_of_source(console, job, work, InputTable{.name = job.table}, question));
  if (!is_one_table) {
    const PathsByTable earlier = files_of_other_tables(work);
    SLUICE_CHECK(restore_table_names(console, job, work, earlier, std::move(today), tables));
    if (tables.size() > 1) return false;
    SLUICE_TRY(const bool has_siblings, was_several_tables(earlier)
                                            ? has_files_of_source(console, job, work, InputTable{.name = earlier.begin()->first})
                                            : Result<bool>(false));
    return has_siblings ? Result<bool>(true) : has_files_of_source(console, job, work, tables.front());
  }
  if (tables.size() == 1) return false;
  return fail(copy_failure("source", "",
                           fmt::format("{} now holds several tables ({}), but its earlier files are in table {}", job.source.shown,
                                       listed_names(names_of_tables(tables)), job.table),
                           "Pass --one-table to add all files to it. Or drop or rename it, and each table gets all its files."));
}

json::value prepare_selection(const CopyJob& job, const fs::path& work, const TableFacts& table) {
  const CopyOptions& options = job.options;
  if (!job.is_sql_load() && options.file_column.empty()) return nullptr;
  std::error_code reported_by_survey;
  for (const char* name : {kSelectionFile, "new-rows"}) fs::remove_all(work / name, reported_by_survey);
  return json::object{{"mode", !options.round.empty() ? "follow"
                               : options.new_files    ? "new"
                                                      : "all"},
                      {"directory", work.string()},
                      {"has_known", has_known_files(options, table) && !options.replace},
                      {"upserts", options.upsert},
                      {"root", directory_of_source(job)},
                      {"origin", job.source.is_spooled ? job.source.shown : ""},
                      {"source", source_digest(job)}};
}

Result<json::value> selected_inputs(const fs::path& work) {
  SLUICE_TRY(const std::string text, files::read(work / kSelectionFile, kSelectionBytesMax));
  boost::system::error_code invalid;
  json::value list = json::parse(text, invalid);
  if (invalid || !value_field(list, "inputs").is_array())
    return fail(Errc::kDecode, fmt::format("{} is corrupt; pass --fresh", (work / kSelectionFile).string()));
  return std::move(list.at("inputs"));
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
  if (!selection.unfinished.empty())
    text +=
        fmt::format(" The last row of {} is still being written, and is left for the next load.", fmt::join(selection.unfinished, ", "));
  return text;
}

}  // namespace sluice::app
