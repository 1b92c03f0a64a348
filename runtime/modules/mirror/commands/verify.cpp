// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/commands/verify.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <map>
#include <mutex>
#include <span>
#include <tuple>

#include <fmt/format.h>

#include "runtime/api/http/errc.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/modules/mirror/commands/small_tables.hpp"
#include "runtime/modules/mirror/commands/survey.hpp"
#include "runtime/modules/mirror/commands/table_verifier.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

// Shows the current step on stderr: on one line of a terminal, or else on a new line every few seconds.
class VerifyProgress {
 public:
  explicit VerifyProgress(const Console& console) : console_(console) {}

  void show(const std::string& table, const std::string& step) {
    constexpr std::size_t kColumns = 79;
    const std::string line = printable(fmt::format("{}: {}", table, step));
    if (terminal_) {
      fmt::print(stderr, "\x1b[K{}\r", shorten(line, kColumns));
    } else if (!console_.json() && std::chrono::steady_clock::now() >= next_line_) {
      console_.warn(line);
      next_line_ = std::chrono::steady_clock::now() + kInterval;
    }
  }
  void clear() const {
    if (terminal_) fmt::print(stderr, "\x1b[K");
  }

 private:
  static constexpr std::chrono::seconds kInterval{5};

  const Console& console_;
  bool terminal_ = isatty(STDERR_FILENO) != 0;
  std::chrono::steady_clock::time_point next_line_ = std::chrono::steady_clock::now() + kInterval;
};

// Compares tables on several threads, and prints their results in order. It repairs one table at a time.
class VerifyRun {
 public:
  VerifyRun(const Console& console, const RemoteMirror& mirror, const MirrorOptions& options)
      : console_(console),
        mirror_(mirror),
        repair_(options.repair),
        pace_(options.rows_per_second),
        workers_(options),
        progress_(console) {}
  VerifyRun(const VerifyRun&) = delete;
  VerifyRun& operator=(const VerifyRun&) = delete;
  ~VerifyRun() { progress_.clear(); }

  // Appends the tables' entries of the JSON output. Fails only if the daemon is unreachable.
  Result<void> run(std::span<const MirroredTable> tables, json::array& entries) {
    if (tables.size() > 1) progress_.show(fmt::format("{} tables", tables.size()), "comparing the small ones");
    const auto start = std::chrono::steady_clock::now();
    const auto equal = find_equal_small_tables(mirror_, tables, pace_, workers_);
    std::vector<Compared> results(tables.size());
    std::size_t printed = 0;
    workers_.run(tables.size(), [&](std::size_t i, bool is_alone) {
      const auto known = equal.find(tables[i].label());
      Compared result = known == equal.end() ? compare(tables[i]) : Compared{known->second, start};
      if (!is_alone && result.report && result.report->may_be_overload) return false;
      const std::lock_guard lock(mutex_);
      results[i] = std::move(result);
      for (; printed < results.size() && results[printed].report && !needs_repair(*results[printed].report); ++printed)
        show(results[printed], "");
      return true;
    });
    for (std::size_t i = 0; i < tables.size(); ++i) {
      if (!results[i].report) return fail(results[i].report.error());
      const TableReport& report = *results[i].report;
      if (i >= printed) show(results[i], "");
      SLUICE_TRY(json::object entry, needs_repair(report) ? repair(tables[i], report) : report.json());
      entries.emplace_back(std::move(entry));
    }
    return {};
  }

  // A failure does not change the result of the command.
  void record_equal_tables() const {
    constexpr std::size_t kTablesPerRequest = 50;
    const auto now = std::chrono::steady_clock::now();
    json::array tables;
    for (std::size_t i = 0; i < equal_.size(); ++i) {
      const auto age = std::chrono::ceil<std::chrono::milliseconds>(now - equal_[i].second);
      tables.push_back(json::object{{"name", equal_[i].first}, {"age_ms", age.count()}});
      if (tables.size() < kTablesPerRequest && i + 1 < equal_.size()) continue;
      if (const Result<void> recorded = mirror_.record_equal(std::exchange(tables, {})); !recorded) {
        console_.warn(printable("the daemon has not recorded the equal tables: " + recorded.error().message()));
        return;
      }
    }
  }

 private:
  struct Compared {
    Result<TableReport> report = fail(Errc::kInternal, "the table has no result");
    std::chrono::steady_clock::time_point start = {};
  };

  void print(const std::string& text) const {
    progress_.clear();
    if (console_.json()) return;
    console_.print(text);
    std::ignore = flush_output();  // the command checks it again at its end
  }

  TableVerifier verifier_of(const MirroredTable& table) {
    const auto show_step = [this, name = table.label()](const std::string& step) {
      const std::lock_guard lock(mutex_);
      progress_.show(name, step);
    };
    return {mirror_, table, pace_, show_step};
  }

