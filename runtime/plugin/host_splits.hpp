// SPDX-License-Identifier: Apache-2.0
// The host's side of sluice.splits/2: which splits an instance has, and which one the running poll is of. Internal to runtime/plugin and
// the plugin's side of runtime/plugin/isolation.
#pragma once

#include <atomic>
#include <functional>
#include <set>
#include <string>
#include <string_view>

#include <sluice/abi/splits.h>

#include "runtime/plugin/host_table.hpp"

namespace sluice::plugin {

class PollWriter;

// Worker thread, but for what the plugin calls and take_changed(). Lives as long as the instance, for ever if that is abandoned.
class HostSplits {
 public:
  // From now on `host` offers the extension.
  explicit HostSplits(HostTable& host);
  HostSplits(const HostSplits&) = delete;
  HostSplits& operator=(const HostSplits&) = delete;

  using Names = std::set<std::string, std::less<>>;
  void assigned(std::string_view name) { names_.emplace(name); }
  // What is not among these has ended.
  void keep(const Names& listed);
  [[nodiscard]] const Names& names() const { return names_; }

  // The poll that runs; null: none does.
  void set_poll(PollWriter* poll) { poll_ = poll; }
  // Whether the source has said since the last time that there are other splits. [any thread]
  [[nodiscard]] bool take_changed() { return changed_.exchange(false); }

 private:
  static sluice_status on_begin_split(void* self, sluice_text name) noexcept;
  static void on_changed(void* self) noexcept;

  HostTable& host_;
  sluice_host_splits table_{};
  Names names_;
  PollWriter* poll_ = nullptr;
  std::atomic<bool> changed_{false};
};

// Collects what list names, and checks each name.
class SplitNames {
 public:
  SplitNames();
  SplitNames(const SplitNames&) = delete;
  SplitNames& operator=(const SplitNames&) = delete;

  [[nodiscard]] const sluice_split_writer* writer() const { return &writer_; }
  [[nodiscard]] const HostSplits::Names& names() const { return names_; }
  // What is wrong with the first name that was refused, or empty.
  [[nodiscard]] const std::string& fault() const { return fault_; }

 private:
  static sluice_status on_add(void* self, sluice_text name) noexcept;

  sluice_split_writer writer_{};
  HostSplits::Names names_;
  std::string fault_;
};

}  // namespace sluice::plugin
