// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <map>
#include <string>
#include <unordered_map>

#include "connectors/lib/sql/binary_values.hpp"
#include "connectors/lib/sql/bytes_as_text.hpp"
#include "connectors/lib/sql/row_fitter.hpp"
#include "row_locator.hpp"
#include "set_writer.hpp"

namespace sluice::postgres {

// Turns row changes into statements, and caches the statements and the table definitions of one connection.
class ChangeWriter {
 public:
  struct Options {
    bool optimistic = false;            // rows that should be new are inserted without a conflict clause, which allows COPY
    std::string_view staging = {};      // write this table, in the current schema, instead of the change's
    std::string_view source_slot = {};  // see TargetTable::truncate
    bool atomic = false;
    bool in_sets = false;  // the caller needs to know only whether a change failed, and not which
    bool locates = false;  // use RowLocators; the caller calls drop_unused_locators regularly
    // False in a mirror that has compared the source's types with the target's, so that no value needs a check.
    bool checks_values = false;
    bool in_block = false;  // many like rows follow
  };

  ChangeWriter(Connection& sql, const SinkConfig& config, const Context& context)
      : sql_(sql),
        config_(config),
        base64_(context, "postgres.base64"),
        fitter_(config, context, sql::ValueSyntax::kPostgres),
        parallel_(sql, config, context),
        locators_(sql, writer_, context) {}

  // Errors surface in a later write or in finish.
  void write(RowChange& change, const rows::Description& row, const Options& options);
  void finish();
  // Sends the changes, so that other statements can follow. It also waits for their results, unless the writer runs ahead.
  void pause();
  void send_sets() { sets_.send(); }
  // Lasts until discard. The caller repeats a failed transaction without it, to learn which change has failed.
  void run_ahead() { runs_ahead_ = true; }
  [[nodiscard]] ParallelCopy& parallel() { return parallel_; }
  [[nodiscard]] bool knows(std::string_view schema, std::string_view name) const {
    return tables_.contains({std::string(schema), std::string(name)});
  }
  // Drops the changes that have not been sent. Call when a transaction begins, and before a rollback.
  void discard();
  // Valid until the next write or forget.
  [[nodiscard]] TargetTable& table(std::string_view schema, std::string_view name);
  // Creates the change's table, or adds and widens its columns.
  void adapt(const RowChange& change, const rows::Description& row);
  // Whether a table may have been created or altered since discard.
  [[nodiscard]] bool has_adapted() const { return has_adapted_; }
  // Call when a table's definition may have changed.
  void forget();
  // Call outside a transaction.
  void drop_unused_locators();
  [[nodiscard]] bool has_locators() const { return locators_.has_filled_any(); }

 private:
  friend class BlockWriter;

  struct Cached {
    const TargetTable* table;
    Statement statement;
    mutable std::vector<const Column*> columns = {};  // of the change's values
    mutable std::uint64_t generation = 0;             // of the table, for `columns`
  };

  static void find_columns(const Cached& cached, RowChange& change);
  // Returns true if the change has gained fields.
  [[nodiscard]] bool fit_values(const Cached& cached, RowChange& change, const rows::Description& row);
  // Throws for a value that the server would change, or would reject without naming its column.
  void check_values(const Cached& cached, RowChange& change, const rows::Description& row, const Options& options);
  [[nodiscard]] const Cached& statement(const RowChange& change, const rows::Description& row, const Options& options,
                                        std::string_view locator);

  Connection& sql_;
  const SinkConfig& config_;
  sql::Base64Warning base64_;
  sql::BytesAsText bytes_{"postgres.record", config_.native_types};
  sql::RowFitter fitter_;
  ParallelCopy parallel_;
  RowWriter writer_{sql_, parallel_};
  SetWriter sets_{sql_, writer_};
  bool runs_ahead_ = false;
  bool has_adapted_ = false;
  RowLocators locators_;
  std::map<std::pair<std::string, std::string>, TargetTable> tables_;
  std::unordered_map<std::string, Cached> statements_;

  // Buffers for the current change.
  const Cached* current_ = nullptr;
  std::string shape_;
  Tuple row_;
  std::vector<std::string> scratch_;
  std::deque<std::string> fitted_;
};

}  // namespace sluice::postgres