  Compared compare(const MirroredTable& table) {
    const auto start = std::chrono::steady_clock::now();
    return {verifier_of(table).compare(), start};
  }

  void show(const Compared& result, const char* suffix) {
    const TableReport& report = *result.report;
    if (report.result() == "equal") equal_.emplace_back(report.table, result.start);
    print(report.text(report.table + suffix));
  }

  [[nodiscard]] bool needs_repair(const TableReport& report) const {
    return repair_ && !report.problem && !report.comparison.findings.empty();
  }

  Result<json::object> repair(const MirroredTable& table, const TableReport& first) {
    const std::string name = table.label();
    json::object done{{"before", first.json()}};
    const auto announce = [&](const std::string& step) { print(fmt::format("{}: {}\n", printable(name), step)); };
    const Result<std::string_view> method = verifier_of(table).copy_again(first, TableVerifier::Copy::kKeysOrTable, announce);
    if (!method) {
      if (method.error().is(http::Errc::kNoDaemon)) return fail(method.error());
      const MirrorProblem problem = MirrorProblem::of(method.error());
      print(fmt::format("{}: not repaired: {}\n{}", printable(name), printable(problem.text), hint_line(problem)));
      done["problem"] = json::object{{"text", problem.text}, {"hint", problem.hint}};
    }
    const Compared last = method ? compare(table) : Compared{.report = first};
    if (!last.report) return fail(last.report.error());
    if (method) show(last, " after the repair");
    done["copied"] = method ? json::value(*method) : json::value();
    json::object out = last.report->json();
    out["repair"] = std::move(done);
    return out;
  }

  const Console& console_;
  const RemoteMirror& mirror_;
  bool repair_;
  ReadPace pace_;
  CompareWorkers workers_;
  std::mutex mutex_;  // while the workers run, guards the output and the members below
  VerifyProgress progress_;
  std::vector<std::pair<std::string, std::chrono::steady_clock::time_point>> equal_;  // with the start of the comparison
};

std::string verify_summary(const json::array& tables) {
  std::map<std::string, std::size_t> counts;
  for (const json::value& table : tables) {
    const std::string result = raw_field(table, "result");
    ++counts[result == "equal" && table.get_object().contains("repair") ? "repaired" : result];
  }
  std::vector<std::string> parts;
  for (const auto& [result, word] : {std::pair("equal", "equal"), std::pair("repaired", "repaired"), std::pair("differs", "different"),
                                     std::pair("undecided", "undecided"), std::pair("not_compared", "not compared")}) {
    if (counts[result] > 0) parts.push_back(fmt::format("{} {}", counts[result], word));
  }
  return fmt::format("{} {}: {}\n", tables.size(), tables.size() == 1 ? "table" : "tables", fmt::join(parts, ", "));
}

}  // namespace

Result<Verification> verify_mirror(const Console& console, const RemoteMirror& mirror, const MirrorOptions& options) {
  SLUICE_TRY(std::optional<StaleReplica> stale, await_replica(mirror));
  SLUICE_TRY(Survey survey, survey_source(mirror));
  VerifyRun run(console, mirror, options);
  json::array reports;
  for (std::size_t i = 0; i < survey.tables.size(); i += kTablesComparedTogether) {
    SLUICE_CHECK(run.run(std::span(survey.tables).subspan(i, std::min(kTablesComparedTogether, survey.tables.size() - i)), reports));
  }
  const bool equal = std::ranges::all_of(reports, [](const json::value& report) { return raw_field(report, "result") == "equal"; });
  if (!stale) {
    SLUICE_TRY(stale, find_stopped_replica(mirror));
  }
  if (stale) {
    survey.problems.push_back(stale->problem);
  } else {
    run.record_equal_tables();
  }
  Verification result{.summary = verify_summary(reports), .equal = equal && survey.problems.empty()};
  json::array problems;
  for (const MirrorProblem& problem : survey.problems) {
    problems.push_back(json::object{{"text", problem.text}, {"hint", problem.hint}});
    result.summary += fmt::format("The mirror may be incomplete: {}\n{}", printable(problem.text), hint_line(problem));
  }
  result.json = {{"source", options.source}, {"sink", options.sink}, {"equal", result.equal}};
  result.json["tables"] = std::move(reports);
  result.json["problems"] = std::move(problems);
  return result;
}

Result<ExitCode> mirror_verify(const Console& console, const ServerOptions& server, const MirrorOptions& options) {
  SLUICE_TRY(const RemoteMirror mirror, RemoteMirror::open(server, options));
  SLUICE_TRY(const Verification result, verify_mirror(console, mirror, options));
  console.print_result(result.json, result.summary);
  return result.equal ? ExitCode::kOk : ExitCode::kFailure;
}

}  // namespace sluice::app
