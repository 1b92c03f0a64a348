// SPDX-License-Identifier: Apache-2.0
// Finds out where Sluice stands, and gives its topics the old cluster's partitions and configs.
#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/modules/kafka_api/import/command/import_state.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

Result<void> inspect_imported_topic(const ImportState& state, TopicImport& topic) {
  SLUICE_TRY(const json::value found, state.sluice.get("/api/v1/import/topics/" + import_path_segment(topic.name)));
  topic.sluice_name = found.at("topic").as_string();
  const auto incarnation = found.at("incarnation").to_number<std::uint64_t>();
  if (std::exchange(topic.incarnation, incarnation) != incarnation) {
    topic.problem.clear();
    topic.is_configured = topic.keeps_configs = false;
    for (PartitionImport& partition : topic.partitions) partition = {.old = partition.old};
  }
  topic.has_other_writer = topic.is_recognized = false;
  const json::array& rows = found.at("partitions").as_array();
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const json::value& last = rows[i].at("last_record");
    const std::uint32_t source = last.is_null() ? state.source : digest_from_json(last).source;
    topic.has_other_writer = topic.has_other_writer || source == 0;
    if (source != 0 && source != state.source)
      return fail(ImportErrc::kIncomplete, fmt::format("{} was imported from another cluster. Check --from", topic.sluice_name));
    if (i >= topic.partitions.size()) continue;
    PartitionImport& partition = topic.partitions[i];
    partition.first = rows[i].at("first_offset").to_number<std::int64_t>();
    partition.next = rows[i].at("next_offset").to_number<std::int64_t>();
    partition.last = last.is_null() ? std::nullopt : std::optional(digest_from_json(last));
    partition.copied_end = -1;
  }
  topic.sluice_partitions = rows.size();
  return {};
}

bool has_imported_records(const TopicImport& topic) {
  return std::ranges::any_of(topic.partitions, [](const PartitionImport& partition) { return partition.last.has_value(); });
}

Result<void> configure_imported_topic(const ImportState& state, TopicImport& topic, const OldConfigs& configs, bool keep_configs) {
  const json::object request{{"name", topic.name},
                             {"partitions", topic.old_partitions},
                             {"configs", json::value_from(configs.own)},
                             {"inherited_configs", json::value_from(configs.inherited)},
                             {"keep_configs", keep_configs}};
  SLUICE_TRY(const json::value response, state.sluice.post("/api/v1/import/topics", request));
  topic.skipped_configs = json::value_to<std::vector<std::string>>(response.at("skipped_configs"));
  topic.keeps_configs = response.at("configs_differ").as_bool();
  if (topic.sluice_partitions < topic.old_partitions) SLUICE_CHECK(inspect_imported_topic(state, topic));
  if (topic.sluice_partitions < topic.old_partitions) return fail(Errc::kTimeout, "Sluice does not list the new partitions yet");
  topic.is_configured = true;
  return {};
}

// `is_checked`: the copy has just compared the topic's last records.
Result<void> prepare_topic(const ImportState& state, TopicImport& topic, bool is_checked) {
  const bool is_same = topic.is_recognized && !topic.keeps_configs;
  topic.is_inspected = false;
  SLUICE_CHECK(inspect_imported_topic(state, topic));
  if (!topic.problem.empty() || !topic.configs) return {};
  if (topic.has_other_writer ? topic.sluice_partitions < topic.old_partitions : topic.sluice_partitions > topic.old_partitions) {
    return fail(ImportErrc::kIncomplete,
                fmt::format("it has {} partitions, but {} has {} in Sluice. Check --from, and delete that topic only if nobody needs it",
                            topic.old_partitions, topic.sluice_name, topic.sluice_partitions));
  }
  if (topic.has_other_writer) topic.is_configured = true;
  if (const bool has_records = has_imported_records(topic); !topic.is_configured && (is_checked || !has_records))
    SLUICE_CHECK(configure_imported_topic(state, topic, *topic.configs, has_records && !is_same));
  topic.is_inspected = true;
  return {};
}

}  // namespace

Result<void> prepare_topics(ImportState& state) {
  for (auto& [name, topic] : state.topics) {
    // A problem ends when the user deletes Sluice's topic.
    const bool is_ready = topic.is_configured && topic.is_inspected && topic.problem.empty() && !topic.has_other_writer;
    if (is_ready || topic.is_deleted || !topic.error.empty()) continue;
    SLUICE_CHECK(state.tick());
    const Result<void> prepared = prepare_topic(state, topic, false);
    if (!prepared) topic.note(prepared.error());
    // A topic whose problem just ended has missed the survey.
    if (prepared && topic.problem.empty() && !topic.is_surveyed) topic.error = "its offsets are not known yet";
  }
  return {};
}

Result<void> update_topics(ImportState& state) {
  for (auto& [name, topic] : state.topics) {
    if (!topic.is_active() || topic.is_configured) continue;
    SLUICE_CHECK(state.tick());
    if (const Result<void> updated = prepare_topic(state, topic, true); !updated) topic.note(updated.error());
  }
  return copy_records(state);
}

}  // namespace sluice::app
