// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/table_group.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <tuple>

#include <boost/json.hpp>

#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/files.hpp"

namespace sluice::app {
namespace json = boost::json;

Result<void> TableGroup::configure() {
  return endpoints_.configure({.run = "copy_listing",
                               .slot = work_.slot_name(),
                               .edition = job_.request.edition,
                               .load = StagedLoad{.setting = json::object{{"mode", "create"}}}});
}

Result<json::value> TableGroup::step(const char* name, Loads loads, const std::stop_token& stop) {
  json::array list;
  for (const PendingLoad* const load : loads) list.push_back(as_json(*load));
  SLUICE_CHECK(files::write_atomically(work_.path() / "loads.json", json::serialize(list), 0600));
  return endpoints_.act(endpoints_.sink(), "destination", "load_target", {{"step", name}}, stop);
}

Result<std::vector<OrderedTable>> TableGroup::order(Loads tables) {
  SLUICE_TRY(const json::value response, step("order_all", tables));
  return parsed_as<std::vector<OrderedTable>>(value_field(response, "tables"));
}

std::vector<TableGroup::Failure> TableGroup::publish(Loads loads, bool isolates_refusals, const std::stop_token& stop) {
  if (loads.empty()) return {};
  const Result<json::value> response = step("publish_all", loads, stop);
  const json::value refusal = response ? value_field(*response, "refusal") : json::value();
  if (response && refusal.is_null()) {
    for (PendingLoad* const load : loads) load->is_published = true;
    return {};
  }
  // The response to a commit may have been lost, and MySQL publishes in two steps.
  const json::value found = stop.stop_requested() ? json::value() : step("status_all", loads, stop).value_or(nullptr);
  const json::array& states = array_field(found, "states");
  std::vector<PendingLoad*> rest;
  for (std::size_t i = 0; i < loads.size(); ++i) {
    loads[i]->is_published = i < states.size() && states[i] == "published";
    if (!loads[i]->is_published) rest.push_back(loads[i]);
  }
  if (rest.empty()) return {};
  if (!response) return {Failure{.error = response.error(), .is_outcome_unknown = states.empty()}};
  Error error = copy_failure("destination", "load.refused", parsed_as<std::string>(value_field(refusal, "text")),
                             endpoints_.with_options(endpoints_.sink(), parsed_as<std::string>(value_field(refusal, "hint"))));
  if (loads.size() > 1 && states.empty()) return {Failure{.error = std::move(error), .is_outcome_unknown = true}};
  if (loads.size() > 1 && (isolates_refusals || value_field(refusal, "is_too_large") == true)) {
    std::vector<Failure> failures;
    for (const Loads half : {Loads(rest).first(rest.size() / 2), Loads(rest).subspan(rest.size() / 2)}) {
      if (failures.empty() || isolates_refusals) std::ranges::move(publish(half, isolates_refusals, stop), std::back_inserter(failures));
    }
    return failures;
  }
  const std::size_t position = number_or_zero(refusal, "position");
  const bool has_culprit = (loads.size() == 1 || !value_field(refusal, "position").is_null()) && position < loads.size();
  return {Failure{.error = std::move(error), .load = has_culprit ? loads[position] : nullptr, .is_refusal = true}};
}

Result<void> TableGroup::forget(Loads loads) {
  if (loads.empty()) return {};
  const Result<json::value> forgotten = step("forget_all", loads);
  std::map<std::string, const PendingLoad*> published;  // by their ends
  for (const PendingLoad* const load : loads) {
    // The attempt of an unpublished load stays with its staging table.
    if (forgotten || load->is_published) work_.remove_neighbour(load->key, load->run);
    if (load->is_published) published[load->ends] = load;
  }
  std::map<std::string, PendingLoad> others;  // by their runs
  const auto is_superseded = [&](const CopyAttempt& other) {
    const auto same = other.load ? published.find(other.load->ends) : published.end();
    if (same != published.end()) others[other.run].schema = same->second->schema;
    return same != published.end();
  };
  std::vector<PendingLoad*> abandoned;
  for (const std::string& run : published.empty() ? std::vector<std::string>() : work_.remove_abandoned(is_superseded)) {
    others[run].run = run;
    abandoned.push_back(&others[run]);
  }
  if (!abandoned.empty()) std::ignore = step("forget_all", abandoned);
  return forgotten ? Result<void>() : fail(forgotten.error());
}

}  // namespace sluice::app
