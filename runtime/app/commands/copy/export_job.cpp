// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/export_job.hpp"

#include <algorithm>

#include <fnmatch.h>
#include <unistd.h>

#include <fmt/format.h>

#include "runtime/app/commands/copy/sqlite_address.hpp"

namespace sluice::app {
namespace fs = std::filesystem;
namespace json = boost::json;
namespace {

constexpr const char* kQueryTableName = "query";
constexpr int kExportColumnsMax = 20'000;

bool matches_pattern(const std::string& pattern, const std::string& path) {
  return fnmatch(pattern.c_str(), path.c_str(), pattern.contains("**") ? 0 : FNM_PATHNAME) == 0;
}

Result<void> check_one_file(const CopyJob& job) {
  const CopyOptions& options = job.options;
  if (options.follow || options.append || !options.save.empty())
    return fail(Errc::kInvalidArgument,
                "a file is written once and whole; --follow, --append and --save need a directory as the destination");
  if (options.tables.size() > 1) return fail(Errc::kInvalidArgument, "a file holds one table; pass --table once, or copy to a directory");
  if (job.writes_standard_output()) {
    const bool is_text = job.file_format != "parquet" && (options.compression.empty() || options.compression == "none");
    if (is_text || isatty(STDOUT_FILENO) == 0) return {};
    return fail(Errc::kInvalidArgument, "Parquet and compressed output are not text; redirect the output, or name a file");
  }
  const std::string& output = job.destination.path;
  const auto overlap = [&] {
    return fail(Errc::kInvalidArgument, fmt::format("{} overlaps the source; choose another destination", job.destination.shown));
  };
  if (job.destination.kind == CopyAddress::Kind::kS3) {
    const std::string& input = job.source.path;
    if (job.source.kind != job.destination.kind || job.source.settings.at("bucket") != job.destination.settings.at("bucket")) return {};
    if (input.empty() || output.starts_with(input + "/") || output == input || matches_pattern(input, output)) return overlap();
    return {};
  }
  std::error_code ignored;
  if (output.starts_with("/dev/std") || (fs::exists(output, ignored) && !fs::is_regular_file(output, ignored)))
    return fail(Errc::kInvalidArgument, fmt::format("{} is not a regular file; write to - and redirect the output", job.destination.shown));
  const auto includes_output = [&](const std::string& input) {
    return fs::equivalent(input, output, ignored) || output.starts_with(fs::weakly_canonical(input, ignored).string() + "/") ||
           matches_pattern(input, output);
  };
  if (job.source.is_spooled || std::ranges::none_of(job.paths, includes_output)) return {};
  return overlap();
}

Result<void> check_sqlite_export(const CopyJob& job) {
  const CopyOptions& options = job.options;
  if (job.destination.is_database() || options.follow || job.paths.size() > 1)
    return fail(Errc::kInvalidArgument, "a SQLite source is read alone and once, into a file, a directory or standard output");
  if (options.tables.size() == 1 || !options.query.empty()) return {};
  return fail(Errc::kInvalidArgument, "select one table or view of the SQLite database with --table, or pass --query");
}

json::object csv_settings(const CopyJob& job) {
  // A directory whose CSV only --destination-option asks for has always had the sink's own default.
  const bool escapes = job.options.spreadsheet || (!job.output.is_one_file && job.options.format != "csv");
  return {{"delimiter", std::string(1, job.output.delimiter)}, {"escape_formulas", escapes}};
}

JobEnd local_file_end(const CopyJob& job) {
  JobEnd end{.plugin = "file_sink", .plugin_config = {{"export", job.file_format}, {"csv", csv_settings(job)}}};
  if (!job.output.compression.empty())
    end.plugin_config[job.file_format == "parquet" ? "export_codec" : "export_compression"] = job.output.compression;
  return end;
}

void set_directory(const CopyJob& job, json::object& settings) {
  std::string prefix;
  if (job.destination.kind == CopyAddress::Kind::kLocal) {
    settings["directory"] = config_literal(job.destination.path);
    settings["bucket"] = settings["url"] = nullptr;
  } else if (!job.destination.path.empty()) {
    prefix = job.destination.path + "/";
  }
  settings["path_template"] = config_literal(prefix + (job.source.is_database() ? "{table}" : job.table));
  settings["state_prefix"] = config_literal(prefix + "_sluice");
  settings["mode"] = job.source.is_database() && !job.options.follow ? "snapshot" : "append";
}

}  // namespace

CopyAddress standard_output_address() {
  return {.shown = "standard output", .path = "-", .identity = "-"};
}

Result<void> choose_export(CopyJob& job) {
  const CopyOptions& options = job.options;
  job.reads_sqlite = !job.source.is_spooled && as_sqlite_address(job.source).kind == CopyAddress::Kind::kSqlite;
  if (job.reads_sqlite) SLUICE_CHECK(check_sqlite_export(job));
  if (!job.destination.is_database()) {
    SLUICE_TRY(job.output, choose_output(job.destination, options));
    const json::value* const format = job.given_sink.if_contains("format");
    if (!job.output.is_one_file && format != nullptr && format->is_string()) job.output.format = format->get_string();
  } else if (!options.compression.empty()) {
    return fail(Errc::kInvalidArgument, "--compression applies only to the files that are written; a compressed input needs no option");
  }
  if (job.output.is_one_file) {
    job.file_format = job.output.format;
    SLUICE_CHECK(check_one_file(job));
    job.table = job.destination.shown;
  }
  if (job.reads_sqlite) job.paths.clear();
  if (options.spreadsheet && job.output.format != "csv")
    return fail(Errc::kInvalidArgument, "--spreadsheet applies only to an export as CSV");
  if (options.query.empty()) return {};
  if (job.destination.is_database() || (!job.source.is_database() && !job.reads_sqlite))
    return fail(Errc::kInvalidArgument, "--query reads a database, and writes to a file, a directory or standard output");
  if (options.tables.size() > 1) return fail(Errc::kInvalidArgument, "with --query, --table names the result; pass it once");
  if (options.tables.empty()) job.table = kQueryTableName;
  return {};
}

JobEnd file_sink_end(const CopyJob& job) {
  const OutputChoice& output = job.output;
  if (output.is_one_file && job.destination.kind == CopyAddress::Kind::kLocal) return local_file_end(job);
  JobEnd end{.plugin = "s3_sink", .plugin_config = job.destination.settings};
  json::object& settings = end.plugin_config;
  settings["format"] = output.format;
  settings["compression"] = nullptr;
  settings["existing_files"] = job.options.replace ? "replace" : job.options.append ? "keep" : "fail";
  if (output.is_one_file) {
    settings["export_key"] = config_literal(job.destination.path);
    settings["path_template"] = "";
  } else {
    set_directory(job, settings);
  }
  if (output.format == "parquet") {
    // With the sink's default, a copy at full speed needs almost 200 MiB.
    json::object parquet{{"row_group_size", "8MiB"}};
    if (output.is_one_file) parquet["max_columns"] = kExportColumnsMax;
    if (!output.compression.empty()) parquet["codec"] = output.compression;
    settings["parquet"] = std::move(parquet);
  } else if (!output.compression.empty() && output.compression != "none") {
    settings["compression"] = output.compression;
  } else if (output.format == "jsonl" && !output.is_one_file && !job.source.is_database() && !job.source.is_plugin()) {
    settings["format"] = "raw";  // as in earlier releases, whose scripts read the extension .txt
  }
  if (output.format == "csv") settings["csv"] = csv_settings(job);
  return end;
}

void apply_export(CopyJob& job) {
  const CopyOptions& options = job.options;
  if (job.destination.is_database() || options.follow) return;
  if (job.reads_sqlite) job.request.source = {.plugin = "sqlite_source", .plugin_config = {{"path", config_literal(job.source.path)}}};
  boost::json::object& source = job.request.source.plugin_config;
  const std::string name = options.tables.empty() ? kQueryTableName : config_literal(options.tables.front());
  // Exported text is what the server prints.
  if (job.source.kind == CopyAddress::Kind::kPostgres && job.output.format != "parquet") source["trim_padding"] = false;
  if (!options.query.empty()) source["query"] = config_literal(options.query);
  if (job.reads_sqlite) {
    source["table"] = options.query.empty() ? name : "";
  } else if (!options.query.empty()) {
    source["tables"] = nullptr;
    source["query_name"] = name;
    if (job.source.kind == CopyAddress::Kind::kMysql) source["timeout"] = "24h";
  } else if (job.source.is_sql() && !options.tables.empty()) {
    source["views"] = true;
  }
}

void stage_files(const CopyJob& job, const CopyAttempt& attempt, JobRequest& request) {
  if (!job.fills_directory_once()) return;
  boost::json::object& settings = request.sink.plugin_config;
  if (settings.contains("object_template") || settings["mode"] == "upsert") return;
  // A command without --replace or --append resumes an attempt that had one.
  if (settings["existing_files"] == "fail" && (attempt.replaces || attempt.appends))
    settings["existing_files"] = attempt.replaces ? "replace" : "keep";
  // In a bucket, staging needs the permission to delete, which only --replace requires.
  settings.emplace("staged", job.destination.kind == CopyAddress::Kind::kLocal || attempt.replaces);
}

}  // namespace sluice::app
