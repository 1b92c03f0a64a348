// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/listener/source.hpp>
#include <sluice/plugin.hpp>

#include "entry.hpp"

namespace sluice::forward_source {

struct Settings : listeners::Settings {
  Secret shared_key{};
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
                                          .can_wait = true,
                                          .drains = true,
                                          .records = {.kind = RecordKind::kObjects}};

  ForwardSource(const Config& settings, Context& context);

 private:
  [[nodiscard]] AppendResult emit(const listeners::Frame& frame, std::string_view& rest, listeners::EventWriter& writer) override;

  void restore_group(std::string_view entries, std::string_view rest);

  Entry entry_;
  std::string_view last_taken_;  // the bytes of `entry_`
};

}  // namespace sluice::forward_source
