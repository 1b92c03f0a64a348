// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/listener/source.hpp>
#include <sluice/plugin.hpp>

#include "connectors/lib/readers/multiline.hpp"

namespace sluice::lines_source {

struct Multiline : readers::MultilineConfig {
  static void bind(Binding<Multiline>& b);
};

struct Settings : listeners::Settings {
  Size max_line_bytes{};
  Multiline multiline;

  static void bind(Binding<Settings>& b);
  void validate() const;
};

class LinesSource final : public listeners::Listener {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{.id = "lines_source",
                                          .summary = "Receives lines of text or JSON over TCP, TLS or UDP.",
                                          .max_batches_in_flight = 2,
                                          .node_local = true,
                                          .drains = true,
                                          .records = {.kind = RecordKind::kObjects}};

  LinesSource(const Config& settings, Context& context);

  void poll(const PollRequest& request, SourceWriter& writer) override;

 private:
  [[nodiscard]] AppendResult emit(const listeners::Frame& frame, std::string_view& rest, listeners::EventWriter& writer) override;

  std::string split_from_;  // the sender of this poll's last split record
};

}  // namespace sluice::lines_source
