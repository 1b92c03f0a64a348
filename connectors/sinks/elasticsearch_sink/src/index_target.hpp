// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include <sluice/mirror/table_target.hpp>

#include "indexes.hpp"
#include "state_index.hpp"

namespace sluice::elasticsearch_sink {

// Mirrors each table into an index.
class IndexTarget final : public mirror::TableTarget {
 public:
  IndexTarget(const Settings& settings, const Context& context) : settings_(settings), context_(context) {}

  [[nodiscard]] std::string name_of(const mirror::SourceName& source) override;
  [[nodiscard]] std::string staging_name(const std::string& table) override;
  [[nodiscard]] std::optional<mirror::TableFacts> inspect(const std::string& table) override;
  void create(const mirror::Table& table) override;
  void alter(const mirror::Table& table, const mirror::ColumnChange& change) override;
  void rename(const mirror::Table& from, const std::string& to) override { indexes_.rename(from.name, to); }
  void publish(const mirror::Table& staging, bool redefines) override;
  void drop(const mirror::Table& staging) override;

  void write(const mirror::Table& table, const mirror::RowOperation& operation) override;
  void flush() override;
  [[nodiscard]] mirror::RowPage read(const mirror::Table& table, const mirror::RowQuery& query) override;

  [[nodiscard]] std::optional<std::string> read_state(const std::string& key) override { return state_.read(key); }
  void write_state(const std::string& key, const std::optional<std::string>& value) override { state_.write(key, value); }
  void begin() override { in_place_.clear(); }
  void rollback() override;
  [[nodiscard]] std::optional<mirror::Predecessor> predecessor(const Assignment& partition) override;

 private:
  // True if the staging index could not be created, so that the reload fills the table's own index.
  [[nodiscard]] bool is_in_place(const std::string& staging);
  void set_in_place(const std::string& staging, bool in_place);
  [[nodiscard]] const std::string& index_of(const mirror::Table& table);
  // These throw an error with the code kValuesLost if the change needs a snapshot.
  void check_mapping(const mirror::Table& table, const mirror::ColumnChange& change);
  void check_ids(const mirror::Table& table, const mirror::ColumnChange& change);
  void rewrite_field(const std::string& index, const mirror::ColumnChange& change);
  void update_by_replacing(const mirror::Table& table, const Document& wanted, const mirror::RowOperation& operation);
  // The documents that match, from the start. A scroll would stay open.
  [[nodiscard]] std::vector<Document> find(const std::string& index, const mirror::RowQuery& query, std::size_t count);

  const Settings& settings_;
  const Context& context_;
  NameTemplate template_{"/index", settings_.index};
  const std::string staging_prefix_ = settings_.checkpoint_index.substr(0, 200) + "-reload-";
  Cluster cluster_{settings_, context_};
  BulkApi api_{settings_, cluster_};
  Documents documents_{cluster_, api_};
  Indexes indexes_{cluster_, api_, documents_};
  StateIndex state_{settings_, context_, cluster_};
  BulkBody body_;
  std::map<std::uint32_t, std::string> must_exist_;  // the tables of those rows of body_
  std::map<std::string, bool> in_place_;             // by staging index, in this transaction
};

}  // namespace sluice::elasticsearch_sink
