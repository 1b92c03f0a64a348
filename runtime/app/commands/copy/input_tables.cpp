// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/input_tables.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <span>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <boost/json.hpp>

#include "runtime/app/commands/copy/advice.hpp"
#include "runtime/app/commands/copy/column_names.hpp"
#include "runtime/app/commands/copy/earlier_tables.hpp"
#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/commands/copy/input_files.hpp"
#include "runtime/app/commands/copy/load_options.hpp"
#include "runtime/app/commands/copy/sheet_tables.hpp"
#include "runtime/app/commands/copy/staged_file.hpp"
#include "runtime/app/commands/copy/table_name.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/base/files.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/base/url_secrets.hpp"

namespace sluice::app {
namespace fs = std::filesystem;
namespace json = boost::json;
namespace {

constexpr const char* kInputListFile = "list.json";
constexpr std::size_t kListedNamesMax = 5;

bool is_pattern_or_list(const CopyJob& job) {
  std::error_code ignored;
  return job.paths.size() > 1 ||
         (job.source.path.find_first_of(kCopyWildcards) != std::string::npos && !fs::exists(job.source.path, ignored));
}

bool merges_input(const CopyJob& job) {
  return job.options.one_table || job.source.shown.ends_with("/**") || !setting_against_plan(job).empty();
}

// An earlier release has begun to load all files into one table.
Result<bool> has_undivided_attempt(const CopyJob& job, const WorkDirectory& work, const std::string& digest) {
  std::error_code ignored;
  SLUICE_TRY(const std::optional<CopyAttempt> earlier, work.attempt());
  return earlier && earlier->input == digest && !job.options.fresh && !fs::exists(work.path() / kInputListFile, ignored);
}

Result<InputListing> ask_for_input_tables(const Console& console, CopyJob job, const WorkDirectory& work) {
  CopyEndpoints endpoints(job, work);
  CopyState state{.console = console, .job = job, .work = work, .endpoints = endpoints};
  state.attempt = {.run = "copy_listing", .slot = work.slot_name(), .edition = job.request.edition};
  if (!job.file_format.empty()) std::ignore = make_staged_file(state)->adopt();
  SLUICE_CHECK(state.configure());
  SLUICE_CHECK(endpoints.check_source());
  // The source knows a file by its resolved path.
  std::error_code ignored;
  const fs::path directory = fs::weakly_canonical(work.path(), ignored) / "unpacked";
  SLUICE_TRY(const json::value response, endpoints.act(endpoints.source(), "source", "survey",
                                                       {{"lists_tables", true},
                                                        {"merges", merges_input(job)},
                                                        {"sheets", as_json(job.options.sheets)},
                                                        {"skips_unfinished", selects_files(job.options)},
                                                        {"unpack_directory", directory.string()}}));
  InputListing listing = parsed_as<InputListing>(response);
  if (listing.problem) return fail(survey_failure(job.options, *listing.problem));
  return listing;
}

// A destination may ignore case and punctuation.
std::string comparable_table_name(const std::string& name) {
  const std::string words = snake_case_name(name);
  return words.empty() ? name : words;
}

// Tables whose names collide are named after the path of their first file, and then numbered.
void name_input_tables(const CopyJob& job, std::vector<InputTable>& tables) {
  std::map<std::string, int> uses;
  for (const InputTable& table : tables) ++uses[comparable_table_name(input_table_name(table.name, job))];
  std::set<std::string> taken;
  for (InputTable& table : tables) {
    std::string base = table.name;
    if (uses[comparable_table_name(input_table_name(base, job))] > 1) {
      base.clear();
      for (const fs::path& part : fs::path(table.files.front().shown)) base += (base.empty() ? "" : "_") + without_input_extension(part);
    }
    std::string name = input_table_name(base, job);
    for (int number = 2; !taken.insert(comparable_table_name(name)).second; ++number)
      name = input_table_name(fmt::format("{}_{}", base, number), job);
    table.name = name;
    table.is_named_by_file = true;
  }
}

// A table is also known by the name of its only file or sheet.
const InputTable* find_input_table(const std::vector<InputTable>& tables, const std::string& name) {
  const std::string wanted = comparable_table_name(name);
  for (const bool by_file : {false, true}) {
    for (const InputTable& table : tables) {
      if (by_file && table.files.size() > 1) continue;
      if (comparable_table_name(by_file ? table.files.front().shown : table.name) == wanted) return &table;
    }
  }
  return nullptr;
}

// The tables that --table selects, with the user's spelling. Empty if one is unknown.
std::vector<InputTable> selected_input_tables(const CopyJob& job, const std::vector<InputTable>& tables) {
  std::vector<InputTable> selected;
  std::set<const InputTable*> seen;
  for (const std::string& given : job.options.tables) {
    const std::size_t dot = job.destination.kind == CopyAddress::Kind::kPostgres ? given.find('.') : std::string::npos;
    const InputTable* const whole = find_input_table(tables, given);
    const InputTable* const table = whole == nullptr && dot != std::string::npos ? find_input_table(tables, given.substr(dot + 1)) : whole;
    if (table == nullptr) return {};
    if (!seen.insert(table).second) continue;
    InputTable& entry = selected.emplace_back(*table);
    if (whole != nullptr && given.find_first_of("./") != std::string::npos) continue;
    entry.name = given;
    entry.is_named_by_file = false;
  }
  return selected;
}

// --type and --key apply to the tables that have the column. If none has it, each load reports that.
void divide_column_options(const CopyOptions& options, std::vector<InputTable>& tables) {
  const auto has_column = [](const InputTable& table, const std::string& name) {
    const auto matches = match_column_names({name}, table.columns);
    return table.columns.empty() || !matches || matches->front().has_value();
  };
  const auto applies = [&](const InputTable& table, const std::string& name) {
    return has_column(table, name) || std::ranges::none_of(tables, [&](const InputTable& other) { return has_column(other, name); });
  };
  for (InputTable& table : tables) {
    std::vector<std::string> types;
    for (const std::string& type : options.types) {
      if (applies(table, type.substr(0, type.rfind('=')))) types.emplace_back(type);
    }
    const bool has_key = std::ranges::all_of(options.key, [&](const std::string& name) { return applies(table, name); });
    table.types = std::move(types);
    table.key = has_key ? options.key : std::vector<std::string>();
  }
}

// The destination is one file, or a --destination-option names the table.
Result<void> check_destinations_differ(const CopyJob& job, const std::vector<InputTable>& tables) {
  const config::Environment environment = config::process_environment();
  SLUICE_TRY(const CopyJob first, make_copy_job(options_for_table(job.options, tables[0]), environment));
  SLUICE_TRY(const CopyJob second, make_copy_job(options_for_table(job.options, tables[1]), environment));
  if (first.request.sink.plugin_config != second.request.sink.plugin_config) return {};
  return fail(Error(Errc::kInvalidArgument, fmt::format("{} has several tables ({}), but this destination takes one", job.source.shown,
                                                        listed_names(names_of_tables(tables))))
                  .with("hint", "Select one with --table, or merge them with --one-table."));
}

class InputChoice {
 public:
  InputChoice(const Console& console, CopyJob& job, const WorkDirectory& work, InputListing listing)
      : console_(console),
        job_(job),
        work_(work),
        all_(std::move(listing.tables)),
        empty_(std::move(listing.empty)),
        report_{.skipped = std::move(listing.skipped)} {
    const std::vector<InputTable> named = take_named_tables(all_);
    name_input_tables(job_, all_);
    all_.insert(all_.begin(), named.begin(), named.end());
    has_named_tables_ = !named.empty();
    is_named_by_sheets_ = has_named_tables_ || (!merges_input(job_) && std::ranges::any_of(all_, has_chosen_sheet));
    std::vector<std::string> blank;
    for (const InputTable& table : empty_) {
      if (has_unpacked_files(table)) blank.push_back(table.files.front().name);
    }
    for (InputTable& table : empty_) table.blank = {table.files.front().name};
    for (InputTable& table : all_) {
      if (selects_files(job_.options)) table.blank = blank;
      if (selects_files(job_.options) && job_.options.sheets.empty()) table.sheets = listing.sheets;
      table.source_path = job_.source.path;
      if (!table.is_hidden) visible_.push_back(table);
    }
  }

