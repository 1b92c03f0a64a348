// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/mirror/table_target.hpp>

namespace sluice::documents {

// The name under which a destination stores a field. Nothing if that is the field's own name.
using NameRule = std::optional<std::string> (*)(std::string_view name, bool is_whole_key);

// Applies the rule, also to the name of a field's originals. `whole_key` names the key's column if there is exactly one.
[[nodiscard]] std::optional<std::string> replaced_name(NameRule rule, std::string_view name, std::string_view whole_key = {});
// For a row that has both a reserved name and its replacement.
[[nodiscard]] RecordError name_conflict(std::string code, std::string_view name, std::string_view replacement);

// Replaces the column names that a target reserves. The engine sees only the source's names, and the target only the stored ones.
class RenamingTarget final : public mirror::TableTarget {
 public:
  RenamingTarget(mirror::TableTarget& target, NameRule rule, const char* record_error)
      : target_(target), rule_(rule), record_error_(record_error) {}

  [[nodiscard]] std::string name_of(const mirror::SourceName& source) override { return target_.name_of(source); }
  [[nodiscard]] std::string staging_name(const std::string& table) override { return target_.staging_name(table); }
  [[nodiscard]] std::optional<mirror::TableFacts> inspect(const std::string& table) override { return target_.inspect(table); }
  void create(const mirror::Table& table) override { target_.create(stored_table(table)); }
  void check_definition(const mirror::Table& table) override { target_.check_definition(table); }
  void alter(const mirror::Table& table, const mirror::ColumnChange& change) override;
  void rename(const mirror::Table& from, const std::string& to) override { target_.rename(stored_table(from), to); }
  void publish(const mirror::Table& staging, bool redefines) override { target_.publish(stored_table(staging), redefines); }
  void drop(const mirror::Table& staging) override { target_.drop(staging); }
  [[nodiscard]] std::string remove(const mirror::Table& table) override { return target_.remove(table); }

  [[nodiscard]] std::vector<mirror::StoredColumn> stored_columns(const mirror::Table& table) override;
  void write(const mirror::Table& table, const mirror::RowOperation& operation) override;
  void flush() override;
  [[nodiscard]] mirror::RowPage read(const mirror::Table& table, const mirror::RowQuery& query) override;

  [[nodiscard]] std::optional<std::string> read_state(const std::string& key) override { return target_.read_state(key); }
  void write_state(const std::string& key, const std::optional<std::string>& value) override { target_.write_state(key, value); }
  void begin() override { target_.begin(); }
  void commit() override { target_.commit(); }
  void rollback() override { target_.rollback(); }
  [[nodiscard]] std::optional<mirror::Predecessor> predecessor(const Assignment& partition) override {
    return target_.predecessor(partition);
  }

 private:
  class Names;

  [[nodiscard]] mirror::Table stored_table(const mirror::Table& table) const;
  // Passes the target's reports on, even if `call` throws.
  template <typename Call>
  void with_reports(const Call& call);

  mirror::TableTarget& target_;
  const NameRule rule_;
  const char* record_error_;
};

}  // namespace sluice::documents
