// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "runtime/app/console.hpp"

namespace sluice::app {

struct CopyOptions {
  std::string source{};
  std::vector<std::string> rest{};  // further source files, as a shell expands a glob, and then the destination
  std::vector<std::string> tables{};
  std::vector<std::string> sheets{};  // SHEET[!RANGE][=TABLE], which the source reads
  std::string format{};
  std::string compression{};
  bool follow = false;
  bool replace = false;
  bool append = false;
  bool upsert = false;
  bool new_files = false;
  bool one_table = false;
  std::string file_column{};
  std::string round{};  // of a --follow that this load belongs to; see load_options.hpp
  std::vector<std::string> key{};
  std::vector<std::string> types{};  // COLUMN=TYPE
  bool with_schema = false;
  std::vector<std::string> type_rules{};  // make_copy_job() moves `types` here for --with-schema
  bool defer_foreign_keys = false;
  bool finish = false;
  bool snake_case = false;
  bool dry_run = false;
  std::filesystem::path bad_rows{};
  std::string query{};
  bool spreadsheet = false;
  bool fresh = false;
  int jobs = 4;  // the most connections that work at once on each database
  std::filesystem::path save{};
  std::vector<std::string> source_settings{};  // KEY=VALUE
  std::vector<std::string> destination_settings{};
  std::vector<std::filesystem::path> plugin_path{};
};

// `sluice copy`: plans a job and runs it in a private work directory. Call it on the main thread before any other thread exists. Once the
// job has started, the function does not return; see run_daemon().
[[nodiscard]] Result<ExitCode> run_copy(const Console& console, const CopyOptions& options);

}  // namespace sluice::app
