// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/import/command/import_state.hpp"

#include <fmt/format.h>

namespace sluice::app {

void ImportStatus::note(const Error& failure) {
  const auto code = std::ranges::find(failure.context(), "code", &std::pair<std::string, std::string>::first);
  const bool is_refused =
      code != failure.context().end() && (code->second == "http.bad_request" || code->second.starts_with("metadata.invalid"));
  if (!is_refused && !failure.is(ImportErrc::kIncomplete)) {
    error = failure.message();
  } else if (problem.empty()) {
    problem = failure.message();
  }
}

void TopicImport::diverge(std::size_t partition, std::string_view what) {
  const std::string fix = has_other_writer
                              ? fmt::format(
                                    "{} has records of another writer. If clients have switched, one still writes to the old "
                                    "cluster: keep the topic. Otherwise delete it",
                                    sluice_name)
                              : fmt::format(
                                    "Check --from. To copy the topic again, run `sluice topic delete {}`, unless Sluice has the "
                                    "only copy of records that you need",
                                    sluice_name);
  note({ImportErrc::kIncomplete, fmt::format("partition {}: {}. {}", partition, what, fix)});
}

void PartitionWork::note(const Error& error) const {
  const bool is_final = error.is(ImportErrc::kIncomplete);
  topic.note({is_final ? ImportErrc::kIncomplete : ImportErrc::kOldCluster, fmt::format("partition {}: {}", index, error.message())});
}

std::vector<PartitionWork> select_partitions(ImportState& state, const std::function<bool(const PartitionWork&)>& wanted) {
  std::vector<PartitionWork> work;
  for (auto& [name, topic] : state.topics) {
    for (std::size_t index = 0; topic.is_active() && index < topic.old_partitions; ++index) {
      if (wanted({topic, index})) work.push_back({topic, index});
    }
  }
  return work;
}

std::string import_path_segment(const std::string& name) {
  // The names "." and ".." would be resolved as paths.
  std::string encoded;
  for (const char c : http::encode_component(name)) encoded += c == '.' ? std::string("%2E") : std::string(1, c);
  return encoded;
}

}  // namespace sluice::app
