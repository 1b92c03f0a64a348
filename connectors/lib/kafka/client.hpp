// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <string>

#include <sluice/context.hpp>

#include "connectors/lib/kafka/client_settings.hpp"
#include "connectors/lib/kafka/handles.hpp"

namespace sluice::kafka {

// One librdkafka instance, with its log, its errors and cancellable requests. The settings and context must outlive it. [worker]
class Client {
 public:
  struct Callbacks {
    std::function<void(const rd_kafka_message_t&)> delivery{};
    std::function<void(rd_kafka_resp_err_t, rd_kafka_topic_partition_list_t&)> rebalance{};
  };

  // Callbacks must not throw. Throws ConfigError if librdkafka rejects the settings, for example an unreadable certificate.
  Client(rd_kafka_type_t type, const ClientSettings& settings, Properties defaults, const Context& context, Callbacks callbacks);
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;
  ~Client();

  [[nodiscard]] rd_kafka_t* get() const { return handle_.get(); }
  // The handle lives as long as the client.
  rd_kafka_topic_t* topic(const std::string& name);
  // Describes all topics, or those passed to topic().
  Handle<const rd_kafka_metadata_t> metadata(bool all_topics);
  // Repeats a blocking call with growing timeouts until it succeeds, is cancelled, or the `timeout` setting expires.
  void request(const std::string& action, const std::function<rd_kafka_resp_err_t(int timeout_ms)>& call);
  // Throws the ConnectorError "cannot <action>", with the latest connection error if that is the cause.
  [[noreturn]] void fail(const std::string& action, rd_kafka_resp_err_t error) const;

 private:
  void install_callbacks(rd_kafka_conf_t* conf);

  const ClientSettings& settings_;
  const Context& context_;
  Callbacks callbacks_;
  rd_kafka_resp_err_t connection_error_ = RD_KAFKA_RESP_ERR_NO_ERROR;
  std::string connection_error_text_;
  Handle<rd_kafka_t> handle_;
  std::map<std::string, Handle<rd_kafka_topic_t>> topics_;  // destroyed before handle_
};

}  // namespace sluice::kafka
