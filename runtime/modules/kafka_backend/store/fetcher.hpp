// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "runtime/modules/kafka_backend/store/records.hpp"

namespace sluice::store::kafka {

struct PendingRead {
  Route route{};
  client::ReadRequest request{};
  Completion<client::UndecodedRead> done{};
  Steady::time_point started = Steady::now();
};

// One Kafka consumer and its thread. It keeps one cursor per partition, which prefetches beyond the last read. Thread-safe.
class Fetcher {
 public:
  // How well a read suits a fetcher, best first.
  enum class Fit : std::uint8_t { kContinues, kBuffered, kNewCursor };

  // A streaming fetcher serves long polls. The other kind serves reads that return what is there now.
  Fetcher(Client client, const Admin& admin, bool streaming);
  [[nodiscard]] static Result<std::unique_ptr<Fetcher>> open(InternalTopics& internal, bool streaming);
  ~Fetcher();

  // Takes the read if it fits in the given way.
  [[nodiscard]] bool offer(PendingRead& read, Fit fit);
  [[nodiscard]] bool unused();

 private:
  // While `read` is set, only the fetcher's thread uses the other members.
  struct Cursor {
    std::optional<PendingRead> read{};
    PartitionRef ref{};
    std::int32_t partition = 0;
    Handle<rd_kafka_topic_t> topic{};
    Handle<rd_kafka_queue_t> queue{};  // null while the cursor is closed
    std::shared_ptr<Chunk> chunk{};    // the newest; ends where the queue continues
    bool filling = false;              // no reply points into `chunk` yet
    bool at_end = false;               // the queue's last item was the end of the committed records
    std::optional<Offset> end{};       // of the partition, if it was looked up for this read
    Offset served{};
    Steady::time_point used{};

    [[nodiscard]] bool covers(const PendingRead& wanted) const;
    void close();
  };

  void wake();
  void run(const std::stop_token& stop);
  [[nodiscard]] std::vector<Cursor*> busy_cursors();
  void serve(Cursor& cursor);
  // Returns whether the read can be completed.
  [[nodiscard]] Result<bool> advance(Cursor& cursor);
  [[nodiscard]] Result<void> check_range(Cursor& cursor) const;
  [[nodiscard]] Result<void> reopen(Cursor& cursor);
  [[nodiscard]] Result<void> fill(Cursor& cursor);
  [[nodiscard]] Offset high_watermark(const Cursor& cursor) const;

  Client client_;
  const Admin& admin_;
  const bool streaming_;
  std::mutex mutex_;
  std::map<TopicPartition, Cursor> cursors_;
  std::mutex wake_mutex_;  // librdkafka takes it under its own locks
  std::condition_variable_any woken_;
  bool has_work_ = false;
  std::jthread thread_;
};

}  // namespace sluice::store::kafka
