// SPDX-License-Identifier: Apache-2.0
// Loads several tables of one input. A process runs one job, so each table gets a child that repeats the command line. The children of a
// SQL destination only stage their rows, and the parent publishes them together.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "runtime/app/commands/copy/input_tables.hpp"
#include "runtime/app/commands/copy/table_group.hpp"

namespace sluice::app {

class TableLoads {
 public:
  // The references outlive this object.
  TableLoads(const Console& console, const CopyJob& job, const WorkDirectory& work) : console_(console), job_(job), work_(work) {}

  // Checks the destination, and finds the tables that an earlier run has loaded. Without several tables, it only forgets such a run.
  [[nodiscard]] Result<void> prepare(InputTables tables);
  [[nodiscard]] bool is_needed() const { return !loads_.empty(); }
  // Call it on the main thread.
  [[nodiscard]] Result<ExitCode> run();

 private:
  struct Load {
    InputTable table;
    std::filesystem::path directory;
    std::vector<std::size_t> parents{};  // in `loads_`
    boost::json::value printed{};        // the child's `result` and `text`, once it has succeeded
    std::optional<PendingLoad> pending{};
    bool is_earlier = false;
    bool is_shown = false;
    std::string error{};  // unless the user has seen it

    [[nodiscard]] bool awaits_publication() const { return pending && !pending->is_published; }
    [[nodiscard]] bool is_loaded() const { return !printed.is_null() && !awaits_publication(); }
  };

  [[nodiscard]] Result<CopyJob> job_of(const Load& load) const;
  [[nodiscard]] Result<bool> destination_has_rows(const Load& load) const;
  [[nodiscard]] Result<void> sort_parents_first();
  [[nodiscard]] Result<void> read_output(Load& load) const;
  // Whether the other tables are loaded after one has failed.
  [[nodiscard]] bool continues_after_failure() const;
  [[nodiscard]] Result<void> run_child(Load& load) const;
  // Returns false if the table has failed.
  [[nodiscard]] Result<bool> load_table(Load& load);
  [[nodiscard]] Result<void> publish_pending();
  // Returns true if the input has no row at all, and must therefore not replace any. That is a failure, except in a round.
  [[nodiscard]] bool withhold_empty_input();
  // Drops the staging tables that no later run needs.
  void forget_pending();
  // Whether an unfinished load of the table could resume.
  [[nodiscard]] bool has_attempt(const Load& load) const;
  void show_loaded();
  [[nodiscard]] Result<void> collect_bad_rows() const;
  [[nodiscard]] Error failure() const;
  void print_summary() const;

  const Console& console_;
  const CopyJob& job_;
  const WorkDirectory& work_;
  std::vector<Load> loads_;
  std::unique_ptr<TableGroup> group_;          // for a SQL destination, unless the run is dry
  std::vector<TableGroup::Failure> failures_;  // of the publication
  bool may_resume_ = false;                    // after its failure, the command keeps the staged rows
  std::vector<std::string> warnings_;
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
