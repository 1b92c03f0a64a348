// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/input_tables.hpp"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <boost/json.hpp>

#include "runtime/app/commands/copy/advice.hpp"
#include "runtime/app/commands/copy/column_names.hpp"
#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/commands/copy/input_files.hpp"
#include "runtime/app/commands/copy/load_files.hpp"
#include "runtime/app/commands/copy/load_options.hpp"
#include "runtime/app/commands/copy/staged_file.hpp"
#include "runtime/app/commands/copy/table_name.hpp"
#include "runtime/app/commands/online/json_text.hpp"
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

std::string input_string(const json::value& object, std::string_view member) {
  const json::value& value = value_field(object, member);
  return value.is_string() ? std::string(value.get_string()) : "";
}

bool is_unpacked_input(const json::value& file) {
  return value_field(file, "is_unpacked") == true;
}

bool has_unpacked_files(const json::value& table) {
  return std::ranges::any_of(array_field(table, "files"), is_unpacked_input);
}

json::array shown_files_of(const json::value& table) {
  json::array names;
  for (const json::value& file : array_field(table, "files")) names.push_back(value_field(file, "shown"));
  return names;
}

bool is_pattern_or_list(const CopyJob& job) {
  std::error_code ignored;
  return job.paths.size() > 1 ||
         (job.source.path.find_first_of(kCopyWildcards) != std::string::npos && !fs::exists(job.source.path, ignored));
}

bool may_hold_several_tables(const CopyJob& job) {
  std::error_code ignored;
  if (!job.reads_files_once()) return false;
  if (is_pattern_or_list(job)) return true;
  if (job.paths.empty()) return without_data_extension(job.source.path) == job.source.path;
  return !fs::is_regular_file(job.paths.front(), ignored) || is_zip_file(job.paths.front());
}

// An earlier release has begun to load all files into one table.
Result<bool> has_undivided_attempt(const CopyJob& job, const WorkDirectory& work, const std::string& digest) {
  std::error_code ignored;
  SLUICE_TRY(const std::optional<CopyAttempt> earlier, work.attempt());
  return earlier && earlier->input == digest && !job.options.fresh && !fs::exists(work.path() / kInputListFile, ignored);
}

Result<json::value> ask_for_input_tables(const Console& console, CopyJob job, const WorkDirectory& work) {
  CopyEndpoints endpoints(job, work);
  CopyState state{.console = console, .job = job, .work = work, .endpoints = endpoints};
  state.attempt = {.run = "copy_listing", .slot = work.slot_name(), .edition = job.request.edition};
  if (!job.file_format.empty()) std::ignore = make_staged_file(state)->adopt();
  SLUICE_CHECK(state.configure());
  SLUICE_CHECK(endpoints.check_source());
  const bool merges = job.options.one_table || job.source.shown.ends_with("/**") || !setting_against_plan(job).empty();
  // The source knows a file by its resolved path.
  std::error_code ignored;
  const fs::path directory = fs::weakly_canonical(work.path(), ignored) / "unpacked";
  SLUICE_TRY(json::value listing, endpoints.act(endpoints.source(), "source", "survey",
                                                {{"lists_tables", true},
                                                 {"merges", merges},
                                                 {"skips_unfinished", selects_files(job.options)},
                                                 {"unpack_directory", directory.string()}}));
  if (const json::value& problem = value_field(listing, "problem"); !problem.is_null()) return fail(survey_failure(job.options, problem));
  return listing;
}

// A destination may ignore case and punctuation.
std::string comparable_table_name(const std::string& name) {
  const std::string words = snake_case_name(name);
  return words.empty() ? name : words;
}

