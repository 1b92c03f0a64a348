// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <mutex>
#include <vector>

#include "runtime/modules/kafka_backend/store/fetcher.hpp"

namespace sluice::store::kafka {

// Gives each read to the fetcher that has prefetched its records. A further fetcher is opened only if several sinks read one partition.
class Reader final : public RecordReader {
 public:
  Reader(InternalTopics& internal, Topics& topics) : internal_(internal), topics_(topics) {}

  void read_async(PartitionRef partition, const client::ReadRequest& request, Completion<client::UndecodedRead> done) override;
  Result<Offset> offset_for_time(PartitionRef partition, TimestampUs at) override;

 private:
  [[nodiscard]] Result<void> submit(PendingRead& read);

  InternalTopics& internal_;
  Topics& topics_;
  std::mutex mutex_;
  std::vector<std::unique_ptr<Fetcher>> streaming_;
  std::vector<std::unique_ptr<Fetcher>> lookups_;
};

}  // namespace sluice::store::kafka
