// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "runtime/modules/mirror/commands/table_report.hpp"

namespace sluice::app {

// Compares and repairs one table, for the command and for the daemon's schedule. The references outlive it.
class TableVerifier {
 public:
  // Returns where a comparison with this plan may begin.
  using Resume = std::function<mirror::Resumption(const TablePlan&)>;
  enum class Copy : std::uint8_t { kKeysOnly, kKeysOrTable };

  TableVerifier(const RemoteMirror& mirror, const MirroredTable& table, ReadPace& pace, RemoteTable::Progress progress)
      : mirror_(mirror), table_(table), pace_(pace), progress_(std::move(progress)) {}

  // Fails only if the daemon is unreachable. Any other failure is in the report.
  [[nodiscard]] Result<TableReport> compare(const Resume& resume = {});
  // Makes the source copy the report's rows again, and waits for them. Returns "keys" or "table". `announce` receives each step.
  [[nodiscard]] Result<std::string_view> copy_again(const TableReport& report, Copy allowed, const RemoteTable::Progress& announce);

 private:
  [[nodiscard]] Result<void> fill(TableReport& report, const Resume& resume);
  [[nodiscard]] Result<void> request_snapshot(boost::json::object arguments);
  [[nodiscard]] Result<void> copy_keys(const TableReport& report);

  const RemoteMirror& mirror_;
  const MirroredTable& table_;
  ReadPace& pace_;
  RemoteTable::Progress progress_;
};

}  // namespace sluice::app