  Result<InputTables> choose() && {
    SLUICE_TRY(std::vector<InputTable> chosen, selected());
    if (chosen.empty() && !is_named_by_sheets_) {
      SLUICE_TRY(chosen, find_earlier_member(console_, job_, work_, visible_));
    }
    const bool is_selected = !chosen.empty();
    if (!is_selected) {
      SLUICE_TRY(chosen, unselected());
    }
    for (const InputTable& table : all_) {
      const auto is_same = [&](const InputTable& other) {
        return std::ranges::count(other.files, table.files.front().path, &InputFile::path) > 0;
      };
      if (is_selected ? std::ranges::any_of(chosen, is_same) : !table.is_hidden) continue;
      const char* const reason = is_selected ? "--table does not select it" : "the sheet is hidden, and --table does not select it";
      for (const InputFile& file : table.files) report_.skipped.push_back({file.shown, reason});
    }
    if (chosen.empty() && !report_.skipped.empty())
      return fail(copy_failure("source", "", fmt::format("{} holds no table. {}", job_.source.shown, skipped_text(' ')), ""));
    bool keeps_name = false;
    if (is_named_by_sheets_) {
      SLUICE_CHECK(add_emptied_tables(console_, job_, work_, chosen, std::move(empty_), report_.skipped));
    } else {
      SLUICE_TRY(keeps_name, keeps_earlier_table(console_, job_, work_, chosen, std::move(empty_), report_.skipped));
    }
    if (selects_files(job_.options)) add_cells_below(chosen, report_.skipped);
    // After a partial failure, the user may have removed all tables but one, which has been loaded under its own name.
    std::error_code ignored;
    const bool continues = !chosen.empty() && !job_.options.fresh && fs::exists(work_.path() / "tables", ignored);
    if (chosen.size() > 1 || continues) return several(std::move(chosen));
    if (!is_selected && !keeps_name) SLUICE_CHECK(check_table_is_named(job_));
    if (!chosen.empty()) SLUICE_CHECK(load_here(chosen.front(), is_selected || keeps_name));
    return InputTables();
  }

