// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/ends/stored_use.hpp"

#include <algorithm>

#include "core/backup/catalog_reader.hpp"
#include "core/backup/partition_reader.hpp"
#include "core/storage/posix_storage.hpp"
#include "runtime/app/daemon/backend_choice.hpp"

namespace sluice::app {
namespace {

// An unreadable partition may have records.
bool may_have_had_records(const std::string& data_dir, const metadata::Topic& topic) {
  for (std::uint32_t i = 0; i < topic.groups.size(); ++i) {
    const auto state = backup::read_partition_state(storage::posix_storage(), data_dir, {topic.groups[i], topic.origin_of(i).incarnation});
    if (!state || state->records_end() > Offset(0)) return true;
  }
  return false;
}

}  // namespace

std::vector<TopicMismatch> find_mismatches_offline(const config::DaemonConfig& daemon, JobEnds ends) {
  std::vector<TopicMismatch> suspected = find_mismatches(ends, {});
  if (suspected.empty() || daemon.kafka || !has_embedded_log(daemon.data_dir)) return suspected;
  const auto catalog = backup::read_catalog(storage::posix_storage(), daemon.data_dir.string());
  if (!catalog) return {};
  ends.expects_others = ends.expects_others || !catalog->stored_definitions().empty();
  TopicUse use{.paused = {catalog->paused().begin(), catalog->paused().end()}};
  for (const pipeline::KnownSink& sink : ends.sinks) {
    if (std::ranges::count(suspected, sink.key, &TopicMismatch::sink) == 0) continue;
    for (const auto& [name, topic] : catalog->topics()) {
      if (sink.reads(name) && may_have_had_records(daemon.data_dir.string(), topic)) use.written.insert(name);
    }
  }
  return find_mismatches(ends, use);
}

}  // namespace sluice::app