// Tables whose names collide are named after the path of their first file, and then numbered.
void name_input_tables(const CopyJob& job, json::array& tables) {
  std::map<std::string, int> uses;
  for (const json::value& table : tables) ++uses[comparable_table_name(input_table_name(input_string(table, "name"), job))];
  std::set<std::string> taken;
  for (json::value& table : tables) {
    std::string base = input_string(table, "name");
    if (uses[comparable_table_name(input_table_name(base, job))] > 1) {
      base.clear();
      for (const fs::path& part : fs::path(input_string(array_field(table, "files").front(), "shown")))
        base += (base.empty() ? "" : "_") + without_input_extension(part);
    }
    std::string name = input_table_name(base, job);
    for (int number = 2; !taken.insert(comparable_table_name(name)).second; ++number)
      name = input_table_name(fmt::format("{}_{}", base, number), job);
    table.as_object()["name"] = name;
    table.as_object()["is_named_by_file"] = true;
  }
}

// A table is also known by the name of its only file or sheet.
const json::value* find_input_table(const json::array& tables, const std::string& name) {
  const std::string wanted = comparable_table_name(name);
  for (const bool by_file : {false, true}) {
    for (const json::value& table : tables) {
      const json::array& files = array_field(table, "files");
      if (by_file && files.size() > 1) continue;
      if (comparable_table_name(by_file ? input_string(files.front(), "shown") : input_string(table, "name")) == wanted) return &table;
    }
  }
  return nullptr;
}

// The tables that --table selects, with the user's spelling. Empty if one is unknown.
std::vector<json::value> selected_input_tables(const CopyJob& job, const json::array& tables) {
  std::vector<json::value> selected;
  std::set<const json::value*> seen;
  for (const std::string& given : job.options.tables) {
    const std::size_t dot = job.destination.kind == CopyAddress::Kind::kPostgres ? given.find('.') : std::string::npos;
    const json::value* const whole = find_input_table(tables, given);
    const json::value* const table = whole == nullptr && dot != std::string::npos ? find_input_table(tables, given.substr(dot + 1)) : whole;
    if (table == nullptr) return {};
    if (!seen.insert(table).second) continue;
    json::object& entry = selected.emplace_back(*table).as_object();
    if (whole != nullptr && given.find_first_of("./") != std::string::npos) continue;
    entry["name"] = given;
    entry["is_named_by_file"] = false;
  }
  return selected;
}

json::array names_of_tables(const std::vector<json::value>& tables) {
  json::array names;
  for (const json::value& table : tables) names.push_back(table.at("name"));
  return names;
}

// --type and --key apply to the tables that have the column. If none has it, each load reports that.
void divide_column_options(const CopyOptions& options, std::vector<json::value>& tables) {
  const auto has_column = [](const json::value& table, const std::string& name) {
    const auto columns = json::value_to<std::vector<std::string>>(table.at("columns"));
    const auto matches = match_column_names({name}, columns);
    return columns.empty() || !matches || matches->front().has_value();
  };
  const auto applies = [&](const json::value& table, const std::string& name) {
    return has_column(table, name) || std::ranges::none_of(tables, [&](const json::value& other) { return has_column(other, name); });
  };
  for (json::value& table : tables) {
    json::array types;
    for (const std::string& type : options.types) {
      if (applies(table, type.substr(0, type.rfind('=')))) types.emplace_back(type);
    }
    const bool has_key = std::ranges::all_of(options.key, [&](const std::string& name) { return applies(table, name); });
    table.as_object()["types"] = std::move(types);
    table.as_object()["key"] = has_key ? json::value_from(options.key) : json::array();
  }
}

