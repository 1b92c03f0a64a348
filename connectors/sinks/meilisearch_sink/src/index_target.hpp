// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <unordered_set>
#include <vector>

#include <sluice/mirror/table_target.hpp>

#include "documents.hpp"
#include "indexes.hpp"
#include "settings.hpp"

namespace sluice::meilisearch_sink {

// Keeps each mirrored table in an index. The index stays in place through reloads and migrations, so it keeps its settings.
class IndexTarget final : public mirror::TableTarget {
 public:
  enum class Use : std::uint8_t { kMirror, kVerify };

  IndexTarget(const Settings& settings, HttpApi& api, const Context& context, Use use);

  [[nodiscard]] std::string name_of(const mirror::SourceName& source) override;
  [[nodiscard]] std::string staging_name(const std::string& table) override;
  [[nodiscard]] std::optional<mirror::TableFacts> inspect(const std::string& table) override;
  void create(const mirror::Table& table) override;
  void alter(const mirror::Table& table, const mirror::ColumnChange& change) override;
  void rename(const mirror::Table& from, const std::string& to) override;
  void publish(const mirror::Table& staging, bool redefines) override;
  void drop(const mirror::Table& staging) override { indexes_.drop(staging.name); }
  [[nodiscard]] std::string remove(const mirror::Table& table) override;

  [[nodiscard]] std::vector<mirror::StoredColumn> stored_columns(const mirror::Table& table) override;
  void write(const mirror::Table& table, const mirror::RowOperation& operation) override;
  void flush() override;
  void rollback() override { buffers_.clear(); }
  [[nodiscard]] mirror::RowPage read(const mirror::Table& table, const mirror::RowQuery& query) override;

  [[nodiscard]] std::optional<std::string> read_state(const std::string& key) override;
  void write_state(const std::string& key, const std::optional<std::string>& value) override;

 private:
  // The net effect of the buffered operations on one document.
  struct Change {
    mirror::RowOperation::Kind kind;
    Document fields;
    bool must_exist;
  };
  struct Buffer {
    Index index;
    std::string live_name;
    RowForm form;
    std::map<std::string, Change> changes = {};  // by ID

    Buffer(Index opened, const mirror::Table& table) : index(std::move(opened)), live_name(table.live_name()), form(table) {}
  };
  // The engine changes rows between the pages of a scan. That shifts the offsets, so the scan makes another pass for the missed rows.
  struct Scan {
    std::string index = {};
    std::unordered_set<std::string> returned = {};
    bool has_shifted = false;
  };

  // Throws TransientError if the index is missing.
  [[nodiscard]] Index open(const std::string& name);
  void send(const Buffer& buffer);
  [[nodiscard]] mirror::RowPage read_keys(const Index& index, const RowForm& form, const mirror::RowQuery& query);
  [[nodiscard]] mirror::RowPage scan(const Index& index, RowForm& form, const mirror::RowQuery& query);

  Indexes indexes_;
  NameTemplate template_;
  std::string new_key_;  // the primary key of a new index
  Use use_;
  bool has_state_index_ = false;
  std::map<std::string, Buffer> buffers_;  // by index
  Scan scan_;
};

}  // namespace sluice::meilisearch_sink
