// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/table_loads.hpp"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <fstream>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "core/base/checksum.hpp"
#include "runtime/app/commands/copy/child_copy.hpp"
#include "runtime/app/commands/copy/described_table.hpp"
#include "runtime/app/commands/copy/endpoints.hpp"
#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/commands/copy/input_files.hpp"
#include "runtime/app/commands/copy/load_options.hpp"
#include "runtime/app/commands/copy/progress.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/files.hpp"
#include "runtime/base/printable.hpp"

namespace sluice::app {
namespace fs = std::filesystem;
namespace json = boost::json;
namespace {

constexpr const char* kAssignedTableVariable = "SLUICE_COPY_TABLE";
constexpr const char* kTableBadRowsFile = "bad-rows.jsonl";
constexpr std::uint64_t kTableFileBytesMax = 256U << 20U;

// A child has its own process group, so it does not get the terminal's signals.
struct ForwardedStop {
  static inline std::atomic<pid_t> child = 0;
  static inline std::atomic<bool> is_requested = false;

  static void handle(int /*signal*/) {
    is_requested = true;
    if (const pid_t target = child; target > 0) ::kill(target, SIGTERM);
  }
};

}  // namespace

Result<bool> TableLoads::destination_has_rows(const Load& load) const {
  CopyOptions options = options_for_table(job_.options, load.table);
  options.append = options.replace = options.upsert = options.new_files = false;
  SLUICE_TRY(CopyJob job, make_copy_job(options, config::process_environment()));
  std::error_code ignored;
  if (job.destination.kind == CopyAddress::Kind::kS3) return true;
  if (!job.destination.is_database()) return fs::exists(fs::path(job.destination.path) / job.table, ignored);
  job.input.is_named_by_file = load.table.is_named_by_file;
  SLUICE_TRY(const DescribedTable described, describe_table(console_, std::move(job), work_));
  return !described.may_fill;
}

Result<void> TableLoads::prepare(InputTables tables) {
  const CopyOptions& options = job_.options;
  const fs::path root = work_.path() / "tables";
  std::error_code error;
  if (tables.several.empty() && !fs::exists(root, error)) return {};
  // A replace or an upsert is repeated, because the table may have changed since.
  if (tables.several.empty() || options.fresh || options.replace || options.upsert || options.dry_run || selects_files(options)) {
    SLUICE_CHECK(work_.discard_attempt());
    fs::remove_all(root, error);
  }
  report_ = std::move(tables.report);
  for (InputTable& table : tables.several) {
    SLUICE_TRY(const std::string digest,
               job_.paths.empty() || selects_files(options) ? Result<std::string>("") : input_digest(paths_of_table(table)));
    std::string identity = digest + json::serialize(json::value(table.name));
    for (const InputFile& file : table.files) identity += json::serialize(json::array{file.name, file.size});
    Load& load = loads_.emplace_back(Load{std::move(table), root / fmt::format("{:016x}", xxh3_64(as_bytes(identity)))});
    load.printed = ChildCopy::output_in(load.directory);
    // Asking about the first table also reports an unreachable destination once, and not for each table.
    if (load.printed.is_null() && loads_.size() > 1) continue;
    SLUICE_TRY(const bool has_rows, destination_has_rows(load));
    load.is_earlier = has_rows && !load.printed.is_null();
    if (!load.is_earlier) load.printed = nullptr;
  }
  if (loads_.empty() || options.dry_run) return {};
  if (!fs::create_directory(root, error) && error) return fail(errno_error(error.value(), "cannot create " + root.string()));
  // The attempt keeps the directory. With `load`, it expires as that of an ordinary load does.
  return work_.store({.run = random_copy_name("copy_tables_"), .input = "tables", .load = StagedLoad()});
}

Result<void> TableLoads::run_child(Load& load) const {
  std::error_code reported_below;
  fs::create_directories(load.directory, reported_below);
  const fs::path list_file = load.directory / "list.json";
  SLUICE_CHECK(files::write_atomically(list_file, json::serialize(as_json(load.table)), 0600));
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread is at work
  setenv(kAssignedTableVariable, list_file.c_str(), /*replace=*/1);
  std::fflush(stdout);
  SLUICE_TRY(const ChildCopy child, ChildCopy::start(own_copy_arguments(), load.directory, console_.json()));
  ForwardedStop::child = child.id();
  if (!ForwardedStop::is_requested) child.await();
  ForwardedStop::child = 0;
  const siginfo_t exit = child.finish();
  load.printed = ChildCopy::output_in(load.directory);
  // Without --json, the user has seen the child's own error.
  const bool has_news = exit.si_code == CLD_EXITED ? console_.json() : !ForwardedStop::is_requested;
  if (load.printed.is_null() && has_news) load.error = child.error(exit).message();
  return {};
}

// Each child has overwritten the file, and kept a copy.
Result<void> TableLoads::collect_bad_rows() const {
  const fs::path& path = job_.options.bad_rows;
  std::error_code ignored;
  if (selects_files(job_.options)) return {};  // each child has added to it
  if (path.empty() || job_.options.dry_run || (fs::exists(path, ignored) && !fs::is_regular_file(path, ignored))) return {};
  std::ofstream all(path);
  for (const Load& load : loads_) {
    std::ifstream own(load.printed.is_null() ? fs::path() : load.directory / kTableBadRowsFile);
    for (std::string line; std::getline(own, line) && line.ends_with('}');)
      all << std::string_view(line).substr(0, line.size() - 1) << R"(,"table":)" << json::serialize(json::value(load.table.name)) << "}\n";
  }
  return all.flush() ? Result<void>() : fail(errno_error(errno, "cannot write " + path.string()));
}

Error TableLoads::failure() const {
  std::vector<std::string> missing;
  for (const Load& load : loads_) {
    if (load.printed.is_null()) missing.push_back(load.table.name);
  }
  const char* const outcome = job_.options.dry_run ? "cannot be loaded" : missing.size() == 1 ? "was not loaded" : "were not loaded";
  Error error(ForwardedStop::is_requested ? CopyErrc::kInterrupted : CopyErrc::kFailed,
              fmt::format("{} of {} tables {}: {}", missing.size(), loads_.size(), outcome, listed_names(missing)));
  for (const Load& load : loads_) {
    if (!load.error.empty()) error.with("table " + printable(load.table.name), load.error);
  }
  if (missing.size() < loads_.size() && !job_.options.dry_run)
    error.with("note", "the other tables are complete, and the same command does not add their rows again");
  return error;
}

void TableLoads::print_summary() const {
  json::object results;
  json::object tables;
  json::array warnings;
  std::uint64_t rows = 0;
  std::uint64_t bad_rows = 0;
  bool is_resumed = false;
  for (const Load& load : loads_) {
    const json::value& result = load.printed.at("result");
    results[load.table.name] = result;
    if (const json::value& own = value_field(result, "tables"); own.is_object())
      tables.insert(own.get_object().begin(), own.get_object().end());
    warnings.insert(warnings.end(), array_field(result, "warnings").begin(), array_field(result, "warnings").end());
    rows += number_or_zero(result, "rows");
    bad_rows += number_or_zero(result, "bad_rows");
    is_resumed = is_resumed || load.is_earlier || value_field(result, "resumed") == true;
  }
  if (job_.options.dry_run)
    return console_.print_result(json::object{{"dry_run", true}, {"input", report_.to_json()}, {"loads", results}},
                                 "Nothing was copied.\n");
  json::object summary{
      {"rows", rows},          {"tables", tables},
      {"resumed", is_resumed}, {"seconds", std::chrono::duration<double>(std::chrono::steady_clock::now() - began_).count()},
      {"warnings", warnings},  {"input", report_.to_json()},
      {"loads", results}};
  if (!job_.options.bad_rows.empty()) summary["bad_rows"] = bad_rows;
  console_.print_result(summary, fmt::format("{}Copied {} of {} to {}.\n", report_.skipped_text(), counted_noun(rows, "row"),
                                             counted_noun(loads_.size(), "table"), printable(job_.destination.shown)));
}

Result<ExitCode> TableLoads::run() {
  struct sigaction forward{};
  forward.sa_handler = ForwardedStop::handle;
  forward.sa_flags = SA_RESTART;
  for (const int signal : {SIGINT, SIGTERM}) sigaction(signal, &forward, nullptr);
  for (Load& load : loads_) {
    if (!load.is_earlier && !ForwardedStop::is_requested) SLUICE_CHECK(run_child(load));
    if (load.printed.is_null() || console_.json()) continue;
    std::string_view text = load.printed.at("text").as_string();
    if (constexpr std::string_view kLast = "Nothing was copied.\n"; job_.options.dry_run && text.ends_with(kLast))
      text.remove_suffix(kLast.size());
    const std::string files = listed_names(shown_files_of(load.table));
    console_.print(job_.options.dry_run ? std::string(text)
                                        : fmt::format("{}{}: {}", printable(files), load.is_earlier ? ", in an earlier run" : "", text));
  }
  SLUICE_CHECK(collect_bad_rows());
  const auto loaded = static_cast<std::size_t>(std::ranges::count_if(loads_, [](const Load& load) { return !load.printed.is_null(); }));
  if (loaded == loads_.size()) print_summary();
  std::fflush(stdout);
  if (loaded == loads_.size() || (loaded == 0 && !ForwardedStop::is_requested)) SLUICE_CHECK(work_.discard_attempt());
  return loaded == loads_.size() ? Result<ExitCode>(ExitCode::kOk) : fail(failure());
}

Result<AssignedTable> take_assigned_table() {
  // NOLINTBEGIN(concurrency-mt-unsafe): no other thread exists yet
  const char* const variable = std::getenv(kAssignedTableVariable);
  if (variable == nullptr) return AssignedTable();
  boost::system::error_code invalid;
  const json::value table = json::parse(files::read(variable, kTableFileBytesMax).value_or(""), invalid);
  AssignedTable assigned{parsed_as<InputTable>(table), variable};
  unsetenv(kAssignedTableVariable);
  // NOLINTEND(concurrency-mt-unsafe)
  if (table.is_object()) return assigned;
  return fail(Errc::kInvalidArgument, fmt::format("cannot read {}, which {} names", assigned.list_file.string(), kAssignedTableVariable));
}

void print_copy_result(const Console& console, const CopyJob& job, json::object result, std::string_view text) {
  if (!job.input.report.tables.empty()) result["input"] = job.input.report.to_json();
  if (job.input.directory.empty()) return console.print_result(result, text);
  std::error_code error;
  const fs::path kept = job.input.directory / kTableBadRowsFile;
  fs::remove(kept, error);
  if (number_or_zero(result, "bad_rows") > 0 && fs::is_regular_file(job.options.bad_rows, error) &&
      !fs::copy_file(job.options.bad_rows, kept, error))
    result["warnings"].as_array().emplace_back(fmt::format("cannot keep the bad rows of {}: {}", job.table, error.message()));
  console.print(json::serialize(json::object{{"result", std::move(result)}, {"text", text}}));
}

}  // namespace sluice::app
