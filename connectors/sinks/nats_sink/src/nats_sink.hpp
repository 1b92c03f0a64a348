// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include <sluice/name_template.hpp>
#include <sluice/plugin.hpp>
#include <sluice/queue/sink.hpp>

#include "connectors/lib/nats/client.hpp"

namespace sluice::nats {

struct SinkSettings : ClientSettings {
  std::string subject{};
  bool jetstream = true;
  bool allow_separators = false;
  bool headers = true;
  std::string key_header{};

  static void bind(Binding<SinkSettings>& b);
  void validate() const;
};

// Publishes to JetStream with a stable message ID. A record is delivered once a stream acknowledges it, or without JetStream,
// once the server has answered a later ping.
//
// The header Nats-Msg-Id holds the connector's name and the record's cluster, topic, partition and offset. A record's own headers that
// start with Nats- are dropped, because the server executes them.
class NatsSink final : public PipelinedSink {
 public:
  using Config = SinkSettings;
  static constexpr Descriptor kDescriptor{
      .id = "nats_sink", .summary = "Publishes records to NATS, with or without JetStream.", .parallel = true, .bulk = true};

  NatsSink(Config settings, Context& context) : PipelinedSink(context, settings.connect.policy()), settings_(std::move(settings)) {}

 private:
  void connect() override;
  void disconnect() noexcept override { client_.reset(); }
  void send(const Batch& batch, const Record& record) override;
  void confirm(const Batch& batch, const Record& record) override;

  void encode_headers(const Batch& batch, const Record& record);
  [[nodiscard]] JsonValue next_response();

  Config settings_;
  NameTemplate subject_template_{"/subject", settings_.subject};
  std::optional<Client> client_;
  std::uint64_t last_confirmed_ = 0;                      // a request ID
  std::map<std::uint64_t, std::string> early_responses_;  // different streams respond in any order
  bool needs_ping_ = false;
  std::string subject_;
  std::string headers_;
};

}  // namespace sluice::nats
