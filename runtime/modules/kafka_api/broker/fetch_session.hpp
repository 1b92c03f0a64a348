// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>

#include "runtime/modules/kafka_api/broker/memory_account.hpp"
#include "runtime/modules/kafka_api/protocol/messages/fetch.hpp"

namespace sluice::kafka_api {

// The fetch session (KIP-227) of one connection. Within it, requests and responses list only the partitions that changed.
// A client that reconnects is told that its session is gone, and starts another one. Runs on the connection's thread.
class FetchSession {
 public:
  static constexpr std::size_t kAllBytesMax = 32U << 20;  // beyond it, clients get no session and send full requests

  explicit FetchSession(const MemoryAccount& all_sessions) : charge_(all_sessions) {}

  [[nodiscard]] static bool is_incremental(const FetchRequest& request) {
    return request.session_epoch != 0 && request.session_epoch != -1;
  }

  // Opens, continues or closes the session. Completes an incremental request with the partitions that it left out.
  [[nodiscard]] ErrorCode begin(FetchRequest& request);
  // Sets the session id of the response, and removes the unchanged partitions from an incremental one.
  void finish(const FetchRequest& request, FetchResponse& response);

 private:
  struct Partition {
    FetchRequest::FetchTopic::FetchPartition wanted{};
    // As last sent.
    std::int64_t high_watermark = -1;
    std::int64_t last_stable_offset = -1;
    std::int64_t log_start_offset = -1;
  };

  // Returns false, and closes the session, if it no longer fits.
  bool update(const FetchRequest& request);
  void close();

  std::int32_t id_ = 0;  // 0: there is no session
  std::int32_t next_epoch_ = 0;
  std::map<std::string, std::map<std::int32_t, Partition>> topics_;
  MemoryCharge charge_;
};

}  // namespace sluice::kafka_api
