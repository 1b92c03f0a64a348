// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/earlier_loads.hpp"

#include <algorithm>

#include <boost/json.hpp>

#include "runtime/app/commands/copy/column_names.hpp"
#include "runtime/app/commands/copy/described_table.hpp"
#include "runtime/app/commands/copy/load_files.hpp"
#include "runtime/app/commands/copy/load_options.hpp"
#include "runtime/base/files.hpp"

namespace sluice::app {
namespace fs = std::filesystem;
namespace json = boost::json;
namespace {

constexpr const char* kOtherFilesFile = "other-files.json";
constexpr std::uint64_t kOtherFilesBytesMax = 1ULL << 30U;

// The job of a plain load into this table.
Result<CopyJob> job_that_asks(const CopyJob& job, const std::string& name) {
  CopyOptions options = job.options;
  if (options.tables.empty()) options.tables = {name};
  options.append = options.replace = options.upsert = options.new_files = false;
  options.round.clear();
  SLUICE_TRY(CopyJob asking, make_copy_job(options, config::process_environment()));
  asking.input.is_named_by_file = job.options.tables.empty();
  return asking;
}

EarlierFiles read_earlier_files(const CopyJob& job, const fs::path& list) {
  boost::system::error_code invalid;
  const json::value rows = json::parse(files::read(list, kOtherFilesBytesMax).value_or(""), invalid);
  EarlierFiles earlier;
  if (invalid || !rows.is_array()) return earlier;
  for (const json::value& row : rows.get_array()) {
    std::string path(row.at(1).as_string());
    // The ledger knows a download by its URL, and the list of tables by its copy.
    if (job.source.is_spooled && path.starts_with(job.source.shown)) path.replace(0, job.source.shown.size(), job.source.path);
    earlier.add(std::string(row.at(0).as_string()), path);
  }
  return earlier;
}

// Whether the table's name comes from the path of one of its files. Otherwise the user has chosen it, for a backup perhaps.
bool is_named_after_files(const EarlierFiles::Table& table, const std::string& source) {
  const auto letters = [](const std::string& text) {
    std::string kept = snake_case_name(text);
    std::erase(kept, '_');
    return kept;
  };
  // Sluice numbers a name that is taken.
  const std::size_t last = table.name.find_last_not_of("0123456789");
  const bool is_numbered = last != std::string::npos && last + 2 == table.name.size() && table.name[last] == '_';
  const std::string name = letters(is_numbered ? table.name.substr(0, last) : table.name);
  return std::ranges::any_of(table.paths, [&](const std::string& path) {
    const auto shared = static_cast<std::size_t>(std::ranges::mismatch(path, source).in1 - path.begin());
    return letters(path.substr(path.rfind('/', shared == 0 ? 0 : shared - 1) + 1)).contains(name);
  });
}

}  // namespace

Result<EarlierLoads> ask_for_earlier_loads(const Console& console, const CopyJob& job, const WorkDirectory& work,
                                           const std::vector<std::string>& expected, const std::vector<InputTable>& today) {
  const fs::path list = work.path() / kOtherFilesFile;
  std::error_code ignored;
  fs::remove(list, ignored);
  SLUICE_TRY(CopyJob asking, job_that_asks(job, job.table));
  // An append reads the ledger, and does not create it.
  asking.options.append = true;
  json::object question{{"source", source_digest(job)}, {"lists_others", true}, {"source_tables", as_json(expected)}};
  SLUICE_TRY(DescribedTable described, describe_table(console, std::move(asking), work, std::move(question)));
  EarlierLoads loads{.whole = std::move(described.facts), .files = read_earlier_files(job, list)};
  for (const std::string& name : loads.whole.neighbours) loads.existing.insert(table_key(name));
  const std::string whole = table_key(job.table);
  std::set<std::string> current{whole};
  for (const InputTable& table : today) current.insert(table_key(table.name));
  std::vector<std::string> unwanted;
  std::string first;
  for (const auto& [key, table] : loads.files.tables()) {
    const bool counts = selects_files(job.options) || current.contains(key) || is_named_after_files(table, job.source.path);
    if (!counts || !loads.existing.contains(key)) unwanted.push_back(key);
    if (!counts || key == whole || loads.was_several) continue;
    if (first.empty()) first = key;
    loads.was_several = !loads.files.share_files(first, key);
  }
  for (const std::string& key : unwanted) loads.files.erase(key);
  loads.was_several = loads.was_several && !loads.files.tables().empty();
  return loads;
}

Result<TableFacts> describe_neighbour(const Console& console, const CopyJob& job, const WorkDirectory& work, const std::string& name) {
  SLUICE_TRY(CopyJob asking, job_that_asks(job, name));
  SLUICE_TRY(DescribedTable described, describe_table(console, std::move(asking), work));
  return std::move(described.facts);
}

Result<bool> has_earlier_rows(const Console& console, const CopyJob& job, const WorkDirectory& work, const std::string& name) {
  if (job.destination.kind == CopyAddress::Kind::kS3) return false;
  std::error_code ignored;
  if (!job.destination.is_database()) return fs::is_directory(fs::path(job.destination.path) / name, ignored);
  SLUICE_TRY(CopyJob asking, job_that_asks(job, name));
  SLUICE_TRY(const DescribedTable described, describe_table(console, std::move(asking), work));
  return !described.may_fill;
}

}  // namespace sluice::app
