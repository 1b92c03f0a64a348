// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "runtime/pipeline/sink/sink_session.hpp"

namespace sluice::pipeline {

// Notices when the topics that match a sink's patterns change. Worker thread only.
class PatternWatch {
 public:
  explicit PatternWatch(SinkSession& session) : session_(session) {}

  // Remembers the current matches, and shows in the status if the sink has no topic at all. Call it before claiming partitions.
  [[nodiscard]] Result<void> start();
  // Lists the topics if that is due. A listing that fails counts as no change. A burst of new topics counts once it has ended.
  [[nodiscard]] bool changed(Instant now);
  // The time between two listings. It is short in a one-off job, whose user waits for the end.
  [[nodiscard]] Instant interval() const;

 private:
  [[nodiscard]] bool is_prompt() const;
  [[nodiscard]] Instant next_listing_after(Instant now) const;
  [[nodiscard]] Result<std::vector<Incarnation>> list() const;

  SinkSession& session_;
  std::vector<Incarnation> matched_;
  std::size_t listed_count_ = 0;  // of the last listing
  Instant started_at_{0};
  Instant next_listing_{0};
  Instant burst_ends_at_{0};
};

}  // namespace sluice::pipeline
