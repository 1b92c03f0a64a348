// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <sluice/mirror/table_target.hpp>

#include "field_values.hpp"
#include "indexes.hpp"
#include "json_members.hpp"
#include "plain_names.hpp"
#include "state_index.hpp"
#include "typed_indexes.hpp"

namespace sluice::elasticsearch_sink {

// Mirrors each table into an index.
//
// A key of several columns gives an ID of JSON with sorted names and no trailing zeros, such as {"a":1.5,"b":7}. The index of a table
// without a key is scanned once for up to 100 updates or deletes.
//
// A repeated snapshot fills CHECKPOINT_INDEX-reload-*, and then updates the index in place. If the sink may not create that index and
// follow_migrations is off, it empties the table's index first. A renamed or dropped column rewrites the documents, and its old field stays
// in the mapping. After a changed type, a new index INDEX-* with the same settings and aliases replaces the old one, and INDEX becomes its
// alias. A renamed table gets a clone under the new name; if the sink writes through an alias, it renames only that.
class IndexTarget final : public mirror::TableTarget {
 public:
  IndexTarget(const Settings& settings, const Context& context, bool only_reads = false)
      : settings_(settings), context_(context), only_reads_(only_reads) {}

  [[nodiscard]] std::string name_of(const mirror::SourceName& source) override;
  [[nodiscard]] std::string staging_name(const std::string& table) override;
  [[nodiscard]] std::optional<mirror::TableFacts> inspect(const std::string& table) override;
  void create(const mirror::Table& table) override;
  void alter(const mirror::Table& table, const mirror::ColumnChange& change) override;
  void rename(const mirror::Table& from, const std::string& to) override;
  void publish(const mirror::Table& staging, bool redefines) override;
  void drop(const mirror::Table& staging) override;
  [[nodiscard]] std::string remove(const mirror::Table& table) override;

  [[nodiscard]] std::vector<mirror::StoredColumn> stored_columns(const mirror::Table& table) override;
  void write(const mirror::Table& table, const mirror::RowOperation& operation) override;
  void flush() override;
  [[nodiscard]] mirror::RowPage read(const mirror::Table& table, const mirror::RowQuery& query) override;

  [[nodiscard]] std::optional<std::string> read_state(const std::string& key) override { return state_.read(key); }
  void write_state(const std::string& key, const std::optional<std::string>& value) override { state_.write(key, value); }
  void begin() override;
  void rollback() override;
  [[nodiscard]] std::optional<mirror::Predecessor> predecessor(const Assignment& partition) override;

 private:
  void remove_own_alias(const std::string& index);
  // The updates of one index that need their stored documents. They follow the operations in body_.
  struct Merges {
    struct Updates {
      std::vector<std::string> sources;  // partial documents, in order
      bool must_exist = false;
    };
    mirror::Table table;
    std::map<std::string, Updates> by_id;
  };

  [[nodiscard]] bool is_typed(const mirror::Table& table);
  // Also true for an empty index that may become typed.
  [[nodiscard]] bool wants_types(const mirror::Table& table);
  void map_columns(const mirror::Table& table, const std::string& index, std::span<const TableColumn> columns);
  // Gives `index` the alias of the table `name`.
  void add_alias(const std::string& index, const std::string& name);
  [[nodiscard]] std::string id_of(const mirror::Table& table, std::span<const mirror::Field> key);
  [[nodiscard]] std::set<std::string> find_conflicts(const mirror::Table& table, std::vector<TableColumn> columns);
  // The table's own index, if the reload fills it because the user may not create the staging index.
  [[nodiscard]] const std::optional<std::string>& in_place_index(const std::string& staging);
  void set_in_place_index(const std::string& staging, const std::optional<std::string>& index);
  // Stores the types that the documents of the index have, for find_outdated_mappings.
  void save_types(const std::string& index, std::span<const TableColumn> columns);
  [[nodiscard]] std::set<std::string> find_outdated_mappings(const mirror::Table& staging);
  [[nodiscard]] const std::string& index_of(const mirror::Table& table);
  // These throw an error with the code kValuesLost if the change needs a snapshot.
  void check_mapping(const mirror::Table& table, const mirror::ColumnChange& change);
  void check_ids(const mirror::Table& table, const mirror::ColumnChange& change);
  // The index of a reload has no mapping, so its documents stay whole until `fill` copies them.
  void fit_json(const mirror::Table& table, std::string& source);
  [[nodiscard]] std::vector<Document> restore_json(const mirror::Table& table, std::vector<Document> documents);
  void fill(const mirror::Table& staging, const std::string& index);
  void rewrite_field(const mirror::Table& table, const mirror::ColumnChange& change);
  void send_body();
  void send_merges(const std::string& index, Merges& merges);
  // The documents that match, from the start. A scroll would stay open.
  [[nodiscard]] std::vector<Document> find(const mirror::Table& table, const mirror::RowQuery& query, std::size_t count);

  const Settings& settings_;
  const Context& context_;
  const bool only_reads_;
  NameTemplate template_{"/index", settings_.index};
  NameTemplate alias_template_{"/index", settings_.alias()};
  const std::string staging_prefix_ = settings_.checkpoint_index.substr(0, 200) + "-reload-";
  Cluster cluster_{settings_, context_};
  BulkApi api_{settings_, cluster_};
  Documents documents_{cluster_, api_};
  Indexes indexes_{cluster_, api_, documents_};
  StateIndex state_{settings_, context_, cluster_};
  TypedIndexes typed_{cluster_, settings_.unsigned_integers};
  JsonMembers members_{typed_, context_, settings_.nested_text};
  EventForm event_form_;
  BulkBody body_;
  std::map<std::string, Merges> merges_;                               // by index
  std::map<std::string, std::string> aliases_;                         // by index
  std::map<std::pair<std::string, std::string>, std::string> chosen_;  // by plain and full name
  std::map<std::uint32_t, std::string> must_exist_;                    // the tables of those rows of body_
  std::map<std::string, std::optional<std::string>> in_place_;         // by staging index, in this transaction
  std::map<std::string, std::string> saved_types_;                     // by index
  std::set<std::string> written_;  // the indexes whose types were saved since the transaction began, or a column changed
};

}  // namespace sluice::elasticsearch_sink
