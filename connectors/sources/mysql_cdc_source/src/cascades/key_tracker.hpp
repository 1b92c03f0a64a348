// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>

#include "capture_parts.hpp"
#include "cascades/key_graph.hpp"
#include "cascades/spelling.hpp"
#include "tables/layout.hpp"

namespace sluice::mysql_cdc {

// The foreign keys at the stream's position, which may be far behind the catalog. It lasts for one connection.
//
// The state has the keys of each tracked table. They come from a definition that has become current, and then follow the logged statements,
// so a replay finds the same keys. A table that is not tracked yet has the catalog's keys, marked as doubtful.
class KeyTracker {
 public:
  // Pairs of a selected table that may have missed a cascade, and the table from which it came.
  using Losses = std::vector<std::pair<TableName, TableName>>;

  explicit KeyTracker(const CaptureParts& parts) : parts_(parts), state_(parts.progress.state) {}

  void load();
  // Applies one effect of a statement, and invalidates the definitions of the table's descendants.
  [[nodiscard]] Losses follow(const Effect& effect);
  // Takes the keys of definitions that have become current.
  [[nodiscard]] Losses adopt(const std::vector<Definitions::Pointer>& tables);
  void begin_transaction();

  // Empty with `cascades = "ignore"`, and if the server logs cascades.
  [[nodiscard]] const KeyGraph& graph();
  // Whether the state has the keys of the table and of all its ancestors.
  [[nodiscard]] bool tracks_lineage(const TableName& table) const {
    return tracked_.contains(table) && std::ranges::includes(tracked_, graph_.ancestors(table));
  }
  // How many event indexes each byte of a logged row takes. It grows once, to leave room for a row's cascades.
  [[nodiscard]] std::int64_t indexes_per_byte() const { return indexes_per_byte_; }

  // The spelling of all values that a key's column has had since the table's snapshot began. Nothing if it was not watched.
  [[nodiscard]] std::optional<Spelling> spelling(const TableName& table, const std::string& column) const;
  // Starts to watch the columns of a table whose snapshot begins.
  void watch(const TableName& table);
  // Call these before the values are sent.
  void observe(const Layout& layout, const cdc::Tuple& row);
  void observe(const TableName& table, const std::string& column, std::string_view value);

 private:
  static constexpr std::int64_t kPlainIndexesPerByte = 4;  // the start of a new table, and the two halves of a key change

  void decode(std::string_view text);
  [[nodiscard]] std::string encode() const;
  void store();
  void set(const TableName& table, KeyGraph::Keys keys);
  void forget(const TableName& table);
  void create(const Effect& effect);
  void alter(const Effect& effect);
  void rename(const TableName& from, const TableName& to);
  void change_columns(const TableName& table, const std::vector<ColumnChange>& changes);
  void add_keys(const TableName& table, std::vector<ForeignKey> added);
  void adopt_keys(const TableName& table, KeyGraph::Keys keys, Losses& losses);
  void lose(const TableName& table, const TableName& parent, Losses& losses) const;
  [[nodiscard]] std::set<std::string> text_columns(const TableName& table) const;

  const CaptureParts parts_;
  State& state_;
  bool is_active_ = false;
  bool is_changed_ = false;   // since the last `store`
  bool has_adopted_ = false;  // other keys, since the last transaction
  KeyGraph graph_;
  std::set<TableName> tracked_;
  // These stay with the name, because the table that replaces another in an online migration has the same values.
  std::map<TableName, std::map<std::string, Spelling>> spellings_;
  std::int64_t indexes_per_byte_ = kPlainIndexesPerByte;
};

// Holds back later events until the state is stored. Sinks skip an event that does not follow those that they have, so a replay must not
// send a bulk change that the first reading left out.
void store_before_events(const CaptureParts& parts);

}  // namespace sluice::mysql_cdc
