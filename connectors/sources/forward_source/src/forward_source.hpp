// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/plugin.hpp>

#include "connectors/lib/listeners/listener.hpp"
#include "entry.hpp"

namespace sluice::forward_source {

struct Settings : listeners::Settings {
  Size max_message_bytes{};

  static void bind(Binding<Settings>& b);
  void validate() const { validate_listener(); }
};

class ForwardSource final : public listeners::Listener {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{.id = "forward_source",
                                          .summary = "Receives logs from Fluent Bit, Fluentd and Docker over the Forward protocol.",
                                          .max_batches_in_flight = 2,
                                          .node_local = true,
                                          .drains = true,
                                          .records = {.kind = RecordKind::kObjects}};

  ForwardSource(const Config& settings, Context& context);

 private:
  [[nodiscard]] AppendResult emit(const listeners::Frame& frame, std::string_view& rest, SourceWriter& writer) override;

  Entry entry_;
};

}  // namespace sluice::forward_source
