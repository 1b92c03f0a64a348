// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include <sluice/context.hpp>

#include "connectors/lib/kafka/client_settings.hpp"
#include "connectors/lib/kafka/handles.hpp"
#include "connectors/lib/kafka/token_refresher.hpp"

namespace sluice::kafka {

// One librdkafka instance, with its log, its errors and cancellable requests. The settings and context must outlive it. [worker]
class Client {
 public:
  struct Callbacks {
    std::function<void(const rd_kafka_message_t&)> delivery{};
    std::function<void(rd_kafka_resp_err_t, rd_kafka_topic_partition_list_t&)> rebalance{};
  };

  // Callbacks must not throw. Throws ConfigError if librdkafka rejects the settings, for example an unreadable certificate, and
  // ConnectorError if it gets no token. The user's properties take precedence over `defaults`, but not over `overrides`.
  Client(rd_kafka_type_t type, const ClientSettings& settings, Properties defaults, const Context& context, Callbacks callbacks,
         const Properties& overrides = {});
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;
  ~Client();

  [[nodiscard]] rd_kafka_t* get() const { return handle_.get(); }
  // The handle lives as long as the client.
  rd_kafka_topic_t* topic(const std::string& name);
  // Describes all topics, or those passed to topic().
  Handle<const rd_kafka_metadata_t> metadata(bool all_topics);
  // Asks the broker about one topic, which also updates librdkafka's view of it. Returns the topic's error.
  rd_kafka_resp_err_t refresh_topic(const std::string& name);
  [[nodiscard]] std::size_t topic_count() const { return topics_.size(); }
  // Call it after taking messages from a consumer.
  void wake_fetchers();
  // Repeats a blocking call with growing timeouts until it succeeds, is cancelled, or the `timeout` setting expires.
  void request(const std::string& action, const std::function<rd_kafka_resp_err_t(int timeout_ms)>& call);
  // The error "cannot <action>", with the latest connection error if that is the cause.
  [[nodiscard]] ConnectorError failure(const std::string& action, rd_kafka_resp_err_t error) const;
  [[noreturn]] void fail(const std::string& action, rd_kafka_resp_err_t error) const { throw failure(action, error); }

 private:
  void install_callbacks(rd_kafka_conf_t* conf);

  const ClientSettings& settings_;
  const Context& context_;
  Callbacks callbacks_;
  rd_kafka_resp_err_t connection_error_ = RD_KAFKA_RESP_ERR_NO_ERROR;
  std::string connection_error_text_;
  Handle<rd_kafka_t> handle_;
  std::map<std::string, Handle<rd_kafka_topic_t>> topics_;  // destroyed before handle_
  std::unique_ptr<TokenRefresher> refresher_;               // likewise
};

}  // namespace sluice::kafka
