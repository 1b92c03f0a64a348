// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <sluice/mirror/table_target.hpp>

#include "waiting_documents.hpp"

namespace sluice::mongodb_sink {

// Mirrors each table into a collection. Work on a whole collection goes page by page, so that every request fits in `timeout`.
class CollectionTarget final : public mirror::TableTarget {
 public:
  CollectionTarget(const Settings& settings, const Context& context) : settings_(settings), context_(context) {}

  [[nodiscard]] std::string name_of(const mirror::SourceName& source) override;
  [[nodiscard]] std::optional<mirror::TableFacts> inspect(const std::string& table) override;
  void create(const mirror::Table& table) override;
  void check_definition(const mirror::Table& table) override;
  void alter(const mirror::Table& table, const mirror::ColumnChange& change) override;
  void rename(const mirror::Table& from, const std::string& to) override;
  void publish(const mirror::Table& staging, bool redefines) override;
  void drop(const mirror::Table& staging) override;
  [[nodiscard]] std::string remove(const mirror::Table& table) override;

  [[nodiscard]] std::vector<mirror::StoredColumn> stored_columns(const mirror::Table& table) override;
  void write(const mirror::Table& table, const mirror::RowOperation& operation) override;
  void flush() override;
  void begin() override;
  void rollback() override { buffers_.clear(); }
  [[nodiscard]] mirror::RowPage read(const mirror::Table& table, const mirror::RowQuery& query) override;

  [[nodiscard]] std::optional<std::string> read_state(const std::string& key) override;
  void write_state(const std::string& key, const std::optional<std::string>& value) override;
  [[nodiscard]] std::optional<mirror::Predecessor> predecessor(const Assignment& partition) override;

  [[nodiscard]] WaitingDocuments& waiting() { return waiting_; }

 private:
  struct Buffer {
    std::vector<Operation> operations;
    std::string table;                   // for report_incomplete
    std::optional<bool> expects_rows{};  // the same for all its updates, because the server only counts the matches
    bool has_copied_documents = false;
  };

  [[nodiscard]] Client& client() { return database_.client(); }
  // Only a write chooses the form.
  [[nodiscard]] const IdForm& id_form(const mirror::Table& table, bool writes);
  [[nodiscard]] IdForm choose_id_form(const mirror::Table& table, bool is_new);
  [[nodiscard]] Document document_of(const mirror::Table& table, const mirror::RowOperation& operation);
  [[nodiscard]] std::optional<Rejection> send(const std::string& collection, const Buffer& buffer);
  void publish_copied_documents(const std::string& staging, const std::string& live);
  void delete_stale_documents(const std::string& staging, const std::string& live);
  // Returns false if a unique index rejected a document.
  [[nodiscard]] bool copy_documents(const std::string& from, const std::string& to);
  void check_rename(const mirror::Table& table, const mirror::ColumnChange& change) const;

  const Settings& settings_;
  const Context& context_;
  NameTemplate template_ = settings_.collection_template();
  PlainNames plain_names_{settings_};
  const DatePaths dates_{settings_.date_fields};
  std::map<std::string, Buffer> buffers_;                    // by collection
  std::map<std::pair<std::string, bool>, IdForm> id_forms_;  // by the arguments of id_form, in this transaction
  Database database_{settings_, context_};
  WaitingDocuments waiting_{database_, settings_, context_};
};

}  // namespace sluice::mongodb_sink
