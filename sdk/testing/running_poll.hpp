// SPDX-License-Identifier: Apache-2.0
// The poll that runs, as its writer and the host's extensions see it.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <thread>

#include <sluice/testing/source_driver.hpp>
#include <sluice/topic_name.hpp>

namespace sluice::testing {

// The host_data of a poll's writer. Outlives the call, so that a writer used too late is noticed instead of crashing.
struct RunningPoll {
  TestHost* host = nullptr;
  PollLimits limits = {};
  bool has_splits = false;
  std::set<std::string> assigned = {};
  bool active = true;
  bool full = false;
  bool has_begun = false;  // a split
  std::uint64_t bytes = 0;
  PollReport report = {};
  std::string topic = {};  // of the following appends
  std::thread::id thread = std::this_thread::get_id();

  [[nodiscard]] bool usable(const char* what) const {
    if (!active) host->note_violation(std::string(what) + " was called after poll had returned");
    const bool is_in_call = thread == std::this_thread::get_id();
    if (active && !is_in_call) host->note_violation(std::string(what) + " was called in another thread than poll");
    return active && is_in_call;
  }
  [[nodiscard]] bool lacks_split() const {
    const bool lacks = has_splits && !has_begun;
    if (lacks) host->note_violation("a poll of a source with splits that did not begin with begin_split");
    return lacks;
  }
  [[nodiscard]] sluice_status set_topic(std::string_view name) {
    if (!usable("set_topic") || (!name.empty() && !is_topic_name(name))) return SLUICE_FAILED;
    topic = name;
    return SLUICE_OK;
  }
  [[nodiscard]] sluice_status request_result() {
    if (!usable("request_result")) return SLUICE_FAILED;
    report.result_requested = report.state.has_value();
    if (!report.result_requested) host->note_violation("request_result was called before set_state");
    return report.result_requested ? SLUICE_OK : SLUICE_FAILED;
  }
  [[nodiscard]] sluice_status begin_split(const std::string& name) {
    if (!usable("begin_split")) return SLUICE_FAILED;
    if (has_begun || !assigned.contains(name)) {
      host->note_violation("begin_split of \"" + name + "\", which is not assigned, or not the first of the poll");
      return SLUICE_FAILED;
    }
    has_begun = true;
    report.split = name;
    return SLUICE_OK;
  }
};

}  // namespace sluice::testing
