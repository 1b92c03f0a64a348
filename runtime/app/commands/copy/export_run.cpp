// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/export_run.hpp"

#include <cerrno>
#include <csignal>
#include <cstdio>

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/commands/copy/input_files.hpp"
#include "runtime/app/commands/copy/load_survey.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/printable.hpp"

namespace sluice::app {
namespace fs = std::filesystem;
namespace json = boost::json;
namespace {

constexpr std::size_t kExportPrintBytes = 256U << 10U;

// A reader that leaves early, such as `head`, ends the process as it would end `cat`.
Result<void> print_exported_file(int file, int output) {
  std::signal(SIGPIPE, SIG_DFL);
  std::string buffer(kExportPrintBytes, '\0');
  for (off_t offset = 0;;) {
    const ssize_t size = pread(file, buffer.data(), buffer.size(), offset);
    if (size == 0) return {};
    const ssize_t written = size < 0 ? size : write(output, buffer.data(), static_cast<std::size_t>(size));
    if (written >= 0) {
      offset += written;
    } else if (errno == EAGAIN || errno == EINTR) {
      pollfd writable{.fd = output, .events = POLLOUT, .revents = 0};
      poll(&writable, 1, -1);
    } else {
      return fail(errno_error(errno, "cannot write to standard output"));
    }
  }
}

}  // namespace

Error ExportRun::existing_file() const {
  Error error(CopyErrc::kNotEmpty, fmt::format("{} already exists; nothing was copied", job_.destination.shown));
  error.with("hint", "Pass --replace to replace the file.");
  return error;
}

Result<void> ExportRun::prepare() {
  std::error_code error;
  fs::path directory = work_.path() / "export";
  if (job_.writes_standard_output()) {
    standard_output_.reset(fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1));
    if (!standard_output_ || dup2(STDERR_FILENO, STDOUT_FILENO) < 0) return fail(errno_error(errno, "cannot write to standard output"));
  } else {
    target_ = fs::weakly_canonical(job_.destination.path, error);
    if (error) return fail(errno_error(error.value(), "cannot resolve " + job_.destination.shown));
    if (!job_.options.replace && fs::exists(fs::symlink_status(target_, error))) return fail(existing_file());
    directory = target_.parent_path() / (".sluice-" + work_.path().filename().string());
  }
  temporary_ = directory / "partial";
  job_.request.sink.plugin_config["path"] = config_literal(temporary_.string());
  fs::remove_all(directory, error);
  SLUICE_CHECK(work_.discard_attempt());
  SLUICE_CHECK(check_source());
  fs::create_directories(directory.parent_path(), error);
  if (!error && mkdir(directory.c_str(), 0700) == 0) result_.reset(open(temporary_.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0666));
  if (result_) return {};
  return fail(errno_error(error ? error.value() : errno, "cannot create a file in " + directory.parent_path().string()));
}

Result<void> ExportRun::check_source() {
  attempt_ = {.run = random_copy_name(job_.run_prefix()), .slot = random_copy_name("sluice_"), .edition = job_.request.edition};
  SLUICE_TRY(attempt_.input, input_digest(job_.paths));
  SLUICE_CHECK(endpoints_.configure(attempt_));
  SLUICE_CHECK(endpoints_.check_source());
  if (const std::vector<std::string> tables = endpoints_.source_tables(); tables.size() > 1) {
    return fail(copy_failure(
        "source", "", fmt::format("a file holds one table, but there are {}, such as {} and {}", tables.size(), tables[0], tables[1]),
        "Select one with --table or --query, or copy them to a directory."));
  }
  if (!job_.reads_files_once()) return {};
  SLUICE_TRY(const LoadPlan plan, survey_input(console_, job_, endpoints_, {{"name", job_.table}}));
  SLUICE_CHECK(adopt_plan(console_, job_.options, work_, plan, attempt_));
  columns_ = plan.load.at("columns").as_array();
  if (!columns_.empty()) job_.request.sink.plugin_config["export_columns"] = config_literal(json::serialize(columns_));
  return endpoints_.configure(attempt_);
}

