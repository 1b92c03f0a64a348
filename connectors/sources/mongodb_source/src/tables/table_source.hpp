// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <optional>
#include <string>

#include <sluice/compare/actions.hpp>

#include "capture.hpp"
#include "connectors/lib/cdc/one_time_read.hpp"
#include "connectors/lib/mongodb/definitions.hpp"

namespace sluice::mongodb_source {

// The envelope `sluice`: each collection is a table of docs/internals/change-protocol.md. The functions are those of a Source.
class TableSource {
 public:
  static constexpr auto actions_with(const Action& other) {
    return std::to_array<Action>({
        other,
        {"snapshot", "Reads a mirrored collection, or some of its documents, again.", ActionKind::kInstance, true},
        {"position", "Tells how far the log has the server's changes.", ActionKind::kInstance, false},
        {"tables", "Lists the mirrored collections and their columns.", ActionKind::kInstance, false},
        {"identify", "Returns a text that differs between any two databases", ActionKind::kDetached, false},
        {"match_tables", "Keeps the keys of existing tables, for a source without a state", ActionKind::kDetached, false},
        mongodb::kDefinitions,
        compare::kCatalog,
        compare::kDescribe,
        compare::kScan,
        compare::kFind,
    });
  }

  // The references must outlive this object.
  TableSource(const Settings& settings, Context& context);

  void open(std::optional<std::string_view> state);
  void poll(const PollRequest& request, SourceWriter& writer);
  void on_result(BatchResult result) { one_time_ ? one_time_->on_result(result) : capture_->on_result(result); }
  [[nodiscard]] std::string act(const ActionRequest& request);
  [[nodiscard]] static std::string act_detached(const Settings& settings, const Context& context, const ActionRequest& request);
  // Throws the RecordError for an action under another envelope.
  [[noreturn]] static std::string refuse_action();

 private:
  [[nodiscard]] std::string request_snapshot(const ActionRequest& request);
  [[nodiscard]] std::string list_tables();

  const Settings& settings_;
  Context& context_;
  const cdc::CaptureSettings emitter_settings_;
  std::optional<DocumentRows> rows_;
  std::optional<cdc::OneTimeRead> one_time_;
  std::optional<Capture> capture_;
};

}  // namespace sluice::mongodb_source
