// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "runtime/pipeline/sink/partition_progress.hpp"
#include "runtime/pipeline/sink/sink_session.hpp"

namespace sluice::pipeline {

// Records where the last delivered record of a partition is, for a sink that stores its own offsets.
//
// Such a sink's offset stays below the committed one when the last records were filtered or failed. The marker tells that apart from a
// destination that lost data, even after the filter changes, dead letters are purged or retention removes the records. It is the source
// state `<key>/#delivered`, written before the commit that needs it, with the value "<start offset> <records delivered> <offset after the
// last delivered record>".
class DeliveryMarker {
 public:
  // `delivered_next`: nothing was delivered between this offset and the committed one.
  [[nodiscard]] static Result<DeliveryMarker> begin(SinkSession& session, client::PartitionRef partition, Offset delivered_next);
  // True if the stored marker shows that nothing in [sink_next, position.committed_next) was delivered.
  [[nodiscard]] static Result<bool> explains(SinkSession& session, client::PartitionRef partition, const client::GroupPosition& position,
                                             Offset sink_next);

  // Returns the append that must be acknowledged before `commit` is sent, if any. Call stored() when it is.
  [[nodiscard]] Result<std::optional<client::AppendBatch>> prepare(Offset start_offset, const PartitionProgress::Commit& commit);
  void stored() { stored_ = prepared_; }

 private:
  std::string name_;
  Epoch epoch_;
  std::uint64_t sequence_ = 0;
  Offset delivered_next_;
  std::string prepared_;
  std::string stored_;
};

}  // namespace sluice::pipeline
