// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/load_options.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/copy/bad_rows.hpp"
#include "runtime/app/commands/copy/input_files.hpp"
#include "runtime/app/commands/copy/load_survey.hpp"
#include "runtime/app/commands/copy/table_name.hpp"
#include "runtime/app/commands/online/json_text.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

// They choose where a source starts or how it joins lines, which a load cannot repeat.
constexpr auto kStreamingSettings = std::to_array<std::string_view>({"start_from", "start_at", "ignore_older", "multiline", "discovery"});

bool writes_files_to_sql(const CopyJob& job) {
  return job.reads_files() && job.destination.is_sql();
}

std::string_view setting_for_streaming(const CopyJob& job) {
  for (const std::string& given : job.options.source_settings) {
    const auto* const found = std::ranges::find(kStreamingSettings, std::string_view(given).substr(0, given.find_first_of(".=")));
    if (found != kStreamingSettings.end()) return *found;
  }
  return "";
}

// The first given option that needs a plan.
const char* load_option_name(const CopyOptions& options) {
  if (options.upsert) return "--upsert";
  if (selects_files(options)) return "--new-files";
  if (!options.key.empty()) return "--key";
  if (!options.bad_rows.empty()) return "--bad-rows";
  return !options.types.empty() ? "--type" : options.snake_case ? "--snake-case" : "--file-column";
}

}  // namespace

std::string setting_against_plan(const CopyJob& job) {
  if (!writes_files_to_sql(job)) return "";
  const json::value settings = job.request.sink.plugin_config;
  const json::object usual{{"mode", "insert"},       {"create_tables", true},          {"create_scope", "all"},      {"payload_column", ""},
                           {"key_columns", nullptr}, {"ignore_unknown_fields", false}, {"follow_description", false}};
  for (const auto& each : usual) {
    const json::value& given = value_field(settings, each.key());
    if (!given.is_null() && given != each.value()) return std::string(each.key());
  }
  return text_field(settings, "table").contains('{') ? "table" : "";
}

bool routes_records(const CopyJob& job) {
  const json::value settings = job.request.sink.plugin_config;
  return text_field(settings, "table").contains('{') || value_field(settings, "follow_description") == true;
}

bool needs_several_commits(const CopyJob& job) {
  const json::value settings = job.request.sink.plugin_config;
  if (value_field(settings, "mode") == "cdc") return true;
  return job.destination.kind == CopyAddress::Kind::kMysql && routes_records(job) && value_field(settings, "create_tables") != false;
}

const char* load_mode(const CopyOptions& options) {
  return options.replace ? "replace" : options.upsert ? "upsert" : options.append || options.new_files ? "append" : "create";
}

bool follows_by_loads(const CopyJob& job) {
  return job.options.follow && writes_files_to_sql(job) && setting_against_plan(job).empty() && setting_for_streaming(job).empty();
}

Result<std::string> digest_of_input(const CopyJob& job) {
  if (!selects_files(job.options)) return input_digest(job.paths);
  // A folder may have no file today, but a misspelt path must not pass for one.
  for (const std::string& path : job.options.round.empty() ? job.paths : std::vector<std::string>()) {
    std::error_code ignored;
    const std::size_t wildcard = path.find_first_of(kCopyWildcards);
    const std::string fixed = wildcard == std::string::npos ? path : path.substr(0, path.rfind('/', wildcard) + 1);
    if (!std::filesystem::exists(path, ignored) && !std::filesystem::exists(fixed, ignored))
      return fail(Errc::kNotFound, fmt::format("no file found at {}", path));
  }
  return listing_digest(job.paths, /*checks=*/job.options.round.empty());
}

Result<void> check_load_options(const CopyJob& job) {
  const CopyOptions& options = job.options;
  if (plan_options(options).empty()) return {};
  const auto refuse = [&](const std::string& reason) { return fail(Errc::kInvalidArgument, load_option_name(options) + reason); };
  if (!job.reads_files()) return refuse(" applies only to a copy of files");
  const bool needs_sql = options.upsert || selects_files(options) || !options.key.empty() || !options.bad_rows.empty();
  if ((needs_sql || options.follow) && !job.destination.is_sql())
    return refuse(fmt::format("{} needs PostgreSQL, MySQL or SQLite as the destination", needs_sql ? "" : " with --follow"));
  if (const std::string setting = setting_against_plan(job); !setting.empty())
    return refuse(" cannot be combined with this --destination-option " + setting);
  if (const std::string_view setting = setting_for_streaming(job); !setting.empty() && (options.follow || options.new_files))
    return refuse(fmt::format(" cannot be combined with this --source-option {}", setting));
  return options.bad_rows.empty() ? Result<void>() : check_bad_rows_file(job);
}

}  // namespace sluice::app