 private:
  [[nodiscard]] std::string skipped_text(char separator) const {
    std::string text = report_.skipped_text();
    text.pop_back();
    std::ranges::replace(text, '\n', separator);
    return text;
  }

  // The tables that --table or --sheet selects by name. Empty if --table is rather the name for the input's table.
  [[nodiscard]] Result<std::vector<InputTable>> selected() const {
    const std::vector<std::string>& given = job_.options.tables;
    if (has_named_tables_) SLUICE_CHECK(check_named_tables());
    if (given.empty()) return is_named_by_sheets_ ? visible_ : std::vector<InputTable>();
    if (all_.size() <= 1 && !has_named_tables_) return std::vector<InputTable>();
    std::vector<InputTable> chosen = selected_input_tables(job_, all_);
    if (!chosen.empty() || !has_named_tables_) return chosen;
    return fail(Error(Errc::kInvalidArgument, fmt::format("--table {} is not among the tables that --sheet gives ({})",
                                                          fmt::join(given, " --table "), listed_names(names_of_tables(all_))))
                    .with("hint", "Leave out --table."));
  }

  [[nodiscard]] Result<void> check_named_tables() const {
    if (job_.options.one_table && all_.size() > 1)
      return fail(Errc::kInvalidArgument, "--one-table contradicts the tables of --sheet; name the same table in each, or none");
    std::set<std::string> names;
    for (const InputTable& table : visible_) {
      SLUICE_CHECK(make_copy_job(options_for_table(job_.options, table), config::process_environment()));
      if (names.insert(name_in_lower_case(table.name)).second) continue;
      return fail(Errc::kInvalidArgument, fmt::format("two tables would be named {}; give one another name, or spell the name alike in "
                                                      "each --sheet to merge them",
                                                      table.name));
    }
    return {};
  }

