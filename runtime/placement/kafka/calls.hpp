// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "core/storage/io_queue.hpp"
#include "runtime/placement/cluster/messages.hpp"
#include "runtime/store/kafka/internal_topics.hpp"

namespace sluice::workers {

// Carries API requests between workers through Kafka. Thread-safe.
class Calls {
 public:
  using Handler = std::function<http::Response(const cluster::ForwardedRequest&)>;

  Calls(store::kafka::InternalTopics& internal, Handler handler);
  ~Calls();

  // Waits for the response for as long as `keep_waiting` returns true.
  [[nodiscard]] Result<http::Response> call(const std::string& node, const cluster::ForwardedRequest& request,
                                            const std::function<bool()>& keep_waiting);

 private:
  void receive(std::string_view message);
  void serve(const std::string& id, const std::string& body);

  store::kafka::InternalTopics& internal_;
  Handler handler_;
  std::mutex mutex_;
  std::condition_variable responded_;
  std::map<std::string, std::optional<http::Response>> pending_;
  std::stop_source stop_;
  storage::IoThreads threads_{4};
};

}  // namespace sluice::workers