void ExportRun::run(bool shows_log) {
  CopyWatch watch(console_, job_, endpoints_.sink(), [this](CopyOutcome outcome) { return finish(std::move(outcome)); });
  watch.expect_rows(number_or_zero(attempt_.plan, "rows"));
  watch.run(endpoints_, shows_log);
}

Result<void> ExportRun::complete(CopyOutcome& outcome) {
  if (outcome.failure) {
    if (outcome.failure->is(CopyErrc::kInterrupted)) outcome.failure->with("hint", "Run the same command again; an export starts over.");
    return fail(std::move(outcome.failure->with("note", "nothing was written to " + job_.destination.shown)));
  }
  if (input_digest(job_.paths).value_or("") != attempt_.input)
    return fail(copy_failure("source", "", "the input has changed during the copy", ""));
  json::object arguments;
  if (outcome.delivered == 0) {
    if (job_.reads_sqlite) {
      SLUICE_TRY(const json::value survey, endpoints_.act(endpoints_.source(), "source", "survey", {}));
      columns_ = array_field(survey, "columns");
    }
    if (columns_.empty()) return fail(copy_failure("source", "", "the input has neither rows nor columns, so nothing was written", ""));
    arguments["columns"] = columns_;
  }
  SLUICE_TRY(const json::value finished, endpoints_.act(endpoints_.sink(), "destination", "finish_export", arguments));
  for (const json::value& column : array_field(finished, "inexact")) {
    outcome.warnings.push_back(fmt::format("some values of {0} do not fit its Parquet type; the column _sluice_original_{0} has their text",
                                           std::string_view(column.as_string())));
  }
  return job_.writes_standard_output() ? Result<void>() : rename_into_place();
}

Result<void> ExportRun::rename_into_place() const {
  const auto failure = [&] { return fail(errno_error(errno, "cannot write " + job_.destination.shown)); };
  struct stat old{};
  if (stat(target_.c_str(), &old) == 0) {
    if (!job_.options.replace) return fail(existing_file());
    // Another group must not get the old group's permissions.
    const bool keeps_group = fchown(result_.get(), old.st_uid, old.st_gid) == 0 || fchown(result_.get(), geteuid(), old.st_gid) == 0;
    fchmod(result_.get(), old.st_mode & (keeps_group ? 0777U : 0707U));
  }
  if (fsync(result_.get()) != 0) return failure();
  // Some file systems do not know the flag.
  if (renameat2(AT_FDCWD, temporary_.c_str(), AT_FDCWD, target_.c_str(), job_.options.replace ? 0 : RENAME_NOREPLACE) != 0 &&
      (errno != EINVAL || std::rename(temporary_.c_str(), target_.c_str()) != 0))
    return failure();
  const FileDescriptor directory(open(target_.parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (directory && fsync(directory.get()) != 0) return failure();
  return {};
}

ExitCode ExportRun::finish(CopyOutcome outcome) {
  Result<void> written = complete(outcome);
  std::error_code ignored;
  fs::remove_all(temporary_.parent_path(), ignored);
  work_.remove_if_unused();
  if (written && standard_output_) written = print_exported_file(result_.get(), standard_output_.get());
  if (!written) return console_.report(written.error());
  for (const std::string& warning : console_.json() ? std::vector<std::string>() : outcome.warnings) console_.warn("warning: " + warning);
  if (outcome.tables.empty()) outcome.tables[job_.table] = outcome.rows;
  json::object result{{"rows", outcome.rows},
                      {"tables", json::value_from(outcome.tables)},
                      {"resumed", false},
                      {"seconds", std::chrono::duration<double>(std::chrono::steady_clock::now() - began_).count()},
                      {"warnings", json::value_from(outcome.warnings)}};
  if (!attempt_.plan.is_null()) result["plan"] = attempt_.plan;
  console_.print_result(result, fmt::format("Copied {} to {}.\n", counted_noun(outcome.rows, "row"), printable(job_.destination.shown)));
  return ExitCode::kOk;
}

}  // namespace sluice::app
