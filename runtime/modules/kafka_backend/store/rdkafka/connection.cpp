// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/store/rdkafka/connection.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "core/client/types.hpp"

namespace sluice::store::kafka {

Result<Handle<rd_kafka_conf_t>> Connection::make_conf(Properties role) const {
  SLUICE_CHECK(load_library());
  role.insert({{"client.id", config_.name + "-" + config_.node},
               {"allow.auto.create.topics", "false"},
               {"socket.keepalive.enable", "true"},
               {"socket.nagle.disable", "true"},
               {"reconnect.backoff.max.ms", "1000"},
               {"topic.metadata.refresh.interval.ms", "10000"}});
  Handle<rd_kafka_conf_t> conf(rd().conf_new());
  for (const Properties* properties : {&std::as_const(role), &config_.properties}) {
    for (const auto& [name, value] : *properties) {
      std::array<char, 512> reason{};
      if (rd().conf_set(conf.get(), name.c_str(), value.c_str(), reason.data(), reason.size()) == RD_KAFKA_CONF_OK) continue;
      const bool secret = std::ranges::count(config_.secrets, value) > 0;
      return fail(Errc::kSetup, fmt::format("librdkafka rejects the [backend] property `{}`: {}", name,
                                            secret ? "unknown name or invalid value" : reason.data()));
    }
  }
  return conf;
}

Error Connection::error(std::string_view action, rd_kafka_resp_err_t code, const char* detail) const {
  std::string text = fmt::format("cannot {}: {}", action, detail != nullptr ? detail : rd().err2str(code));
  switch (code) {
    case RD_KAFKA_RESP_ERR_TOPIC_ALREADY_EXISTS:
      return {client::Errc::kTopicExists, text};
    case RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART:
    case RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC:
    case RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION:
      return {client::Errc::kTopicNotFound, text};
    case RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED:
    case RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED:
    case RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED:
    case RD_KAFKA_RESP_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
      return {Errc::kAccessDenied, text};
    case RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE:
    case RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE:
      return {Errc::kRecordTooLarge, text};
    case RD_KAFKA_RESP_ERR_UNKNOWN_MEMBER_ID:
    case RD_KAFKA_RESP_ERR_ILLEGAL_GENERATION:
    case RD_KAFKA_RESP_ERR__ASSIGNMENT_LOST:
      return {client::Errc::kFenced, text};
    case RD_KAFKA_RESP_ERR__FENCED:
      return {Errc::kRejected, text};
    default:
      break;
  }
  if (code > RD_KAFKA_RESP_ERR__END) return {Errc::kRejected, text};
  const std::lock_guard lock(mutex_);
  if (!client_error_.empty()) text += "; " + client_error_;
  return Error(login_failed_ ? Errc::kAccessDenied : Errc::kUnavailable, text).with("brokers", config_.properties.at("bootstrap.servers"));
}

Result<void> Connection::check() const {
  const std::lock_guard lock(mutex_);
  return health_;
}

void Connection::set_health(Result<void> health) {
  const std::lock_guard lock(mutex_);
  health_ = std::move(health);
  health_changed_.notify_all();
  if (!health_) return;
  client_error_.clear();
  login_failed_ = false;
}

void Connection::note_client_error(rd_kafka_resp_err_t code, const char* text) {
  if (code == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) return;  // follows the error that names the cause
  const std::lock_guard lock(mutex_);
  client_error_ = text;
  login_failed_ = code == RD_KAFKA_RESP_ERR__AUTHENTICATION;
}

Result<void> Connection::back_off(std::chrono::milliseconds delay) const {
  std::unique_lock lock(mutex_);
  health_changed_.wait_for(lock, delay, [this] { return !health_; });
  return health_;
}

}  // namespace sluice::store::kafka
