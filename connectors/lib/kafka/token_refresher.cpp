// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/kafka/token_refresher.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <vector>

namespace sluice::kafka {
namespace {

constexpr Duration kRenewalPauseMin{200};
constexpr Duration kRenewalRetryMax{10'000};

}  // namespace

TokenRefresher::TokenRefresher(rd_kafka_t* client, const ClientSettings& settings, const Context& context)
    : client_(client),
      settings_(settings),
      context_(context),
      on_cancel_(context.stop(), [this] { stop_.request_stop(); }),
      source_(make_token_source(settings, stop_.get_token())) {
  thread_ = std::jthread([this, lifetime = renew()] { keep_renewing(lifetime); });
}

Duration TokenRefresher::renew() {
  const auto requested = std::chrono::time_point_cast<Duration>(std::chrono::system_clock::now());
  const BearerToken token = source_();
  std::vector<const char*> extensions;
  for (const auto& [name, value] : settings_.sasl.extensions) extensions.insert(extensions.end(), {name.c_str(), value.c_str()});
  const std::string value(token.value.reveal());
  std::array<char, 512> reason{};
  if (rd_kafka_oauthbearer_set_token(client_, value.c_str(), (requested + token.lifetime).time_since_epoch().count(), "sluice",
                                     extensions.data(), extensions.size(), reason.data(), reason.size()) != RD_KAFKA_RESP_ERR_NO_ERROR) {
    throw ConnectorError("kafka.access_denied", std::string("librdkafka rejects the token: ") + reason.data(),
                         {.hint = "check the token, its lifetime and `sasl.extensions`"});
  }
  context_.clear_condition("kafka.token_renewal");
  return token.lifetime;
}

// Renews at half of the lifetime, because librdkafka logs in again with the current token shortly before the session ends.
void TokenRefresher::keep_renewing(Duration lifetime) {
  std::mutex mutex;
  std::condition_variable_any stopped;
  std::unique_lock lock(mutex);
  Duration pause = lifetime / 2;
  while (!stopped.wait_for(lock, stop_.get_token(), std::max(pause, kRenewalPauseMin), [this] { return stop_.stop_requested(); })) {
    try {
      lifetime = renew();
      pause = lifetime / 2;
    } catch (const std::exception& error) {
      if (stop_.stop_requested()) return;
      context_.set_condition({.code = "kafka.token_renewal",
                              .text = std::string("cannot renew the token for Kafka: ") + error.what(),
                              .hint = "the connector keeps trying, and uses the current token until it expires"});
      pause = std::min(lifetime / 10, kRenewalRetryMax);
    }
  }
}

}  // namespace sluice::kafka
