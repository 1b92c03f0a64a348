// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/load_options.hpp"

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/copy/bad_rows.hpp"
#include "runtime/app/commands/copy/load_survey.hpp"
#include "runtime/app/commands/online/json_text.hpp"

namespace sluice::app {
namespace json = boost::json;

std::string setting_against_plan(const CopyJob& job) {
  if (!job.is_sql_load()) return "";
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

const char* unplanned_mode(const CopyOptions& options) {
  return options.replace ? "replace" : options.append ? "append" : "create";
}

Result<void> check_load_options(const CopyJob& job) {
  const CopyOptions& options = job.options;
  if (plan_options(options).empty()) return {};
  const bool needs_sql = options.upsert || !options.key.empty() || !options.bad_rows.empty();
  const char* const names = needs_sql ? "--upsert, --key and --bad-rows" : "--type and --snake-case";
  if (!job.reads_files_once() || !options.save.empty())
    return fail(Errc::kInvalidArgument, fmt::format("{} apply only to a copy of files, without --follow and --save", names));
  if (needs_sql && !job.is_sql_load())
    return fail(Errc::kInvalidArgument, fmt::format("{} need PostgreSQL, MySQL or SQLite as the destination", names));
  if (const std::string setting = setting_against_plan(job); !setting.empty())
    return fail(Errc::kInvalidArgument, fmt::format("{} cannot be combined with this --destination-option {}", names, setting));
  return options.bad_rows.empty() ? Result<void>() : check_bad_rows_file(job);
}

}  // namespace sluice::app
