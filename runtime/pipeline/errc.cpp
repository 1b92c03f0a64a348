// SPDX-License-Identifier: Apache-2.0
#include <array>

#include "core/base/assert.hpp"
#include "runtime/pipeline/status.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"

namespace sluice::pipeline {

const ErrorInfo& error_info(Errc code) {
  static constexpr std::array kTable{
      ErrorInfo{"pipeline.connector_not_found", ErrorKind::kNotFound,
                "No connector has this key. Run `sluice connector list` to see the keys."},
      ErrorInfo{"pipeline.already_paused", ErrorKind::kConflict,
                "The connector is already paused. Run `sluice connector resume KEY` to continue."},
      ErrorInfo{"pipeline.not_paused", ErrorKind::kConflict, "The connector is not paused, so there is nothing to resume."},
      ErrorInfo{"pipeline.busy", ErrorKind::kRetry,
                "The connector is starting, stopping or not running. Check `sluice connector status KEY` and try again."},
      ErrorInfo{"pipeline.abandoned", ErrorKind::kGiveUp,
                "A call into the connector's plugin hung and was abandoned. Restart the daemon to run the connector again."},
      ErrorInfo{"pipeline.disabled", ErrorKind::kConflict, "The connector is defined with enabled = false."},
      ErrorInfo{"pipeline.not_redrivable", ErrorKind::kInvalidInput,
                "The dead letter cannot be edited or retried as requested; the error message gives the reason. "
                "`sluice dlq list KEY` shows the connector's dead letters."},
      ErrorInfo{"pipeline.quarantined", ErrorKind::kConflict,
                "The connector crashed the daemon three times within ten minutes and is quarantined. Run `sluice connector restart KEY` to "
                "release it, or set isolation = \"process\" so that a crash affects only the plugin."},
      ErrorInfo{"pipeline.topic_in_use", ErrorKind::kConflict,
                "The topic cannot be deleted while connectors use it. Remove it from their files and run `sluice reload`. To delete only "
                "its records, run `sluice topic purge`."},
      ErrorInfo{"pipeline.still_defined", ErrorKind::kConflict,
                "Only a removed or disabled connector can be purged. Delete its file or set enabled = false, then run `sluice reload`."},
      ErrorInfo{"pipeline.no_such_action", ErrorKind::kNotFound,
                "The connector's plugin does not have this action. The message lists the actions that it has."},
      ErrorInfo{"pipeline.not_movable", ErrorKind::kConflict,
                "The connector cannot move to this node; the message gives the reason. `sluice cluster status` lists its standby nodes."},
      ErrorInfo{"pipeline.no_such_condition", ErrorKind::kNotFound,
                "The connector has no lasting condition with this code. Other conditions end with their cause and cannot be acknowledged. "
                "`sluice connector why KEY` lists both kinds."},
      ErrorInfo{"pipeline.conditions_not_stored", ErrorKind::kRetry,
                "The connector's lasting conditions cannot be written to its dead-letter partition, so its checkpoint waits. Run "
                "`sluice status`, and look for a full disk or an offline partition."},
      ErrorInfo{"pipeline.plugin_rejected", ErrorKind::kConflict,
                "The plugin file on disk cannot run this connector, so the connector was not restarted. The message gives the reason. Fix "
                "the plugin or put the previous file back, then run `sluice reload`."},
      ErrorInfo{"pipeline.not_blocked", ErrorKind::kConflict,
                "The sink has no failed write, so no record can be the cause. `sluice connector why KEY` shows what it is waiting for."},
  };
  static_assert(kTable.size() == static_cast<std::size_t>(Errc::kNotBlocked) + 1);
  const auto index = static_cast<std::size_t>(code);
  SLUICE_ASSERT(index < kTable.size(), "code {}", index);
  return kTable[index];
}

std::string_view to_string(State state) {
  switch (state) {
    case State::kStarting:
      return "starting";
    case State::kConnecting:
      return "connecting";
    case State::kRunning:
      return "running";
    case State::kRetrying:
      return "retrying";
    case State::kStalled:
      return "stalled";
    case State::kPaused:
      return "paused";
    case State::kStopping:
      return "stopping";
    case State::kStopped:
      return "stopped";
    case State::kError:
      return "error";
  }
  return "unknown";
}

}  // namespace sluice::pipeline
