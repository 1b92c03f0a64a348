// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/json_document.hpp>
#include <sluice/listener/source.hpp>
#include <sluice/plugin.hpp>

namespace sluice::beats_source {

struct Settings : listeners::Settings {
  Size max_message_bytes{};

  static void bind(Binding<Settings>& b);
  void validate() const { validate_listener(); }
};

class BeatsSource final : public listeners::Listener {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{.id = "beats_source",
                                          .summary = "Receives events from Filebeat and other Beats, as Logstash does.",
                                          .max_batches_in_flight = 2,
                                          .node_local = true,
                                          .can_wait = true,
                                          .records = {.kind = RecordKind::kObjects}};

  BeatsSource(const Config& settings, Context& context);

 private:
  [[nodiscard]] AppendResult emit(const listeners::Frame& frame, std::string_view& rest, listeners::EventWriter& writer) override;

  JsonDocument document_;
};

}  // namespace sluice::beats_source