  // A user who picks the files and names their table or output file has decided, but a typing error must not merge a directory.
  [[nodiscard]] Result<std::vector<InputTable>> unselected() const {
    const std::vector<std::string>& given = job_.options.tables;
    const bool joins_files = !job_.file_format.empty() && is_pattern_or_list(job_) && std::ranges::none_of(visible_, has_unpacked_files);
    if ((given.empty() && !joins_files) || visible_.size() <= 1) return visible_;
    if (given.size() > 1 || !is_pattern_or_list(job_) || std::ranges::any_of(visible_, has_unpacked_files)) {
      return fail(Error(Errc::kInvalidArgument, fmt::format("{} has several tables, and --table {} does not select among them",
                                                            job_.source.shown, fmt::join(given, " --table ")))
                      .with("its tables", fmt::to_string(fmt::join(names_of_tables(visible_), ", ")))
                      .with("hint", "Pass their names, or add --one-table to load all files into one table."));
    }
    InputTable merged = visible_.front();
    merged.files.clear();
    for (const InputTable& table : visible_) merged.files.insert(merged.files.end(), table.files.begin(), table.files.end());
    return std::vector{merged};
  }

  Result<InputTables> several(std::vector<InputTable> tables) {
    if (tables.size() > 1) SLUICE_CHECK(check_destinations_differ(job_, tables));
    divide_column_options(job_.options, tables);
    const bool has_siblings = job_.options.sheets.empty() && std::ranges::count_if(tables, has_unpacked_files) > 1;
    Table text({"TABLE", "FILES"});
    for (InputTable& table : tables) {
      set_table_of_sheets(table, table.name, has_siblings);
      report_.tables[table.name] = as_json(shown_files_of(table));
      text.add({printable(table.name), printable(listed_names(shown_files_of(table)))});
    }
    show(fmt::format("Plan: load {} from {}.\n{}{}", counted_noun(tables.size(), "table"), printable(job_.source.shown), text.text(),
                     report_.skipped_text()));
    return InputTables{std::move(tables), report_};
  }

  Result<void> load_here(InputTable& table, bool is_selected) {
    if (is_selected) {
      const CopyAddress source = job_.source;
      SLUICE_TRY(job_, make_copy_job(options_for_table(job_.options, table), config::process_environment()));
      job_.source = source;
    } else {
      table.is_named_by_file = false;
    }
    if (!job_.options.one_table) set_table_of_sheets(table, job_.schema.empty() ? job_.table : job_.schema + '.' + job_.table);
    if (is_selected || !report_.skipped.empty() || has_unpacked_files(table) || std::ranges::any_of(table.files, &InputFile::is_csv)) {
      SLUICE_CHECK(files::write_atomically(work_.path() / kInputListFile, json::serialize(as_json(table)), 0600));
      read_only_table(job_, table, work_.path() / kInputListFile);
    }
    const std::vector<std::string> files = shown_files_of(table);
    report_.tables[job_.table] = as_json(files);
    job_.input.report = report_;
    if (files.size() > 1 || !report_.skipped.empty() || has_unpacked_files(table))
      show(fmt::format("The rows come from {}.\n{}", printable(listed_names(files)), report_.skipped_text()));
    return {};
  }

  void show(const std::string& text) const {
    if (!console_.json() && job_.options.save.empty()) fmt::print(job_.options.dry_run ? stdout : stderr, "{}", text);
  }