// The destination is one file, or a --destination-option names the table.
Result<void> check_destinations_differ(const CopyJob& job, const std::vector<json::value>& tables) {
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
  InputChoice(const Console& console, CopyJob& job, const WorkDirectory& work, const json::value& listing)
      : console_(console), job_(job), work_(work), all_(array_field(listing, "tables")) {
    name_input_tables(job_, all_);
    for (json::value& table : all_) {
      table.as_object()["source_path"] = job_.source.path;
      if (table.at("is_hidden") != true) visible_.push_back(table);
    }
    for (const json::value& file : array_field(listing, "skipped")) skip(input_string(file, "shown"), input_string(file, "reason"));
  }

  Result<InputTables> choose() && {
    std::vector<json::value> chosen = all_.size() > 1 ? selected_input_tables(job_, all_) : std::vector<json::value>();
    const bool is_selected = !chosen.empty();
    if (!is_selected) {
      SLUICE_TRY(chosen, unselected());
    }
    for (const json::value& table : all_) {
      const auto is_same = [&](const json::value& other) { return other.at("files").at(0) == table.at("files").at(0); };
      if (is_selected ? std::ranges::any_of(chosen, is_same) : table.at("is_hidden") != true) continue;
      for (const json::value& file : array_field(table, "files"))
        skip(input_string(file, "shown"),
             is_selected ? "--table does not select it" : "the sheet is hidden, and --table does not select it");
    }
    if (chosen.empty() && !skipped_.empty())
      return fail(copy_failure("source", "", fmt::format("{} holds no table. {}", job_.source.shown, skipped_text(' ')), ""));
    SLUICE_TRY(const bool keeps_name, keeps_earlier_table(console_, job_, work_, chosen));
    // After a partial failure, the user may have removed all tables but one, which has been loaded under its own name.
    std::error_code ignored;
    const bool continues = !chosen.empty() && !job_.options.fresh && fs::exists(work_.path() / "tables", ignored);
    if (chosen.size() > 1 || continues) return several(std::move(chosen));
    if (!is_selected && !keeps_name) SLUICE_CHECK(check_table_is_named(job_));
    if (!chosen.empty()) SLUICE_CHECK(load_here(chosen.front(), is_selected || keeps_name));
    return InputTables();
  }

 private:
  void skip(const std::string& file, const std::string& reason) { skipped_.push_back(json::object{{"file", file}, {"reason", reason}}); }

  [[nodiscard]] std::string skipped_text(char separator) const {
    std::string text = skipped_files_text({{"skipped", skipped_}});
    text.pop_back();
    std::ranges::replace(text, '\n', separator);
    return text;
  }

  // A user who picks the files and names their table or output file has decided, but a typing error must not merge a directory.
  [[nodiscard]] Result<std::vector<json::value>> unselected() const {
    const std::vector<std::string>& given = job_.options.tables;
    const bool joins_files = !job_.file_format.empty() && is_pattern_or_list(job_) && std::ranges::none_of(visible_, has_unpacked_files);
    if ((given.empty() && !joins_files) || visible_.size() <= 1) return visible_;
    if (given.size() > 1 || !is_pattern_or_list(job_) || std::ranges::any_of(visible_, has_unpacked_files)) {
      return fail(Error(Errc::kInvalidArgument, fmt::format("{} has several tables, and --table {} does not select among them",
                                                            job_.source.shown, fmt::join(given, " --table ")))
                      .with("its tables", fmt::to_string(fmt::join(
                                              json::value_to<std::vector<std::string>>(json::value(names_of_tables(visible_))), ", ")))
                      .with("hint", "Pass their names, or add --one-table to load all files into one table."));
    }
    json::value merged = visible_.front();
    json::array& files = merged.at("files").emplace_array();
    for (const json::value& table : visible_)
      files.insert(files.end(), array_field(table, "files").begin(), array_field(table, "files").end());
    return std::vector{merged};
  }

  Result<InputTables> several(std::vector<json::value> tables) {
    if (tables.size() > 1) SLUICE_CHECK(check_destinations_differ(job_, tables));
    divide_column_options(job_.options, tables);
    json::object files;
    Table text({"TABLE", "FILES"});
    for (const json::value& table : tables) {
      files[table.at("name").as_string()] = shown_files_of(table);
      text.add({text_field(table, "name"), printable(listed_names(shown_files_of(table)))});
    }
    const json::object report{{"tables", files}, {"skipped", skipped_}};
    show(fmt::format("Plan: load {} from {}.\n{}{}", counted_noun(tables.size(), "table"), printable(job_.source.shown), text.text(),
                     skipped_files_text(report)));
    return InputTables{std::move(tables), report};
  }

  Result<void> load_here(json::value& table, bool is_selected) {
    if (is_selected) {
      const CopyAddress source = job_.source;
      SLUICE_TRY(job_, make_copy_job(options_for_table(job_.options, table), config::process_environment()));
      job_.source = source;
    } else {
      table.as_object()["is_named_by_file"] = false;
    }
    if (is_selected || !skipped_.empty() || has_unpacked_files(table)) {
      SLUICE_CHECK(files::write_atomically(work_.path() / kInputListFile, json::serialize(table), 0600));
      read_only_table(job_, table, work_.path() / kInputListFile);
    }
    const json::array files = shown_files_of(table);
    job_.input.report = {{"tables", json::object{{job_.table, files}}}, {"skipped", skipped_}};
    if (files.size() > 1 || !skipped_.empty() || has_unpacked_files(table))
      show(fmt::format("The rows come from {}.\n{}", printable(listed_names(files)), skipped_files_text(job_.input.report)));
    return {};
  }

  void show(const std::string& text) const {
    if (!console_.json()) fmt::print(job_.options.dry_run ? stdout : stderr, "{}", text);
  }

  const Console& console_;
  CopyJob& job_;
  const WorkDirectory& work_;
  json::array all_;
  std::vector<json::value> visible_;
  json::array skipped_;
};

}  // namespace

