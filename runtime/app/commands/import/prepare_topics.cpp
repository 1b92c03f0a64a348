// SPDX-License-Identifier: Apache-2.0
// Finds out where Sluice stands, and gives its topics the old cluster's partitions and configs.
#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/import/import_state.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

// Returns the number of partitions in Sluice.
Result<std::size_t> inspect_imported_topic(const ImportState& state, TopicImport& topic) {
  SLUICE_TRY(const json::value found, state.sluice.get("/api/v1/import/topics/" + import_path_segment(topic.name)));
  topic.sluice_name = found.at("topic").as_string();
  const auto incarnation = found.at("incarnation").to_number<std::uint64_t>();
  if (std::exchange(topic.incarnation, incarnation) != incarnation) {
    topic.problem.clear();
    topic.is_configured = false;
    for (PartitionImport& partition : topic.partitions) partition = {.old = partition.old};
  }
  topic.has_other_writer = false;
  const json::array& rows = found.at("partitions").as_array();
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const json::value& last = rows[i].at("last_record");
    topic.has_other_writer = topic.has_other_writer || (!last.is_null() && !digest_from_json(last).is_imported);
    if (i >= topic.partitions.size()) continue;
    PartitionImport& partition = topic.partitions[i];
    partition.first = rows[i].at("first_offset").to_number<std::int64_t>();
    partition.next = rows[i].at("next_offset").to_number<std::int64_t>();
    partition.last = last.is_null() ? std::nullopt : std::optional(digest_from_json(last));
    partition.copied_start = partition.copied_end = -1;
  }
  return rows.size();
}

Result<void> configure_imported_topic(const ImportState& state, TopicImport& topic, const OldConfigs& configs) {
  const json::object request{{"name", topic.name},
                             {"partitions", topic.old_partitions},
                             {"configs", json::value_from(configs.own)},
                             {"inherited_configs", json::value_from(configs.inherited)}};
  SLUICE_TRY(const json::value response, state.sluice.post("/api/v1/import/topics", request));
  topic.skipped_configs = json::value_to<std::vector<std::string>>(response.at("skipped_configs"));
  return {};
}

Result<void> prepare_topic(const ImportState& state, TopicImport& topic) {
  SLUICE_TRY(std::size_t partitions, inspect_imported_topic(state, topic));
  if (!topic.problem.empty() || !topic.configs) return {};
  if (!topic.is_configured && !topic.has_other_writer && partitions <= topic.old_partitions) {
    SLUICE_CHECK(configure_imported_topic(state, topic, *topic.configs));
    SLUICE_TRY(partitions, inspect_imported_topic(state, topic));
    if (partitions < topic.old_partitions) return fail(Errc::kTimeout, "Sluice does not list the new partitions yet");
  }
  if (topic.has_other_writer ? partitions < topic.old_partitions : partitions != topic.old_partitions) {
    return fail(ImportErrc::kIncomplete,
                fmt::format("it has {} partitions, but {} has {} in Sluice. Delete that topic unless clients use it", topic.old_partitions,
                            topic.sluice_name, partitions));
  }
  topic.is_configured = topic.is_inspected = true;
  return {};
}

}  // namespace

Result<void> prepare_topics(ImportState& state) {
  for (auto& [name, topic] : state.topics) {
    // A problem ends when the user deletes Sluice's topic.
    const bool is_ready = topic.is_configured && topic.is_inspected && topic.problem.empty() && !topic.has_other_writer;
    if (is_ready || topic.is_deleted || !topic.error.empty()) continue;
    SLUICE_CHECK(state.tick());
    const Result<void> prepared = prepare_topic(state, topic);
    if (!prepared) topic.note(prepared.error());
    // A topic whose problem just ended has missed the survey.
    if (prepared && topic.problem.empty() && !topic.is_surveyed) topic.error = "its offsets are not known yet";
  }
  return {};
}

}  // namespace sluice::app
