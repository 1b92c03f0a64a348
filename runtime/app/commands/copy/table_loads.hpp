// SPDX-License-Identifier: Apache-2.0
// Loads several tables of one input. A process runs one job, so each table gets a child that repeats the command line.
#pragma once

#include <chrono>
#include <string_view>
#include <vector>

#include "runtime/app/commands/copy/input_tables.hpp"

namespace sluice::app {

class TableLoads {
 public:
  // The references outlive this object.
  TableLoads(const Console& console, const CopyJob& job, const WorkDirectory& work) : console_(console), job_(job), work_(work) {}

  // Checks the destination, and finds the tables that an earlier run has loaded. Without several tables, it only forgets such a run.
  [[nodiscard]] Result<void> prepare(InputTables tables);
  [[nodiscard]] bool is_needed() const { return !loads_.empty(); }
  // A table's failure does not stop the others. Call it on the main thread.
  [[nodiscard]] Result<ExitCode> run();

 private:
  struct Load {
    InputTable table;
    std::filesystem::path directory;
    boost::json::value printed{};  // the child's `result` and `text`, once it has succeeded
    bool is_earlier = false;
    std::string error{};  // with --json
  };

  [[nodiscard]] Result<bool> destination_has_rows(const Load& load) const;
  [[nodiscard]] Result<void> run_child(Load& load) const;
  [[nodiscard]] Result<void> collect_bad_rows() const;
  [[nodiscard]] Error failure() const;
  void print_summary() const;

  const Console& console_;
  const CopyJob& job_;
  const WorkDirectory& work_;
  std::vector<Load> loads_;
  InputReport report_;
  std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
};

// The table that a parent has given this process.
struct AssignedTable {
  std::optional<InputTable> table{};  // empty if there is no parent
  std::filesystem::path list_file{};
};

[[nodiscard]] Result<AssignedTable> take_assigned_table();

// Prints the plan of a dry run or the summary of a copy, for the user or for the parent.
void print_copy_result(const Console& console, const CopyJob& job, boost::json::object result, std::string_view text);

}  // namespace sluice::app
