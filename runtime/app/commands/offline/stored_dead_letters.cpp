// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/offline/stored_dead_letters.hpp"

#include <algorithm>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "core/backup/catalog_reader.hpp"
#include "core/backup/partition_reader.hpp"
#include "core/storage/posix_storage.hpp"
#include "runtime/api/http/api.hpp"
#include "runtime/api/http/record_json.hpp"
#include "runtime/app/daemon/backend_choice.hpp"
#include "runtime/pipeline/dead_letters/dead_letter_edits.hpp"
#include "runtime/pipeline/dead_letters/retry_progress.hpp"

namespace sluice::app {

bool holds_standalone_log(const std::filesystem::path& data_dir) {
  std::error_code ignored;
  return has_embedded_log(data_dir) && !std::filesystem::exists(data_dir / node::kMemberFileName, ignored) &&
         !std::filesystem::exists(data_dir / kMigratedFile, ignored);
}

Result<boost::json::value> read_stored_dead_letters(const std::filesystem::path& data_dir, const std::string& connector, Offset from,
                                                    std::uint64_t limit) {
  if (limit > http::kDeadLettersMax) return fail(Errc::kInvalidArgument, fmt::format("--limit must be at most {}", http::kDeadLettersMax));
  const client::TopicName name = pipeline::dead_letter_topic(connector);
  SLUICE_TRY(const auto catalog, backup::read_catalog(storage::posix_storage(), data_dir.string()));
  const auto* const topic = catalog.find(name);
  if (topic == nullptr) {
    return fail(Errc::kNotFound, fmt::format("{} has no dead-letter topic for \"{}\"; check the key, and that the connector has run",
                                             data_dir.string(), connector));
  }
  const node::GroupDirectory group{topic->groups.front(), topic->origin_of(0).incarnation};
  SLUICE_TRY(const auto state, backup::read_partition_state(storage::posix_storage(), data_dir.string(), group));
  if (std::max(from, state.floor_offset()) < state.prefix().end)
    return fail(Errc::kInvalidArgument, fmt::format("{} is compacted; start the daemon to list it", client::to_string(name)));

  pipeline::RetryProgress progress;
  if (const auto* const edits = state.source(pipeline::kEditsSource)) progress.replaced = pipeline::decode_replaced(edits->state);
  if (const auto* const retried = state.source(pipeline::kRetriedSource))
    progress.retried = pipeline::RetriedOffsets::decode(retried->state, topic->origin_of(0).incarnation);
  if (const auto* const retried = state.consumer(connector)) progress.retried.add(Offset(0), retried->committed_next);
  const client::PartitionInfo extent{
      .first_offset = state.floor_offset(), .next_offset = state.next_offset(), .gaps = {state.gaps().begin(), state.gaps().end()}};
  boost::json::array rows;
  const auto add_row = [&](const entry::PositionedRecord& found) {
    rows.push_back(http::dead_letter_json({found.offset, found.timestamp, found.record}, progress, /*whole=*/false));
  };
  const backup::RecordRange range{from, std::max<std::uint64_t>(limit, 1)};
  SLUICE_TRY(const Offset next, backup::read_partition_records(storage::posix_storage(), data_dir.string(), group, state, range, add_row));
  return boost::json::value(boost::json::object{{"connector", connector},
                                                {"topic", client::to_string(name)},
                                                {"waiting", progress.settled().count_missing(extent)},
                                                {"next_offset", next.value()},
                                                {"high_watermark", state.next_offset().value()},
                                                {"dead_letters", std::move(rows)}});
}

}  // namespace sluice::app
