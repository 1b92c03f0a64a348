// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/kafka/client.hpp"

#include <syslog.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <future>
#include <thread>
#include <utility>

namespace sluice::kafka {
namespace {

// librdkafka's requests cannot be interrupted, so attempts start short enough to notice a cancellation within a second.
constexpr std::chrono::milliseconds kFirstRequestSlice{900};
constexpr int kRetryPauseMs = 20;
constexpr std::chrono::seconds kDestroyWait{2};

bool is_unavailable(rd_kafka_resp_err_t error) {
  switch (error) {
    case RD_KAFKA_RESP_ERR__TRANSPORT:
    case RD_KAFKA_RESP_ERR__TIMED_OUT:
    case RD_KAFKA_RESP_ERR__TIMED_OUT_QUEUE:
    case RD_KAFKA_RESP_ERR__MSG_TIMED_OUT:
    case RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN:
    case RD_KAFKA_RESP_ERR__WAIT_COORD:
    case RD_KAFKA_RESP_ERR_COORDINATOR_LOAD_IN_PROGRESS:
    case RD_KAFKA_RESP_ERR_COORDINATOR_NOT_AVAILABLE:
    case RD_KAFKA_RESP_ERR_NOT_COORDINATOR:
    case RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE:
    case RD_KAFKA_RESP_ERR_NOT_LEADER_FOR_PARTITION:
      return true;
    default:
      return false;
  }
}

std::string authentication_hint(const ClientSettings& settings) {
  constexpr int kScramNonceFixed = 0x02060100;
  if (settings.uses_msk_iam()) return "check that the IAM policy allows kafka-cluster:Connect on this cluster, and `aws.region`";
  if (settings.supplies_token()) return "check that the broker accepts the token's issuer, audience and scope, and `sasl.extensions`";
  std::string hint = "check the SASL mechanism, username and password";
  if (settings.sasl.mechanism.starts_with("SCRAM") && rd_kafka_version() < kScramNonceFixed) {
    hint = std::string("SCRAM with Kafka 4 needs librdkafka 2.6.1 or later, and this is ") + rd_kafka_version_str() +
           ": run `sudo sluice-librdkafka install` and restart Sluice. Otherwise, " + hint;
  }
  return hint;
}

}  // namespace

Client::Client(rd_kafka_type_t type, const ClientSettings& settings, Properties defaults, const Context& context, Callbacks callbacks,
               const Properties& overrides)
    : settings_(settings), context_(context), callbacks_(std::move(callbacks)) {
  defaults.emplace("client.id", "sluice-" + std::string(context.connector_key()));
  rd_kafka_conf_t* conf = settings.to_conf(std::move(defaults), overrides).release();
  install_callbacks(conf);
  std::array<char, 512> reason{};
  handle_.reset(rd_kafka_new(type, conf, reason.data(), reason.size()));
  if (!handle_) {
    rd_kafka_conf_destroy(conf);  // rd_kafka_new takes it only on success
    throw ConfigError("", std::string("cannot create the Kafka client: ") + reason.data(), "check `tls`, `sasl` and `properties`");
  }
  rd_kafka_set_log_queue(get(), nullptr);
  if (settings.supplies_token()) refresher_ = std::make_unique<TokenRefresher>(get(), settings, context);
}

// rd_kafka_destroy cannot be interrupted, and waits a minute or more for an offset commit to an unresponsive broker. It then finishes on
// a thread that owns nothing but the handle. The plugins are linked with -z nodelete so that the thread's code stays loaded.
Client::~Client() {
  refresher_.reset();
  topics_.clear();
  try {
    std::packaged_task<void()> destroy([handle = std::move(handle_)]() mutable { handle.reset(); });
    const std::future<void> destroyed = destroy.get_future();
    std::jthread thread(std::move(destroy));
    if (destroyed.wait_for(kDestroyWait) == std::future_status::timeout) thread.detach();  // style-allow: see above
  } catch (const std::exception& error) {
    context_.log(LogLevel::kWarn, error.what());  // no thread started, so the handle was destroyed on this one
  }
}

void Client::install_callbacks(rd_kafka_conf_t* conf) {
  rd_kafka_conf_set_opaque(conf, this);
  // With queued logs, every callback runs inside a poll on the worker's thread, and so never after the destructor.
  rd_kafka_conf_set(conf, "log.queue", "true", nullptr, 0);
  rd_kafka_conf_set_log_cb(conf, [](const rd_kafka_t* handle, int level, const char* /*facility*/, const char* text) {
    if (handle == nullptr) return;
    static_cast<const Client*>(rd_kafka_opaque(handle))->context_.log(level <= LOG_WARNING ? LogLevel::kWarn : LogLevel::kInfo, text);
  });
  rd_kafka_conf_set_error_cb(conf, [](rd_kafka_t*, int error, const char* text, void* self) {
    if (error == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) return;  // follows the error that names the cause
    static_cast<Client*>(self)->connection_error_ = static_cast<rd_kafka_resp_err_t>(error);
    static_cast<Client*>(self)->connection_error_text_ = text;
  });
  if (settings_.supplies_token()) rd_kafka_conf_set_oauthbearer_token_refresh_cb(conf, [](rd_kafka_t*, const char*, void*) {});
  if (callbacks_.delivery) {
    rd_kafka_conf_set_dr_msg_cb(conf, [](rd_kafka_t*, const rd_kafka_message_t* message, void* self) {
      static_cast<Client*>(self)->callbacks_.delivery(*message);
    });
  }
  if (callbacks_.rebalance) {
    rd_kafka_conf_set_rebalance_cb(conf, [](rd_kafka_t*, rd_kafka_resp_err_t event, rd_kafka_topic_partition_list_t* list, void* self) {
      static_cast<Client*>(self)->callbacks_.rebalance(event, *list);
    });
  }
}

rd_kafka_topic_t* Client::topic(const std::string& name) {
  Handle<rd_kafka_topic_t>& cached = topics_[name];
  if (!cached) cached.reset(rd_kafka_topic_new(get(), name.c_str(), nullptr));
  if (!cached) fail("open topic " + name, rd_kafka_last_error());
  return cached.get();
}

Handle<const rd_kafka_metadata_t> Client::metadata(bool all_topics) {
  const rd_kafka_metadata_t* result = nullptr;
  request("fetch metadata", [&](int timeout_ms) { return rd_kafka_metadata(get(), all_topics ? 1 : 0, nullptr, &result, timeout_ms); });
  return Handle<const rd_kafka_metadata_t>(result);
}

rd_kafka_resp_err_t Client::refresh_topic(const std::string& name) {
  const rd_kafka_metadata_t* result = nullptr;
  rd_kafka_topic_t* handle = topic(name);
  request("look up topic " + name, [&](int timeout_ms) { return rd_kafka_metadata(get(), 0, handle, &result, timeout_ms); });
  const Handle<const rd_kafka_metadata_t> owned(result);
  return result->topic_cnt > 0 ? result->topics[0].err : RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART;
}

// Once its prefetch queue is full, librdkafka 2.0 stops fetching for up to a second, even if the queue drains at once. Setting the
// unchanged credentials is a non-blocking call that wakes its broker threads, and it leaves open connections alone.
void Client::wake_fetchers() {
  const std::string password(settings_.password.reveal());
  const Handle<rd_kafka_error_t> ignored(rd_kafka_sasl_set_credentials(get(), settings_.username.c_str(), password.c_str()));
}

void Client::request(const std::string& action, const std::function<rd_kafka_resp_err_t(int)>& call) {
  const auto deadline = std::chrono::steady_clock::now() + settings_.timeout;
  auto slice = kFirstRequestSlice;
  for (;;) {
    context_.throw_if_cancelled();
    const rd_kafka_resp_err_t error = call(static_cast<int>(slice.count()));
    if (error == RD_KAFKA_RESP_ERR_NO_ERROR) break;
    rd_kafka_poll(get(), kRetryPauseMs);
    const bool rejected = connection_error_ == RD_KAFKA_RESP_ERR__AUTHENTICATION || connection_error_ == RD_KAFKA_RESP_ERR__SSL;
    const auto remaining = std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    if (rejected || !is_unavailable(error) || remaining.count() <= 0) fail(action, error);
    if (error == RD_KAFKA_RESP_ERR__TIMED_OUT || error == RD_KAFKA_RESP_ERR__TIMED_OUT_QUEUE) slice *= 2;
    slice = std::min(slice, remaining);
  }
  connection_error_ = RD_KAFKA_RESP_ERR_NO_ERROR;
  connection_error_text_.clear();
}

ConnectorError Client::failure(const std::string& action, rd_kafka_resp_err_t error) const {
  if (error == RD_KAFKA_RESP_ERR__FATAL) error = rd_kafka_fatal_error(get(), nullptr, 0);
  std::string text = "cannot " + action + " (Kafka at " + settings_.broker_list() + "): " + rd_kafka_err2str(error);
  switch (error) {
    case RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC:
    case RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION:
    case RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART:
      return {"kafka.topic_missing", text, {.hint = "create the topic or partition in Kafka"}};
    case RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED:
    case RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED:
    case RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED:
      return {"kafka.access_denied", text, {.hint = "check this user's ACLs"}};
    default:
      break;
  }
  if (!connection_error_text_.empty()) text += "; last client error: " + connection_error_text_;
  if (!is_unavailable(error)) return {"kafka.failed", text};
  if (connection_error_ == RD_KAFKA_RESP_ERR__AUTHENTICATION) {
    return {"kafka.access_denied", text, {.hint = authentication_hint(settings_)}};
  }
  return {"kafka.unavailable", text, {.hint = "check the address, `tls`, `sasl` and the brokers' advertised.listeners"}};
}

}  // namespace sluice::kafka
