// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/sql/load_steps.hpp"

namespace sluice::sql {

// The column that numbers the rows of a staging table. A staging table without it can become the target by a rename.
inline constexpr std::string_view kLoadOrder = "sluice_load_row";

// The part of a load that PostgreSQL and MySQL share. Table names are unquoted, and in the target's schema.
class ServerLoad : public LoadSteps {
 public:
  [[nodiscard]] LoadedTable describe(bool is_named) final;
  void forget() final;

 protected:
  struct Planned {
    std::string name = {};
    std::string quoted = {};
    std::optional<LoadedTable::Column> existing = {};
    std::optional<Type> new_type = {};  // if the column is added or altered
    bool is_key = false;
    bool is_untyped = false;  // it is added without values
    bool settles = false;     // it is untyped so far, and `new_type` is its first type
  };
  using Plan = std::vector<Planned>;
  // What publish() has read under the target's lock.
  struct Opened {
    LoadedTable table = {};
    LoadedTable staged = {};  // it does not exist for a load without rows
    Plan plan = {};
  };
  enum class LedgerAccess : std::uint8_t { kUsable, kMissing, kDenied };

  ServerLoad(const LoadSettings& load, std::string target, std::string_view connector, char name_quote)
      : load_(load), target_(std::move(target)), staging_(staging_name(connector)), name_quote_(name_quote) {}

  [[nodiscard]] virtual std::vector<std::string> table_names() = 0;
  // Leaves out `has_rows`.
  [[nodiscard]] virtual LoadedTable read(const std::string& table) = 0;
  [[nodiscard]] virtual std::optional<bool> has_rows(const std::string& table) = 0;
  virtual void drop(const std::string& table) = 0;
  // Waits for an advisory lock, and keeps it until the connection closes. The server completes a killed command's last statement.
  virtual void lock(const std::string& table) = 0;
  // The name under which the session writes a field.
  [[nodiscard]] virtual std::string column_name(const LoadedTable& table, const std::string& field) const = 0;
  // Call it outside a transaction.
  [[nodiscard]] virtual LedgerAccess open_ledger(bool creates) = 0;
  [[nodiscard]] virtual FileLedger ledger(const std::string& table) = 0;

  [[nodiscard]] const LoadSettings& load() const { return load_; }
  [[nodiscard]] const std::string& target() const { return target_; }
  [[nodiscard]] std::string staging(std::string_view suffix = "") const { return staging_ + std::string(suffix); }

  [[nodiscard]] Plan plan_for(const LoadedTable& table) const;
  // Also has the columns that the staging table has gained. Throws if the target no longer matches it.
  [[nodiscard]] Plan plan_for(const LoadedTable& table, const LoadedTable& staged) const;
  void drop_abandoned();
  // Whether the load must update the ledger, which it creates if it has files to record. Call it outside a transaction.
  [[nodiscard]] bool uses_ledger();
  // Throws if the mode needs an empty table.
  void check_may_fill(const LoadedTable& table);
  [[noreturn]] void refuse_cascade(std::string_view child) const;

  // Formats each quoted name with `pattern`.
  [[nodiscard]] static std::string list(const Plan& plan, std::string_view pattern = "{0}", std::string_view separator = ", ");
  [[nodiscard]] static Plan key_of(Plan plan);
  [[nodiscard]] static bool is_ordered(const LoadedTable& staged);
  // The comment of a table that a load has created. It covers the columns.
  [[nodiscard]] static std::string own_comment(const LoadedTable& table);

 private:
  [[nodiscard]] Planned planned(const LoadedTable& table, const std::string& name, const Type& type) const;

  const LoadSettings& load_;
  const std::string target_;
  const std::string staging_;
  const char name_quote_;
};

}  // namespace sluice::sql
