// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/commands/table_verifier.hpp"

#include <algorithm>
#include <tuple>

#include <fmt/format.h>

#include "runtime/api/http/errc.hpp"
#include "runtime/modules/mirror/commands/compare_workers.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

// Numbers sort by value, as far as their length shows it.
bool is_listed_before(const mirror::Finding& left, const mirror::Finding& right) {
  const auto rank = [](const std::optional<std::string>& value) {
    const std::string_view text = value ? std::string_view(*value) : "";
    return std::tuple(text.find_first_not_of("0123456789") == std::string_view::npos ? text.size() : SIZE_MAX, text);
  };
  return left.kind != right.kind ? left.kind < right.kind : std::ranges::lexicographical_compare(left.key, right.key, {}, rank, rank);
}

// Whether a connector has refused an action for good, as opposed to the daemon failing to run it.
bool is_connector_refusal(const Error& error) {
  return error.is(http::Errc::kRemote) && std::ranges::none_of(error.context(), [](const auto& item) {
           const auto& [name, value] = item;
           return name == "code" && (value.starts_with("pipeline.") || value.starts_with("http.") || value.starts_with("base."));
         });
}

}  // namespace

Result<void> TableVerifier::fill(TableReport& report, const Resume& resume) {
  progress_("waiting for the mirror to catch up");
  SLUICE_CHECK(mirror_.catch_up(table_, RemoteMirror::Snapshots::kFail));
  Result<TablePlan> plan = TablePlan::make(mirror_, table_);
  if (!plan) {
    if (is_connector_refusal(plan.error())) report.obstacle = TableReport::Obstacle::kMismatch;
    return fail(plan.error());
  }
  report.plan = *std::move(plan);
  RemoteTable pair(mirror_, table_, report.plan, pace_, progress_);
  auto comparison = mirror::compare_table(pair, report.plan.method, resume ? resume(report.plan) : mirror::Resumption());
  if (!comparison) {
    // A read that has used all its time would do so again.
    const auto is_timeout = [](const auto& item) {
      const auto& [name, value] = item;
      return name == "code" && value == "base.timeout";
    };
    if (is_connector_refusal(comparison.error()) || std::ranges::any_of(comparison.error().context(), is_timeout))
      report.obstacle = TableReport::Obstacle::kRead;
    return fail(comparison.error());
  }
  SLUICE_TRY(const TablePlan now, TablePlan::make(mirror_, table_));
  if (now.digest() != report.plan.digest()) {
    return fail(Error(mirror::Errc::kNotReady, "its definition changed during the comparison").with("hint", "Verify it again."));
  }
  std::ranges::sort(comparison->findings, is_listed_before);
  report.comparison = *std::move(comparison);
  return {};
}

Result<TableReport> TableVerifier::compare(const Resume& resume) {
  TableReport report{.table = table_.label(), .problem = table_.problem};
  if (report.problem) {
    report.obstacle = TableReport::Obstacle::kMismatch;
  } else if (const Result<void> compared = fill(report, resume); !compared) {
    if (compared.error().is(http::Errc::kNoDaemon)) return fail(compared.error());
    report.problem = MirrorProblem::of(compared.error());
    report.may_be_overload = may_be_overload(compared.error());
  }
  return report;
}

Result<void> TableVerifier::request_snapshot(json::object arguments) {
  arguments["table"] = table_.label();
  SLUICE_CHECK(mirror_.act(mirror::Side::kSource, "snapshot", arguments));
  progress_("copying rows again");
  return mirror_.catch_up(table_, RemoteMirror::Snapshots::kAwait);
}

Result<void> TableVerifier::copy_keys(const TableReport& report) {
  std::vector<mirror::Key> keys(report.comparison.findings.size());
  std::ranges::transform(report.comparison.findings, keys.begin(), &mirror::Finding::key);
  for (const auto group : request_groups(keys)) {
    json::array list;
    for (const mirror::Key& key : group) list.push_back(named_key(report.plan.key_names, key));
    SLUICE_CHECK(request_snapshot({{"keys", std::move(list)}}));
  }
  return {};
}

Result<std::string_view> TableVerifier::copy_again(const TableReport& report, Copy allowed, const RemoteTable::Progress& announce) {
  if (report.plan.shared) {
    return fail(Error(mirror::Errc::kNotReady, "the target may also hold rows of other tables, which a repair would delete")
                    .with("hint", "The sink has `apply_truncates = false`. Correct the rows at the target."));
  }
  if (report.plan.method != mirror::Method::kRowHashes && report.comparison.complete) {
    const std::size_t count = report.comparison.findings.size();
    announce(fmt::format("copying {} {} again", count, count == 1 ? "row" : "rows"));
    const Result<void> copied = copy_keys(report);
    if (copied) return "keys";
    // The source rejects the key of an extra row that does not fit its own column types.
    if (!copied.error().is(http::Errc::kRemote)) return fail(copied.error());
  }
  if (allowed == Copy::kKeysOnly) return fail(mirror::Errc::kNotReady, "an earlier copy of the whole table did not help");
  announce("copying the whole table again");
  SLUICE_CHECK(request_snapshot({}));
  return "table";
}

}  // namespace sluice::app
