// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/cdc/snapshot_view.hpp"
#include "snapshot/prepared_query.hpp"
#include "snapshot/table_query.hpp"
#include "tables/definitions.hpp"

namespace sluice::mysql_cdc {

// Reads tables in one REPEATABLE READ transaction. It needs only SELECT, and no binary log.
class ReadOnlyView final : public cdc::SnapshotView {
 public:
  ReadOnlyView(const Settings& settings, const Context& context) : settings_(settings), context_(context) {}

  [[nodiscard]] Listing list() override;
  [[nodiscard]] Listing begin(const std::set<std::string>& ids) override;
  void expect(const std::deque<std::size_t>& tables) override { unread_.insert(tables.begin(), tables.end()); }
  [[nodiscard]] Layout select(std::size_t table, std::int64_t commit, std::int64_t time_us) override;
  void open(const Key& after) override;
  [[nodiscard]] bool next(cdc::Tuple& row) override;

 private:
  // A view or the setting `query`.
  struct Query {
    TableName name;
    std::string sql;
  };

  [[nodiscard]] std::optional<Query> find_view(const std::string& entry);
  void add_query(Query read, Listing& listing);
  // A query runs in the server's time zone and SQL mode, as in any other client.
  void use_server_defaults();
  void restore_session();
  void lock(const std::set<std::string>& ids);
  [[nodiscard]] bool is_small(const Definition& table) const;
  [[nodiscard]] std::string select_whole(const Definition& table);
  // Also sends the statements of the small tables that follow, so that they need no round trips of their own.
  void open_small();
  [[nodiscard]] TableQuery query() { return {server_.sql(), *table_, layout_}; }

  const Settings& settings_;
  const Context& context_;
  Server server_{settings_, context_};
  const Selection selection_{settings_, server_};
  std::vector<Definitions::Pointer> tables_;  // the start of the last listing
  Definitions::Pointer table_;
  std::set<std::size_t> unread_;  // the tables that the reader has yet to select, by index
  bool reads_chunks_ = false;
  std::deque<std::string> next_chunks_;    // statements that were sent with the open one
  std::map<std::size_t, Query> queries_;   // by index in the last listing
  std::optional<PreparedQuery> prepared_;  // if the current table is one of them
  mysql_cdc::Layout layout_;
  std::optional<std::string> own_mode_;  // set while the session has the server's defaults
  Row row_;
  std::int64_t chunk_rows_ = 0;  // that the open statement has returned
};

}  // namespace sluice::mysql_cdc
