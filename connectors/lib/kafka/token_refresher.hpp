// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stop_token>
#include <thread>

#include <sluice/context.hpp>

#include "connectors/lib/kafka/bearer_token.hpp"

namespace sluice::kafka {

// Gives a client its OAUTHBEARER token, and renews it on a thread of its own. librdkafka's refresh callback runs only inside a poll, so
// the token of an idle sink or a blocked source would expire.
class TokenRefresher {
 public:
  // Gets the first token, and throws if that fails. The arguments must outlive the refresher.
  TokenRefresher(rd_kafka_t* client, const ClientSettings& settings, const Context& context);
  TokenRefresher(const TokenRefresher&) = delete;
  TokenRefresher& operator=(const TokenRefresher&) = delete;
  ~TokenRefresher() { stop_.request_stop(); }

 private:
  // Returns the token's lifetime.
  Duration renew();
  void keep_renewing(Duration lifetime);

  rd_kafka_t* client_;
  const ClientSettings& settings_;
  const Context& context_;
  std::stop_source stop_;
  std::stop_callback<std::function<void()>> on_cancel_;
  TokenSource source_;
  std::jthread thread_;
};

}  // namespace sluice::kafka
