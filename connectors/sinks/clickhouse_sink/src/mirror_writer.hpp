// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <stop_token>
#include <string>

#include <sluice/mirror/mirror.hpp>

#include "mirror_target.hpp"
#include "queued_batch.hpp"

namespace sluice::clickhouse_sink {

// Passes the queued batches of each partition to the mirror engine as one, so that a table gets one part, and completes their records.
// All partitions share one write of the state.
class MirrorWriter {
 public:
  // Throws ConnectorError if the server is not ready for a mirror.
  MirrorWriter(const Settings& settings, const Context& context, std::stop_token stop, const Dialect& dialect);

  void assign(std::span<const Assignment> parts);
  void revoke(std::span<const Assignment> parts) { mirror_.revoke(parts); }
  // One thread at a time, which may differ from that of the other functions. `ordered`: as for BlockWriter.
  void write(std::span<const QueuedBatch> batches, bool ordered);

 private:
  using Batches = std::span<const QueuedBatch* const>;

  // `round` has consecutive batches of each of several partitions.
  void write_round(std::span<const Batches> round, bool ordered);

  MirrorTarget target_;
  mirror::Mirror mirror_;
  // By partition without ordering: the offset of the first record that the daemon will submit again.
  std::map<std::string, std::uint64_t> failed_offsets_;
};

}  // namespace sluice::clickhouse_sink