  const Console& console_;
  CopyJob& job_;
  const WorkDirectory& work_;
  std::vector<InputTable> all_;
  std::vector<InputTable> empty_;
  std::vector<InputTable> visible_;
  InputReport report_;
  bool has_named_tables_ = false;    // by --sheet
  bool is_named_by_sheets_ = false;  // the names do not depend on the input's other members
};

}  // namespace

bool may_hold_several_tables(const CopyJob& job) {
  std::error_code ignored;
  if (!job.reads_files_once()) return false;
  if (is_pattern_or_list(job)) return true;
  if (job.paths.empty()) return without_data_extension(job.source.path) == job.source.path;
  return !fs::is_regular_file(job.paths.front(), ignored) || has_excel_name(job.paths.front()) || is_container_file(job.paths.front());
}

Result<InputListing> list_input_tables(const Console& console, const CopyJob& job, const WorkDirectory& work) {
  if (!may_hold_several_tables(job)) {
    if (job.options.sheets.empty()) return InputListing();
    SLUICE_CHECK(digest_of_input(job));
    return InputListing{.usage_problem = fmt::format("--sheet needs an Excel workbook, and {} is not one", job.source.shown)};
  }
  // This also refuses the files that the source would pass over.
  SLUICE_TRY(const std::string digest, job.paths.empty() ? Result<std::string>("") : digest_of_input(job));
  SLUICE_TRY(const bool resumes, has_undivided_attempt(job, work, digest));
  return resumes ? Result<InputListing>() : ask_for_input_tables(console, job, work);
}

Result<InputTables> choose_input_tables(const Console& console, CopyJob& job, const WorkDirectory& work, InputListing listing) {
  if (!listing.usage_problem.empty()) return fail(Errc::kInvalidArgument, listing.usage_problem);
  return InputChoice(console, job, work, std::move(listing)).choose();
}

CopyOptions options_for_table(CopyOptions options, const InputTable& table) {
  options.tables = {table.name};
  options.types = table.types.value_or(options.types);
  options.key = table.key.value_or(options.key);
  return options;
}

std::vector<std::string> paths_of_table(const InputTable& table) {
  std::vector<std::string> paths;
  paths.reserve(table.files.size());
  for (const InputFile& file : table.files) paths.push_back(percent_decoded(file.path));
  return paths;
}

void read_only_table(CopyJob& job, const InputTable& table, const fs::path& list_file) {
  json::object& settings = job.request.source.plugin_config;
  settings["list_file"] = config_literal(list_file.string());
  job.input.is_named_by_file = table.is_named_by_file;
  if (job.source.kind != CopyAddress::Kind::kLocal) return;
  job.source.path = table.source_path;
  job.paths = paths_of_table(table);
  const std::vector<InputFile>& files = table.files;
  const auto unpacked = std::ranges::find_if(files, &InputFile::is_unpacked);
  if (unpacked == files.end()) return;
  json::array& patterns =
      std::ranges::all_of(files, &InputFile::is_unpacked) ? settings["paths"].emplace_array() : settings["paths"].as_array();
  const fs::path directory = fs::path(percent_decoded(unpacked->path)).parent_path();
  patterns.emplace_back(config_literal(literal_pattern(directory.string()) + "/*"));
}

bool has_unpacked_files(const InputTable& table) {
  return std::ranges::any_of(table.files, &InputFile::is_unpacked);
}

std::vector<std::string> shown_files_of(const InputTable& table) {
  std::vector<std::string> names(table.files.size());
  std::ranges::transform(table.files, names.begin(), &InputFile::shown);
  return names;
}

std::vector<std::string> names_of_tables(const std::vector<InputTable>& tables) {
  std::vector<std::string> names(tables.size());
  std::ranges::transform(tables, names.begin(), &InputTable::name);
  return names;
}

std::string listed_names(const std::vector<std::string>& names) {
  const std::span shown(names.data(), std::min(names.size(), kListedNamesMax));
  return fmt::format("{}{}", fmt::join(shown, ", "),
                     names.size() > shown.size() ? fmt::format(" and {} more", names.size() - shown.size()) : "");
}

json::object InputReport::to_json() const {
  json::array files;
  for (const SkippedFile& file : skipped) files.emplace_back(json::object{{"file", file.shown}, {"reason", file.reason}});
  return {{"tables", tables}, {"skipped", std::move(files)}};
}

std::string InputReport::skipped_text() const {
  std::map<std::string, std::vector<std::string>> by_reason;
  for (const SkippedFile& file : skipped) by_reason[file.reason].push_back(file.shown);
  std::string text;
  for (const auto& [reason, files] : by_reason) text += printable(fmt::format("Skipped {}: {}.", listed_names(files), reason)) + '\n';
  return text;
}

}  // namespace sluice::app
