// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/plugin.hpp>
#include <sluice/push_source.hpp>

#include "body_decoder.hpp"
#include "webhook_config.hpp"

namespace sluice::webhook_source {

// Takes POST requests and answers each when the log has its records.
class WebhookSource final : public PushSource {
 public:
  using Config = WebhookConfig;
  static constexpr Descriptor kDescriptor{.id = "webhook_source",
                                          .summary = "Receives records by HTTP POST and responds once they are stored",
                                          // Requests that arrive during an fsync then all share the next one.
                                          .max_batches_in_flight = 1,
                                          .node_local = true,
                                          .records = {.kind = RecordKind::kObjects}};

  WebhookSource(const Config& config, Context& context);

 protected:
  void start() override;
  void stop() override;

 private:
  // On the listener's thread.
  [[nodiscard]] HttpAnswer admit(const HttpPost& head) const;
  void take(const HttpPost& post, http_server::ListenerHandler::Answer answer);
  void record_response(const HttpAnswer& response);

  const Config config_;
  Context& context_;
  const Counter taken_;
  const Counter turned_away_;
  bool rejection_shown_ = false;                         // on the listener's thread
  std::unique_ptr<http_server::HttpListener> listener_;  // from start to stop
};

}  // namespace sluice::webhook_source
