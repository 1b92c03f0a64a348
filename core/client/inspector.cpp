// SPDX-License-Identifier: Apache-2.0
#include "core/client/inspector.hpp"

#include <filesystem>

#include "core/node/node.hpp"

namespace sluice::client {

DiskUsage Inspector::disk() const {
  std::error_code error;
  const std::filesystem::path path = std::filesystem::absolute(node_.data_dir(), error).lexically_normal();
  const storage::Space space = node_.room().space();
  return {error ? node_.data_dir() : path.string(), space.total, space.free};
}

void Inspector::size(PartitionRef partition, Completion<std::uint64_t> done) const {
  node_.inspect_local(partition.group, [done = std::move(done)](Result<node::PartitionView> view) mutable {
    if (!view) return done(fail(std::move(view).error()));
    done(view->size_bytes);
  });
}

void Inspector::producers(PartitionRef partition, Completion<std::vector<ProducerStatus>> done) const {
  node_.inspect_local(partition.group, [done = std::move(done)](Result<node::PartitionView> view) mutable {
    if (!view) return done(fail(std::move(view).error()));
    std::vector<ProducerStatus> out;
    for (const auto& [id, producer] : view->state->producers().all()) {
      const partition::ProducerTable::Batch& last = producer.batches.back();
      out.push_back({id, producer.epoch, partition::sequence_after(last.first, last.count - 1), producer.last_time});
      if (const auto* transaction = view->state->transactions().find(id)) {
        out.back().epoch = std::max(producer.epoch, transaction->ref.epoch);
        out.back().transaction_start = transaction->first_offset;
      }
    }
    done(std::move(out));
  });
}

}  // namespace sluice::client
