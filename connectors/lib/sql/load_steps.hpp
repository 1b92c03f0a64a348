// SPDX-License-Identifier: Apache-2.0
// The steps of the action `load_target` for a sink with the setting `load`. See docs/internals/copy.md.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/compare/actions.hpp>

#include "connectors/lib/sql/file_ledger.hpp"
#include "connectors/lib/sql/load_group.hpp"
#include "connectors/lib/sql/load_settings.hpp"
#include "connectors/lib/sql/untyped_columns.hpp"

namespace sluice::sql {

inline constexpr Action kLoadCommit{"load_commit", "Commits a direct load for `sluice copy`", ActionKind::kInstance, true};
inline constexpr const char* kBadRowsHint = "Correct the input, or set such rows aside with --bad-rows FILE.";

struct LoadedTable {
  struct Column {
    std::string name = {};
    Type type = {};
    std::string native = {};
    bool required = false;
    bool generated = false;
    bool widens = false;      // Sluice chose its type
    bool is_untyped = false;  // see untyped_columns.hpp
  };

  std::string name = {};
  bool exists = false;
  std::optional<bool> has_rows = false;  // nothing if the user may not read it
  bool is_ours = false;
  bool may_hide_references = false;  // the user cannot see every foreign key to it
  std::vector<std::string> key = {};
  std::vector<Column> columns = {};
  std::optional<FileLedger::Known> known = FileLedger::Known();  // nothing if the user may not use the ledger
  std::vector<std::string> neighbours = {};                      // with `lists_others`, all tables of its schema
};

enum class LoadState : std::uint8_t { kNone, kStaged, kPublished, kUnknown };

// The load of another table of the same input.
struct SiblingLoad {
  std::string connector = {};
  std::optional<std::string> schema = {};  // nothing for the configured one
  std::string table = {};
  LoadSettings load = {};
};

class LoadSteps {
 public:
  virtual ~LoadSteps() = default;

  // `is_named` says that the user has given the table's name.
  [[nodiscard]] virtual LoadedTable describe(bool is_named) = 0;
  // The names are unquoted, as describe() has returned them.
  [[nodiscard]] virtual UntypedColumns inspect_untyped(const std::string& table, const std::vector<std::string>& columns) = 0;
  // Drops abandoned staging tables, and creates this load's. Returns false if the load must be direct instead.
  // With `has_siblings`, it leaves the check of foreign keys to publish().
  [[nodiscard]] virtual bool begin(bool has_siblings) = 0;
  // A direct load passes the `token` that `load_commit` has returned.
  [[nodiscard]] virtual LoadState status(std::string_view token) = 0;
  // Publishes the group, which has this load or its siblings. It leaves out the loads that are already published.
  virtual void publish(LoadGroup& group) = 0;
  virtual void forget() = 0;
  // A missing table has no id.
  [[nodiscard]] virtual TableRelations relations(bool is_named) = 0;
  // The result shares this object's connection. `other` outlives it.
  [[nodiscard]] virtual std::unique_ptr<LoadSteps> sibling(const SiblingLoad& other) = 0;
};

// Returns nothing for a step that LoadSteps lacks. `load` is the setting that `steps` has.
[[nodiscard]] std::optional<std::string> act_on_load(LoadSteps& steps, const LoadSettings& load, std::string_view arguments);

// The only one of `names` that differs from `wanted` at most in case, else `wanted`. Unless `is_named`, any separator matches any other.
[[nodiscard]] std::string matching_table_name(const std::vector<std::string>& names, const std::string& wanted, bool is_named);
// Throws unless the numbers are equal.
void check_loaded_rows(std::uint64_t found, std::uint64_t expected);
// Throws the error for LoadMode::kCreate and a table that has rows.
[[noreturn]] void refuse_filled_table(std::string_view name);
// Throws the error for a load that would fail again if it were resumed.
[[noreturn]] void refuse_load(std::string text, std::string hint = {});

}  // namespace sluice::sql
