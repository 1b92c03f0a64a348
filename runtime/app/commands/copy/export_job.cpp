// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/export_job.hpp"

#include <algorithm>
#include <cctype>

#include <fnmatch.h>
#include <unistd.h>

#include <fmt/format.h>

#include "runtime/app/commands/copy/sqlite_address.hpp"
#include "runtime/app/commands/copy/table_name.hpp"

namespace sluice::app {
namespace fs = std::filesystem;
namespace {

constexpr const char* kQueryTableName = "query";

std::string export_extension(const CopyAddress& destination) {
  std::string extension = fs::path(destination.path).extension().string();
  for (char& c : extension) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return extension;
}

bool names_one_file(const CopyJob& job) {
  const CopyAddress& destination = job.destination;
  if (job.writes_standard_output()) return true;
  std::error_code ignored;
  if (destination.kind != CopyAddress::Kind::kLocal || destination.shown.ends_with('/') || fs::is_directory(destination.path, ignored))
    return false;
  const std::string name = fs::path(destination.path).filename().string();
  return job.options.format == "csv" || without_data_extension(name) != name || fs::exists(destination.path, ignored);
}

Result<std::string> export_format(const CopyJob& job) {
  const std::string& given = job.options.format;
  if (job.writes_standard_output()) return given.empty() ? "csv" : given;
  const std::string& shown = job.destination.shown;
  const std::string extension = export_extension(job.destination);
  if (extension == ".gz" || extension == ".zst")
    return fail(Errc::kInvalidArgument, fmt::format("cannot compress {}; write to - and pipe the output to gzip or zstd", shown));
  std::string named;
  if (extension == ".csv" || extension == ".tsv" || extension == ".psv") named = "csv";
  if (extension == ".jsonl" || extension == ".ndjson") named = "jsonl";
  if (extension == ".parquet") named = "parquet";
  if (named.empty() && given.empty())
    return fail(Errc::kInvalidArgument, fmt::format("the name {} does not end with .csv, .tsv, .jsonl or .parquet; pass --format", shown));
  if (!named.empty() && !given.empty() && named != given)
    return fail(Errc::kInvalidArgument, fmt::format("--format {} contradicts the name {}; it is the format that is written", given, shown));
  return named.empty() ? given : named;
}

Result<void> check_one_file(const CopyJob& job) {
  const CopyOptions& options = job.options;
  if (options.follow || options.append || !options.save.empty())
    return fail(Errc::kInvalidArgument,
                "a file is written once and whole; --follow, --append and --save need a directory as the destination");
  if (options.tables.size() > 1) return fail(Errc::kInvalidArgument, "a file holds one table; pass --table once, or copy to a directory");
  if (job.writes_standard_output()) {
    if (job.file_format != "parquet" || isatty(STDOUT_FILENO) == 0) return {};
    return fail(Errc::kInvalidArgument, "Parquet is not text; redirect the output, or name a file");
  }
  const std::string& output = job.destination.path;
  std::error_code ignored;
  if (output.starts_with("/dev/std") || (fs::exists(output, ignored) && !fs::is_regular_file(output, ignored)))
    return fail(Errc::kInvalidArgument, fmt::format("{} is not a regular file; write to - and redirect the output", job.destination.shown));
  const auto includes_output = [&](const std::string& input) {
    return fs::equivalent(input, output, ignored) || output.starts_with(fs::weakly_canonical(input, ignored).string() + "/") ||
           fnmatch(input.c_str(), output.c_str(), input.contains("**") ? 0 : FNM_PATHNAME) == 0;
  };
  if (job.source.is_spooled || std::ranges::none_of(job.paths, includes_output)) return {};
  return fail(Errc::kInvalidArgument, fmt::format("{} overlaps the source; choose another destination", job.destination.shown));
}

Result<void> check_sqlite_export(const CopyJob& job) {
  const CopyOptions& options = job.options;
  if (job.destination.is_database() || options.follow || job.paths.size() > 1)
    return fail(Errc::kInvalidArgument, "a SQLite source is read alone and once, into a file, a directory or standard output");
  if (options.tables.size() == 1 || !options.query.empty()) return {};
  return fail(Errc::kInvalidArgument, "select one table or view of the SQLite database with --table, or pass --query");
}

JobEnd one_file_end(const CopyJob& job) {
  const std::string extension = export_extension(job.destination);
  const char* const delimiter = extension == ".tsv" ? "\t" : extension == ".psv" ? "|" : ",";
  const boost::json::object csv{{"delimiter", delimiter}, {"escape_formulas", job.options.spreadsheet}};
  return {.plugin = "file_sink", .plugin_config = {{"export", job.file_format}, {"csv", csv}}};
}

}  // namespace

CopyAddress standard_output_address() {
  return {.shown = "standard output", .path = "-", .identity = "-"};
}

Result<void> choose_export(CopyJob& job) {
  const CopyOptions& options = job.options;
  job.reads_sqlite = !job.source.is_spooled && as_sqlite_address(job.source).kind == CopyAddress::Kind::kSqlite;
  if (job.reads_sqlite) SLUICE_CHECK(check_sqlite_export(job));
  if (names_one_file(job)) {
    SLUICE_TRY(job.file_format, export_format(job));
    SLUICE_CHECK(check_one_file(job));
    job.table = job.destination.shown;
  }
  if (job.reads_sqlite) job.paths.clear();
  if (options.spreadsheet && job.file_format != "csv")
    return fail(Errc::kInvalidArgument, "--spreadsheet applies only to the export of a CSV file");
  if (options.query.empty()) return {};
  if (job.destination.is_database() || (!job.source.is_database() && !job.reads_sqlite))
    return fail(Errc::kInvalidArgument, "--query reads a database, and writes to a file, a directory or standard output");
  if (options.tables.size() > 1) return fail(Errc::kInvalidArgument, "with --query, --table names the result; pass it once");
  if (options.tables.empty()) job.table = kQueryTableName;
  return {};
}

void apply_export(CopyJob& job) {
  const CopyOptions& options = job.options;
  if (job.destination.is_database() || options.follow) return;
  if (!job.file_format.empty()) job.request.sink = one_file_end(job);
  if (job.reads_sqlite) job.request.source = {.plugin = "sqlite_source", .plugin_config = {{"path", config_literal(job.source.path)}}};
  boost::json::object& source = job.request.source.plugin_config;
  const std::string name = options.tables.empty() ? kQueryTableName : config_literal(options.tables.front());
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
