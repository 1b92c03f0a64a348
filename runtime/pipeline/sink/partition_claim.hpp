// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <set>
#include <vector>

#include "runtime/pipeline/layout_watch.hpp"
#include "runtime/pipeline/sink/delivery_marker.hpp"
#include "runtime/pipeline/sink/sink_session.hpp"
#include "runtime/plugin/sink_instance.hpp"

namespace sluice::pipeline {

// A partition whose ownership epoch this worker holds, and where delivery starts in it.
struct PartitionClaim {
  plugin::Assignment assignment;
  client::GroupPosition position{};
  Offset log_end{};
  std::optional<Offset> redrive_end{};  // set for the dead-letter partition
  bool commits = true;                  // false for a single dead letter that is redriven out of order
  std::set<Offset> replaced{};          // dead letters that were edited and must not be redriven

  // Set by PositionValidator.
  Offset resume_next{};              // the sink already has the records below this
  std::set<Offset> dead_lettered{};  // except these
  std::optional<DeliveryMarker> marker{};
};

// Claims this worker's share of the input partitions. One that the log refuses is shown in the status and left out. Returns nothing if
// the share is empty.
[[nodiscard]] plugin::CallResult<std::optional<std::vector<PartitionClaim>>> claim_inputs(SinkSession& session, LayoutWatch& layouts);

struct RedriveClaim {
  PartitionClaim claim;
  std::uint64_t records = 0;  // that retention has left
};
// Claims the dead-letter partition for the letter at `only`, or for all that were not redriven yet.
[[nodiscard]] Result<RedriveClaim> claim_dead_letters(SinkSession& session, std::optional<Offset> only);

// Whether the sink reads this topic through a pattern, and it has been deleted since. False if the log does not respond.
[[nodiscard]] bool is_deleted_match(const SinkSession& session, const client::TopicName& name, Incarnation incarnation);

}  // namespace sluice::pipeline
