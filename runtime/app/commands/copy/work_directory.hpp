// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <boost/json/value.hpp>

#include "core/base/result.hpp"
#include "runtime/app/commands/copy/survey.hpp"
#include "runtime/app/commands/copy/table_facts.hpp"
#include "runtime/config/loader.hpp"

namespace sluice::app {

// The state of a load into a staged table.
struct StagedLoad {
  boost::json::object setting{};      // the sink's `load`
  std::optional<TableFacts> table{};  // as it was when the load began
  std::string ends{};                 // equal for loads of one input into one table
  std::optional<SelectedFiles> selection{};
  std::vector<std::string> text_columns{};      // as in LoadPlan
  std::optional<boost::json::object> ledger{};  // members of the sink's `load.ledger`
  std::optional<std::uint64_t> rows{};          // set before the commit
  std::uint64_t bad_rows = 0;
  boost::json::value token{};  // identifies the commit of a direct load
  bool is_published = false;
};
BOOST_DESCRIBE_STRUCT(StagedLoad, (), (setting, table, ends, selection, text_columns, ledger, rows, bad_rows, token, is_published))

// A copy that has started. It is stored once the destination has been checked and, for --replace, emptied.
struct CopyAttempt {
  std::string run{};    // the sink's key
  std::string slot{};   // the name of the replication slot and publication, with --follow
  std::string began{};  // RFC 3339
  std::string input{};  // see input_digest()
  bool replaces = false;
  bool appends = false;
  bool is_loop = false;           // of a --follow whose loads have their own attempts
  bool starts_over = false;       // if its read loses its snapshot; false if a release up to 0.5 began it
  bool relies_on_edition = true;  // false if a release up to 0.5 began it, whose command set some defaults itself
  std::int64_t edition = 0;       // 0 if an earlier release began it
  std::string options{};          // see plan_options()
  boost::json::value plan{};      // LoadPlan::shown, if the source follows a plan
  std::optional<StagedLoad> load{};
  boost::json::value move{};  // the state of a CopyMove
};

[[nodiscard]] std::string random_copy_name(std::string_view prefix);

// The private directory of one copy, below the user's state directory. It is locked while this object exists.
class WorkDirectory {
 public:
  // Errors: copy.running if another process holds the directory.
  [[nodiscard]] static Result<std::unique_ptr<WorkDirectory>> open(const std::string& key, const config::Environment& environment);
  WorkDirectory(std::filesystem::path path, int lock) : path_(std::move(path)), lock_(lock) {}
  ~WorkDirectory();
  WorkDirectory(const WorkDirectory&) = delete;
  WorkDirectory& operator=(const WorkDirectory&) = delete;

  [[nodiscard]] const std::filesystem::path& path() const { return path_; }
  // The same in each run of this copy, so that a standby's primary can be given a publication of that name.
  [[nodiscard]] std::string slot_name() const;
  [[nodiscard]] Result<std::optional<CopyAttempt>> attempt() const;
  // Whether the copy with this key has an attempt.
  [[nodiscard]] bool has_neighbour_attempt(const std::string& key) const;
  [[nodiscard]] Result<void> store(const CopyAttempt& attempt) const;
  // Deletes the attempt and then its log, so that a crash in between leaves nothing to resume.
  [[nodiscard]] Result<void> discard_attempt() const;
  // Deletes the directory, unless it has an attempt.
  void remove_if_unused() const;
  // Deletes the directory of the copy with this key, unless it is in use or has the attempt of another run.
  void remove_neighbour(const std::string& key, const std::string& run) const;
  // Deletes the idle directories of other loads that are superseded or over a week old. Returns their `run`s.
  [[nodiscard]] std::vector<std::string> remove_abandoned(const std::function<bool(const CopyAttempt&)>& is_superseded) const;

 private:
  std::filesystem::path path_;
  int lock_;
  mutable bool is_removed_ = false;  // another process may own the path afterwards
};

}  // namespace sluice::app
