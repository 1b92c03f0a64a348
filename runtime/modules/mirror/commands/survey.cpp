// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/commands/survey.hpp"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>

#include "runtime/app/commands/online/json_text.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

constexpr std::string_view kCatalogAction = "compare_catalog";
constexpr int kSurveyAttempts = 4;
constexpr std::chrono::seconds kSurveyPause{1};

// Null if the source's plugin lacks the action.
Result<json::value> read_source_catalog(const RemoteMirror& mirror, bool with_tables) {
  SLUICE_TRY(const bool has_catalog, mirror.has_action(mirror::Side::kSource, kCatalogAction));
  if (!has_catalog) return json::value();
  return mirror.act(mirror::Side::kSource, kCatalogAction, {{"tables", with_tables}});
}

std::optional<MirrorProblem> parse_mirror_problem(const json::value& problem) {
  if (!problem.is_object()) return std::nullopt;
  return MirrorProblem{.text = raw_field(problem, "text"), .hint = raw_field(problem, "hint")};
}

std::optional<StaleReplica> stopped_replica_in(const json::value& catalog) {
  const auto problem = parse_mirror_problem(value_field(catalog, "replica_stopped"));
  return problem ? std::optional(StaleReplica{.problem = *problem, .is_stopped = true}) : std::nullopt;
}

// Returns the tables of the catalog that the connector does not list. A held table keeps the connector's explanation.
std::vector<MirroredTable> match_catalog(const json::value& catalog, std::vector<MirroredTable>& captured, const std::string& source) {
  std::map<std::string, MirroredTable*> by_label;
  for (MirroredTable& table : captured) by_label[table.label()] = &table;
  std::vector<MirroredTable> others;
  for (const json::value& row : array_field(catalog, "tables")) {
    MirroredTable table{.schema = raw_field(row, "schema"), .name = raw_field(row, "name")};
    table.problem = parse_mirror_problem(value_field(row, "problem"));
    if (const auto found = by_label.find(table.label()); found != by_label.end()) {
      if (!found->second->is_held) found->second->problem = std::move(table.problem);
      continue;
    }
    if (!table.problem) {
      table.problem = {.text = fmt::format("the settings of connector {} select the table, but the connector does not capture it", source),
                       .hint = fmt::format("Run `sluice why {}`.", source)};
    }
    others.push_back(std::move(table));
  }
  return others;
}

}  // namespace

// A table can be created or dropped between the two lists, so it counts as overlooked only if every attempt finds it so.
Result<Survey> survey_source(const RemoteMirror& mirror) {
  std::set<std::string> overlooked;
  for (int attempt = 1;; ++attempt) {
    SLUICE_TRY(const json::value catalog, read_source_catalog(mirror, /*with_tables=*/true));
    SLUICE_TRY(std::vector<MirroredTable> all, mirror.captured_tables());
    std::vector<MirroredTable> others = match_catalog(catalog, all, mirror.options().source);
    if (!others.empty()) {
      SLUICE_TRY(const json::value listed, mirror.act(mirror::Side::kSource, "tables", {}));
      std::erase_if(others, [&](const MirroredTable& table) {
        return std::ranges::count(array_field(listed, "withheld"), json::value(table.label())) > 0;
      });
    }
    if (attempt > 1) std::erase_if(others, [&](const MirroredTable& table) { return !overlooked.contains(table.label()); });
    if (others.empty() || attempt == kSurveyAttempts) {
      all.insert(all.end(), others.begin(), others.end());
      Survey survey;
      SLUICE_TRY(survey.tables, mirror.select(std::move(all)));
      if (!mirror.options().tables.empty()) return survey;
      for (const json::value& row : array_field(catalog, "problems")) {
        if (auto problem = parse_mirror_problem(row)) survey.problems.push_back(*std::move(problem));
      }
      return survey;
    }
    overlooked.clear();
    for (const MirroredTable& table : others) overlooked.insert(table.label());
    SLUICE_CHECK(mirror.pause_until(std::chrono::steady_clock::now() + kSurveyPause));
  }
}

Result<std::optional<StaleReplica>> await_replica(const RemoteMirror& mirror) {
  const auto start = std::chrono::steady_clock::now();
  while (true) {
    const auto now = std::chrono::steady_clock::now();
    SLUICE_TRY(const json::value catalog, read_source_catalog(mirror, /*with_tables=*/false));
    if (auto stopped = stopped_replica_in(catalog)) return stopped;
    const std::uint64_t lag = number_or_zero(catalog, "replica_lag_seconds");
    const auto waited = static_cast<std::uint64_t>(std::chrono::floor<std::chrono::seconds>(now - start).count());
    if (lag == 0 || lag < waited) return std::nullopt;
    if (waited >= mirror.options().timeout_seconds) {
      return StaleReplica{.problem = {.text = fmt::format("the source database is a replica that is {} s behind its primary", lag),
                                      .hint = "Verify again when it has caught up, or capture the primary."}};
    }
    SLUICE_CHECK(mirror.pause_until(now + kSurveyPause));
  }
}

Result<std::optional<StaleReplica>> find_stopped_replica(const RemoteMirror& mirror) {
  SLUICE_TRY(const json::value catalog, read_source_catalog(mirror, /*with_tables=*/false));
  return stopped_replica_in(catalog);
}

}  // namespace sluice::app
