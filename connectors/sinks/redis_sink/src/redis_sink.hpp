// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <utility>

#include <sluice/name_template.hpp>
#include <sluice/plugin.hpp>
#include <sluice/queue/sink.hpp>

#include "connectors/lib/redis/client.hpp"

namespace sluice::redis {

enum class Mode : std::uint8_t { kStream, kKeyValue };
constexpr auto enum_names(Mode /*unused*/) {
  return std::to_array<EnumName<Mode>>({{"stream", Mode::kStream}, {"key_value", Mode::kKeyValue}});
}

struct SinkSettings : ClientSettings {
  Mode mode = Mode::kStream;
  std::string key{};
  std::uint32_t max_length = 0;
  std::string id_field{};
  Duration ttl{};

  static void bind(Binding<SinkSettings>& b);
  void validate() const;
  [[nodiscard]] NameTemplate key_template() const;
};

// Writes each record with one pipelined command: XADD, SET or DEL.
class RedisSink final : public PipelinedSink {
 public:
  using Config = SinkSettings;
  static constexpr Descriptor kDescriptor{
      .id = "redis_sink", .summary = "Writes records to Redis streams or keys.", .parallel = true, .bulk = true};

  RedisSink(Config settings, Context& context) : PipelinedSink(context, settings.connect.policy()), settings_(std::move(settings)) {}

 private:
  void connect() override { client_.emplace(settings_, context()); }
  void disconnect() noexcept override { client_.reset(); }
  void send(const Batch& batch, const Record& record) override;
  void confirm(const Batch& batch, const Record& record) override;

  void add_to_stream(const Batch& batch, const Record& record);

  Config settings_;
  NameTemplate key_template_ = settings_.key_template();
  std::string max_length_ = std::to_string(settings_.max_length);
  std::string ttl_ms_ = std::to_string(settings_.ttl.count());
  std::optional<Client> client_;
  std::string key_;
  Command command_;
};

}  // namespace sluice::redis
