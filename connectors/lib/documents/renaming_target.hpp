// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/mirror/forwarding_target.hpp>

namespace sluice::documents {

// The name under which a destination stores a field. Nothing if that is the field's own name.
using NameRule = std::optional<std::string> (*)(std::string_view name, bool is_whole_key);

// Applies the rule, also to the name of a field's originals. `whole_key` names the key's column if there is exactly one.
[[nodiscard]] std::optional<std::string> replaced_name(NameRule rule, std::string_view name, std::string_view whole_key = {});
// For a row that has both a reserved name and its replacement.
[[nodiscard]] RecordError name_conflict(std::string code, std::string_view name, std::string_view replacement);

// Replaces the column names that a target reserves. The engine sees only the source's names, and the target only the stored ones.
class RenamingTarget final : public mirror::ForwardingTarget {
 public:
  RenamingTarget(mirror::TableTarget& target, NameRule rule, const char* record_error)
      : ForwardingTarget(target), rule_(rule), record_error_(record_error) {}

  void alter(const mirror::Table& table, const mirror::ColumnChange& change) override;
  [[nodiscard]] std::vector<mirror::StoredColumn> stored_columns(const mirror::Table& table) override;
  void write(const mirror::Table& table, const mirror::RowOperation& operation) override;
  // A block has the source's names.
  [[nodiscard]] bool write_block(const mirror::Table& /*table*/, const mirror::RowOperation& /*first*/,
                                 const BlockRows& /*rows*/) override {
    return false;
  }
  [[nodiscard]] mirror::RowPage read(const mirror::Table& table, const mirror::RowQuery& query) override;

 private:
  class Names;

  [[nodiscard]] mirror::Table stored_table(const mirror::Table& table) const override;

  const NameRule rule_;
  const char* record_error_;
};

}  // namespace sluice::documents
