// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/saved_job.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/copy/input_tables.hpp"
#include "runtime/app/commands/copy/load_options.hpp"
#include "runtime/app/commands/copy/table_name.hpp"
#include "runtime/base/printable.hpp"

namespace sluice::app {
namespace {

// A job reads every matching file as it is, into one table. `job` becomes the load of the input's table.
Result<void> check_job_reads_same_files(const Console& console, CopyJob& job, const WorkDirectory& work, InputListing listing) {
  const auto refuse = [](const std::string& text, const char* hint) {
    return fail(Error(Errc::kInvalidArgument, text + "; nothing was saved").with("hint", hint));
  };
  if (std::ranges::any_of(listing.tables, has_unpacked_files)) {
    return refuse(fmt::format("a job cannot read the archives and workbooks of {}", job.source.shown),
                  "Unpack an archive and save a sheet as CSV, or repeat the copy itself with --new-files or --follow.");
  }
  SLUICE_TRY(const InputTables tables, choose_input_tables(console, job, work, std::move(listing)));
  if (!tables.several.empty()) {
    return refuse(
        fmt::format("{} has several tables ({}), which a job would merge", job.source.shown, listed_names(names_of_tables(tables.several))),
        "Save a job for the files of each table, or merge them with --one-table.");
  }
  std::vector<std::string> skipped(job.input.report.skipped.size());
  std::ranges::transform(job.input.report.skipped, skipped.begin(), &SkippedFile::shown);
  if (skipped.empty()) return {};
  return refuse(fmt::format("a job would also read {}, which the copy skips", listed_names(skipped)),
                "Pass a file or a quoted glob that matches only the table's files.");
}

// A copy knows a table by its content. A job must also expect a log, so it needs a name such as *.csv, or an evident header.
void check_format_is_named(const CopyJob& job, const std::vector<std::string>& files, std::vector<std::string>& warnings) {
  const auto unnamed = std::ranges::find_if(files, [](const std::string& file) {
    const std::string extension = file.substr(without_data_extension(file).size());
    return extension.empty() || extension.starts_with(".txt") || extension == ".gz" || extension == ".zst";
  });
  if (unnamed == files.end() || !job.destination.is_database() || !job.options.format.empty() || job.given_source.contains("format"))
    return;
  warnings.push_back(fmt::format("the job may read {} as lines of text; if it is a table, save again with --format csv", *unnamed));
}

// The files may not exist yet, or only the service may be able to read them, so an input that cannot be listed is only a warning.
Result<void> check_input(const Console& console, CopyJob job, const config::Environment& environment, std::vector<std::string>& warnings) {
  if (follows_by_loads(job)) job.options.follow = false;
  if (!may_hold_several_tables(job)) {
    if (job.reads_files_once()) check_format_is_named(job, {job.source.path}, warnings);
    return {};
  }
  const auto work = WorkDirectory::open(job.key(), environment);
  Result<InputListing> listing = work ? list_input_tables(console, job, **work) : Result<InputListing>(fail(work.error()));
  const bool is_refused = !listing && listing.error().is(Errc::kInvalidArgument);
  if (!listing && !is_refused)
    warnings.push_back(fmt::format("the job reads all files into one table, and they were not checked: {}", listing.error().message()));
  if (listing && listing->tables.size() == 1 && !listing->tables.front().columns.empty())
    check_format_is_named(job, shown_files_of(listing->tables.front()), warnings);
  Result<void> checked = listing      ? check_job_reads_same_files(console, job, **work, *std::move(listing))
                         : is_refused ? Result<void>(fail(listing.error()))
                                      : Result<void>();
  if (work) (*work)->remove_if_unused();
  return checked;
}

}  // namespace

Result<ExitCode> save_copy_job(const Console& console, const CopyJob& job, const config::Environment& environment) {
  std::vector<std::string> warnings;
  if (const Result<void> repeatable = check_input(console, job, environment, warnings); !repeatable) {
    console.report(repeatable.error());
    return ExitCode::kUsage;
  }
  SLUICE_TRY(JobPlan plan, plan_job(*job.make_catalog(), job.request));
  std::erase_if(plan.directories, [](const std::filesystem::path& directory) { return directory != "connectors.d"; });
  SLUICE_CHECK(write_job(plan, job.options.save));
  boost::json::array files;
  boost::json::array variables;
  std::string text;
  for (const JobFile& file : plan.files) {
    files.emplace_back((job.options.save / file.path).string());
    text += fmt::format("Created {}\n", printable((job.options.save / file.path).string()));
  }
  text += fmt::format("\nNothing was copied. In {}, run:\n  sluice run{}\n", printable(job.options.save.string()),
                      job.options.follow ? "" : " --until-drained --strict");
  for (const auto& [variable, secret] : job.secrets) {
    variables.emplace_back(variable);
    text += fmt::format("A secret is not saved. Set {} first.\n", variable);
  }
  if (job.can_keep_rows() && !job.options.replace) {
    text += "The saved job refuses an existing table that has rows.\n";
  } else if (job.destination.is_database()) {
    text += fmt::format("The saved job {} the rows of existing tables.\n", job.can_append() ? "adds to" : "replaces");
  }
  for (const std::string& warning : console.json() ? std::vector<std::string>() : warnings) console.warn("warning: " + warning);
  console.print_result(boost::json::object{{"files", files}, {"variables", variables}, {"warnings", as_json(warnings)}}, text);
  return ExitCode::kOk;
}

}  // namespace sluice::app
