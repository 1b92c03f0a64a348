// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/staged_file.hpp"

#include <cerrno>
#include <csignal>
#include <cstdio>

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <fmt/format.h>
#include <boost/json.hpp>
#include <sluice/os/file_descriptor.hpp>

#include "runtime/app/commands/copy/errc.hpp"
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

class StagedFile final : public Publication {
 public:
  explicit StagedFile(CopyState& state) : state_(state), job_(state.job), endpoints_(state.endpoints) {}

  bool adopt() override;
  Result<TableFacts> describe() override;
  Result<void> check_may_fill() override;
  Result<Earlier> resume(const CopyAttempt& /*wanted*/) override { return Earlier::kDiscarded; }
  Result<bool> begin(const std::optional<LoadPlan>& plan) override;
  Result<CopySummary> publish(CopyOutcome outcome) override;

 private:
  // The sink uploads an object. This class places a local file.
  [[nodiscard]] bool is_object() const { return job_.destination.kind == CopyAddress::Kind::kS3; }
  [[nodiscard]] bool is_local_file() const { return !is_object() && !job_.writes_standard_output(); }
  [[nodiscard]] Result<void> complete(CopyOutcome& outcome);
  [[nodiscard]] Result<void> rename_into_place() const;
  [[nodiscard]] Error existing_file() const;

  CopyState& state_;
  CopyJob& job_;
  CopyEndpoints& endpoints_;
  json::array columns_;  // of the input files
  fs::path target_;      // with links resolved
  std::error_code unresolved_;
  fs::path temporary_;  // in a private directory
  FileDescriptor result_;
  FileDescriptor standard_output_;
};

Error StagedFile::existing_file() const {
  Error error(CopyErrc::kNotEmpty, fmt::format("{} already exists; nothing was copied", job_.destination.shown));
  error.with("hint", "Pass --replace to replace the file.");
  return error;
}

bool StagedFile::adopt() {
  temporary_ = state_.work.path() / "export" / "partial";
  if (is_local_file()) {
    target_ = fs::weakly_canonical(job_.destination.path, unresolved_);
    temporary_ = target_.parent_path() / (".sluice-" + state_.work.path().filename().string()) / "partial";
  }
  job_.request.sink.plugin_config[is_object() ? "export_file" : "path"] = config_literal(temporary_.string());
  return true;
}

Result<TableFacts> StagedFile::describe() {
  if (unresolved_) return fail(errno_error(unresolved_.value(), "cannot resolve " + job_.destination.shown));
  SLUICE_CHECK(endpoints_.check_source());
  if (const std::vector<std::string> tables = endpoints_.source_tables(); tables.size() > 1) {
    return fail(copy_failure(
        "source", "", fmt::format("a file holds one table, but there are {}, such as {} and {}", tables.size(), tables[0], tables[1]),
        "Select one with --table or --query, or copy them to a directory."));
  }
  return TableFacts{.name = job_.table};
}

Result<void> StagedFile::check_may_fill() {
  if (is_object()) {
    SLUICE_TRY(const json::value found, endpoints_.act(endpoints_.sink(), "destination", "check_export", {}));
    return value_field(found, "exists") == true ? fail(existing_file()) : Result<void>();
  }
  std::error_code ignored;
  if (job_.writes_standard_output() || job_.options.replace || !fs::exists(fs::symlink_status(target_, ignored))) return {};
  return fail(existing_file());
}

Result<bool> StagedFile::begin(const std::optional<LoadPlan>& plan) {
  if (job_.writes_standard_output()) {
    standard_output_.reset(fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1));
    if (!standard_output_ || dup2(STDERR_FILENO, STDOUT_FILENO) < 0) return fail(errno_error(errno, "cannot write to standard output"));
  }
  if (plan) {
    SLUICE_CHECK(adopt_plan(state_.console, job_.options, state_.work, *plan, state_.attempt));
    columns_ = plan->load.at("columns").as_array();
    if (!columns_.empty()) job_.request.sink.plugin_config["export_columns"] = config_literal(json::serialize(columns_));
    SLUICE_CHECK(state_.configure());
  }
  const fs::path directory = temporary_.parent_path();
  std::error_code error;
  fs::remove_all(directory, error);
  fs::create_directories(directory.parent_path(), error);
  if (!error && mkdir(directory.c_str(), 0700) == 0) result_.reset(open(temporary_.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0666));
  if (result_) return true;
  return fail(errno_error(error ? error.value() : errno, "cannot create a file in " + directory.parent_path().string()));
}

Result<void> StagedFile::complete(CopyOutcome& outcome) {
  if (outcome.failure) {
    if (outcome.failure->is(CopyErrc::kInterrupted)) outcome.failure->with("hint", "Run the same command again; an export starts over.");
    return fail(std::move(outcome.failure->with("note", "nothing was written to " + job_.destination.shown)));
  }
  SLUICE_CHECK(state_.check_input_unchanged(""));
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
    state_.warnings.push_back(fmt::format("some values of {0} do not fit its Parquet type; the column _sluice_original_{0} has their text",
                                          std::string_view(column.as_string())));
  }
  return is_local_file() ? rename_into_place() : Result<void>();
}

Result<void> StagedFile::rename_into_place() const {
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

Result<CopySummary> StagedFile::publish(CopyOutcome outcome) {
  const Result<void> written = complete(outcome);
  std::error_code ignored;
  fs::remove_all(temporary_.parent_path(), ignored);
  state_.work.remove_if_unused();  // printing can end the process
  SLUICE_CHECK(written);
  if (standard_output_) SLUICE_CHECK(print_exported_file(result_.get(), standard_output_.get()));
  if (outcome.tables.empty()) outcome.tables[job_.table] = outcome.rows;
  return CopySummary{.rows = outcome.rows,
                     .tables = json::value_from(outcome.tables).as_object(),
                     .text = fmt::format("Copied {} to {}.\n", counted_noun(outcome.rows, "row"), printable(job_.destination.shown))};
}

}  // namespace

std::unique_ptr<Publication> make_staged_file(CopyState& state) {
  return std::make_unique<StagedFile>(state);
}

}  // namespace sluice::app
