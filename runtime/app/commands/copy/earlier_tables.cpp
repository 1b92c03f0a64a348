// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/earlier_tables.hpp"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/copy/column_names.hpp"
#include "runtime/app/commands/copy/described_table.hpp"
#include "runtime/app/commands/copy/endpoints.hpp"
#include "runtime/app/commands/copy/input_tables.hpp"
#include "runtime/app/commands/copy/load_files.hpp"
#include "runtime/app/commands/copy/table_name.hpp"
#include "runtime/base/files.hpp"

namespace sluice::app {
namespace fs = std::filesystem;
namespace json = boost::json;
namespace {

constexpr const char* kOtherFilesFile = "other-files.json";
constexpr std::uint64_t kOtherFilesBytesMax = 1ULL << 30U;
constexpr int kMovedDepthMax = 4;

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
  const json::value rows = json::parse(files::read(work.path() / kOtherFilesFile, kOtherFilesBytesMax).value_or(""), invalid);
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

}  // namespace sluice::app
