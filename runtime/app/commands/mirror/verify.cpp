// SPDX-License-Identifier: Apache-2.0
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <map>
#include <tuple>

#include <fmt/format.h>

#include "runtime/api/http/errc.hpp"
#include "runtime/app/commands/mirror/table_report.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/base/printable.hpp"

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

// Numbers sort by value, as far as their length shows it.
bool is_listed_before(const mirror::Finding& left, const mirror::Finding& right) {
  const auto rank = [](const std::optional<std::string>& value) {
    const std::string_view text = value ? std::string_view(*value) : "";
    return std::tuple(text.find_first_not_of("0123456789") == std::string_view::npos ? text.size() : SIZE_MAX, text);
  };
  return left.kind != right.kind ? left.kind < right.kind : std::ranges::lexicographical_compare(left.key, right.key, {}, rank, rank);
}

class TableVerifier {
 public:
  TableVerifier(const Console& console, const RemoteMirror& mirror, const MirroredTable& table, VerifyProgress& progress)
      : console_(console), mirror_(mirror), table_(table), progress_(progress) {}

  // Returns the table's entry of the JSON output. Fails only if the daemon is unreachable.
  Result<json::object> run(bool repair) {
    SLUICE_TRY(const TableReport first, verify(table_.label()));
    if (!repair || first.problem || first.comparison.findings.empty()) return first.json();
    json::object done{{"before", first.json()}};
    const Result<std::string_view> method = copy_again(first);
    if (!method) {
      if (method.error().is(http::Errc::kNoDaemon)) return fail(method.error());
      const MirrorProblem problem = MirrorProblem::of(method.error());
      print(fmt::format("{}: not repaired: {}\n{}", printable(table_.label()), printable(problem.text), hint_line(problem)));
      done["problem"] = json::object{{"text", problem.text}, {"hint", problem.hint}};
    }
    SLUICE_TRY(const TableReport last, method ? verify(table_.label() + " after the repair") : first);
    done["copied"] = method ? json::value(*method) : json::value();
    json::object out = last.json();
    out["repair"] = std::move(done);
    return out;
  }

 private:
  void show(const std::string& step) { progress_.show(table_.label(), step); }

  void print(const std::string& text) const {
    progress_.clear();
    if (console_.json()) return;
    console_.print(text);
    std::ignore = flush_output();  // the command checks it again at its end
  }

  Result<void> compare(TableReport& report) {
    show("waiting for the mirror to catch up");
    SLUICE_CHECK(mirror_.catch_up(table_, RemoteMirror::Snapshots::kFail));
    SLUICE_TRY(report.plan, TablePlan::make(mirror_, table_));
    RemoteTable pair(mirror_, table_, report.plan, [this](const std::string& step) { show(step); });
    SLUICE_TRY(auto comparison, mirror::compare_table(pair, report.plan.method));
    SLUICE_TRY(const TablePlan now, TablePlan::make(mirror_, table_));
    if (now.columns != report.plan.columns || now.skipped_columns != report.plan.skipped_columns || now.target != report.plan.target) {
      return fail(Error(mirror::Errc::kNotReady, "its definition changed during the comparison").with("hint", "Verify it again."));
    }
    std::ranges::sort(comparison.findings, is_listed_before);
    report.comparison = std::move(comparison);
    return {};
  }

  Result<TableReport> verify(const std::string& heading) {
    TableReport report{.table = table_.label()};
    if (const Result<void> compared = compare(report); !compared) {
      if (compared.error().is(http::Errc::kNoDaemon)) return fail(compared.error());
      report.problem = MirrorProblem::of(compared.error());
    }
    print(report.text(heading));
    return report;
  }

  Result<void> request_snapshot(json::object arguments) {
    arguments["table"] = table_.label();
    SLUICE_CHECK(mirror_.act(mirror::Side::kSource, "snapshot", arguments));
    show("copying rows again");
    return mirror_.catch_up(table_, RemoteMirror::Snapshots::kAwait);
  }

  Result<void> copy_keys(const TableReport& report) {
    std::vector<mirror::Key> keys(report.comparison.findings.size());
    std::ranges::transform(report.comparison.findings, keys.begin(), &mirror::Finding::key);
    for (const auto group : request_groups(keys)) {
      json::array list;
      for (const mirror::Key& key : group) list.push_back(named_key(report.plan.key_names, key));
      SLUICE_CHECK(request_snapshot({{"keys", std::move(list)}}));
    }
    return {};
  }

  // Returns what was copied: "keys" or "table".
  Result<std::string_view> copy_again(const TableReport& report) {
    if (report.plan.shared) {
      return fail(Error(mirror::Errc::kNotReady, "the target may also hold rows of other tables, which a repair would delete")
                      .with("hint", "The sink has `apply_truncates = false`. Correct the rows at the target."));
    }
    const std::string name = printable(table_.label());
    if (report.plan.method != mirror::Method::kRowHashes && report.comparison.complete) {
      const std::size_t count = report.comparison.findings.size();
      print(fmt::format("{}: copying {} {} again\n", name, count, count == 1 ? "row" : "rows"));
      const Result<void> copied = copy_keys(report);
      if (copied) return "keys";
      // The source rejects the key of an extra row that does not fit its own column types.
      if (!copied.error().is(http::Errc::kRemote)) return fail(copied.error());
    }
    print(fmt::format("{}: copying the whole table again\n", name));
    SLUICE_CHECK(request_snapshot({}));
    return "table";
  }

  const Console& console_;
  const RemoteMirror& mirror_;
  const MirroredTable& table_;
  VerifyProgress& progress_;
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

Result<ExitCode> mirror_verify(const Console& console, const ServerOptions& server, const MirrorOptions& options) {
  SLUICE_TRY(const RemoteMirror mirror, RemoteMirror::open(server, options));
  SLUICE_TRY(const auto tables, mirror.tables());
  VerifyProgress progress(console);
  json::array reports;
  bool equal = true;
  for (const MirroredTable& table : tables) {
    auto report = TableVerifier(console, mirror, table, progress).run(options.repair);
    progress.clear();
    if (!report) return fail(std::move(report).error());
    reports.emplace_back(*std::move(report));
    equal = equal && raw_field(reports.back(), "result") == "equal";
  }
  const std::string summary = verify_summary(reports);
  console.print_result(json::object{{"source", options.source}, {"sink", options.sink}, {"equal", equal}, {"tables", std::move(reports)}},
                       summary);
  return equal ? ExitCode::kOk : ExitCode::kFailure;
}

}  // namespace sluice::app
