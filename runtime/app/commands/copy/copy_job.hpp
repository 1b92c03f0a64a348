// SPDX-License-Identifier: Apache-2.0
// Translates the arguments of `sluice copy` into a request for the job planner.
#pragma once

#include <string>
#include <vector>

#include "runtime/app/commands/copy/address.hpp"
#include "runtime/app/commands/copy/copy.hpp"
#include "runtime/app/commands/copy/output_name.hpp"
#include "runtime/app/commands/copy/url_connector.hpp"
#include "runtime/app/commands/copy/work_directory.hpp"
#include "runtime/app/commands/init/job_plan.hpp"

namespace sluice::app {

// The files of an input, by their use.
struct InputReport {
  boost::json::object tables{};  // the files of each
  std::vector<SkippedFile> skipped{};

  [[nodiscard]] boost::json::object to_json() const;
  // A line for each reason.
  [[nodiscard]] std::string skipped_text() const;
};

// What choose_input_tables() or a parent has found out about a job's files.
struct CopyInput {
  bool lacks_name = false;        // the job's `table` is a placeholder, unless the input has several tables
  bool is_named_by_file = false;  // the user has not spelt the name in `options.tables`
  InputReport report{};
  std::filesystem::path directory{};  // of a child; see table_loads.hpp
};

// Gives a child copy the edition of a move that an earlier release began, so that all its tables get the same types.
inline constexpr const char* kEditionVariable = "SLUICE_COPY_EDITION";

struct CopyJob {
  CopyOptions options{};
  CopyAddress source{};
  CopyAddress destination{};
  UrlConnector sink{};               // of a declared destination
  UrlConnector reader{};             // of a kPlugin source
  std::vector<std::string> paths{};  // of a local source
  std::string schema{};              // with `table`, the destination of files; both are empty for a database source
  std::string table{};
  OutputChoice output{};               // unless the destination is a database
  std::string file_format{};           // if the destination is one file, one object or standard output
  bool reads_sqlite = false;           // the source is kLocal, and has no `paths`
  JobRequest request{};                // the job as --save writes it
  boost::json::object given_source{};  // the settings of --source-option
  boost::json::object given_sink{};

  CopyInput input{};
  config::Environment secrets{};  // from the arguments, by the variable that `request` references

  [[nodiscard]] bool reads_files() const { return !source.is_database() && !source.is_plugin() && !reads_sqlite; }
  [[nodiscard]] bool reads_files_once() const { return reads_files() && !options.follow; }
  [[nodiscard]] bool writes_standard_output() const { return options.rest.back() == "-"; }
  [[nodiscard]] bool fills_directory_once() const { return !destination.is_database() && file_format.empty() && !options.follow; }
  [[nodiscard]] bool is_sql_load() const { return reads_files_once() && destination.is_sql(); }
  [[nodiscard]] bool follows_database() const { return options.follow && source.is_database(); }
  // Whether a database goes to a sink that is no mirror, and therefore stores the change events themselves.
  [[nodiscard]] bool logs_changes() const { return source.is_database() && destination.is_declared() && !sink.is_mirror(); }
  [[nodiscard]] bool can_append() const { return !source.is_database() || logs_changes(); }
  [[nodiscard]] bool can_replace() const {
    return !destination.is_declared() || (source.is_database() ? sink.is_mirror() : sink.has_load_target());
  }
  // Whether the sink is a mirror with the setting `keep_existing_rows`.
  [[nodiscard]] bool can_keep_rows() const;
  [[nodiscard]] bool lacks_keep_rows_setting() const { return source.is_database() && destination.is_declared() && !can_keep_rows(); }
  // Whether the destination stores a row twice if a resumed copy sends it again.
  [[nodiscard]] bool repeats_rows() const;
  // `copy_dir` is where it places the plugins that it loads.
  [[nodiscard]] std::shared_ptr<plugin::PluginCatalog> make_catalog(const std::filesystem::path& copy_dir = {}) const;
  // The start of the key of each attempt's sink. It is equal for all copies of files into one table.
  [[nodiscard]] std::string run_prefix() const;
  // Equal for two commands that copy the same data to the same place.
  [[nodiscard]] std::string key() const;
  // An unfinished copy resumes with the defaults that it began with.
  [[nodiscard]] std::int64_t edition_of(const CopyAttempt& attempt) const;
  // The request for a run in a work directory. `attempt.run` becomes the sink's key, under which the destination stores its offsets.
  [[nodiscard]] JobRequest request_for_run(const CopyAttempt& attempt) const;
};

// Every error is a usage error.
[[nodiscard]] Result<CopyJob> make_copy_job(const CopyOptions& options, const config::Environment& environment);

}  // namespace sluice::app