Result<json::value> list_input_tables(const Console& console, const CopyJob& job, const WorkDirectory& work) {
  if (!may_hold_several_tables(job)) return json::value();
  // This also refuses the files that the source would pass over.
  SLUICE_TRY(const std::string digest, job.paths.empty() ? Result<std::string>("") : digest_of_input(job));
  SLUICE_TRY(const bool resumes, has_undivided_attempt(job, work, digest));
  return resumes ? Result<json::value>() : ask_for_input_tables(console, job, work);
}

Result<InputTables> choose_input_tables(const Console& console, CopyJob& job, const WorkDirectory& work, const json::value& listing) {
  return InputChoice(console, job, work, listing).choose();
}

CopyOptions options_for_table(CopyOptions options, const json::value& table) {
  options.tables = {input_string(table, "name")};
  if (const json::value& types = value_field(table, "types"); types.is_array())
    options.types = json::value_to<std::vector<std::string>>(types);
  if (const json::value& key = value_field(table, "key"); key.is_array()) options.key = json::value_to<std::vector<std::string>>(key);
  return options;
}

std::vector<std::string> paths_of_table(const json::value& table) {
  std::vector<std::string> paths;
  for (const json::value& file : array_field(table, "files")) paths.push_back(percent_decoded(input_string(file, "path")));
  return paths;
}

void read_only_table(CopyJob& job, const json::value& table, const fs::path& list_file) {
  json::object& settings = job.request.source.plugin_config;
  settings["list_file"] = config_literal(list_file.string());
  job.input.is_named_by_file = value_field(table, "is_named_by_file") == true;
  if (job.source.kind != CopyAddress::Kind::kLocal) return;
  job.source.path = input_string(table, "source_path");
  job.paths = paths_of_table(table);
  const json::array& files = array_field(table, "files");
  const auto* const unpacked = std::ranges::find_if(files, is_unpacked_input);
  if (unpacked == files.end()) return;
  json::array& patterns = std::ranges::all_of(files, is_unpacked_input) ? settings["paths"].emplace_array() : settings["paths"].as_array();
  const fs::path directory = fs::path(percent_decoded(input_string(*unpacked, "path"))).parent_path();
  patterns.emplace_back(config_literal(literal_pattern(directory.string()) + "/*"));
}

std::string listed_names(const json::array& names) {
  std::vector<std::string_view> shown;
  for (std::size_t i = 0; i < std::min(names.size(), kListedNamesMax); ++i) shown.emplace_back(names[i].as_string());
  return fmt::format("{}{}", fmt::join(shown, ", "),
                     names.size() > shown.size() ? fmt::format(" and {} more", names.size() - shown.size()) : "");
}

std::string skipped_files_text(const json::object& report) {
  std::map<std::string, json::array> by_reason;
  for (const json::value& file : report.at("skipped").as_array()) by_reason[input_string(file, "reason")].push_back(file.at("file"));
  std::string text;
  for (const auto& [reason, files] : by_reason) text += printable(fmt::format("Skipped {}: {}.", listed_names(files), reason)) + '\n';
  return text;
}

}  // namespace sluice::app
