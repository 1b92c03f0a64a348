// SPDX-License-Identifier: Apache-2.0
// How a key becomes an `_id`. A collection keeps one form, because another would store each row a second time.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/change/table.hpp>
#include <sluice/mirror/row_change.hpp>

#include "client.hpp"

namespace sluice::mongodb_sink {

// True for a key column whose JSON does not equal its native value. Timestamps are left out, because a Date holds only some of them.
[[nodiscard]] bool has_native_id(const TableColumn& column);
// The name of a key's field inside an `_id`, where it cannot start with $.
[[nodiscard]] std::string id_part_name(std::string_view field);
// False for a null, an array, and an object with a name that starts with $.
[[nodiscard]] bool can_be_id(JsonValue value);
// The documents::NameRule of MongoDB.
[[nodiscard]] std::optional<std::string> stored_field_name(std::string_view name, bool is_whole_key);

// By default, the `_id` has the key's JSON. The native form has each value's BSON type, unless that would round it and so merge rows.
class IdForm {
 public:
  struct Choice {
    std::span<const TableColumn> columns{};
    bool has_native_types = false;
    bool is_new = false;    // the collection is missing, so a stored form is that of a dropped one
    std::string staging{};  // another collection whose documents are meant for this one
  };

  IdForm() = default;
  // Changes nothing.
  [[nodiscard]] static IdForm stored(Client& client, const Settings& settings, const std::string& collection);
  // Call it before the first write. With `native_ids`, an empty collection that has no form yet gets the native one.
  [[nodiscard]] static IdForm choose(Client& client, const Settings& settings, const std::string& collection, const Choice& choice);
  void store(Client& client, const Settings& settings, const std::string& collection) const;

  [[nodiscard]] bool is_native() const { return !key_.columns.empty(); }
  // {_id: value} for one field, {_id: {name: value, …}} for several. `columns` may be empty. Throws RecordError.
  [[nodiscard]] Document id_of(std::span<const mirror::Field> key, std::span<const TableColumn> columns = {}) const;
  void add_part(Document& document, std::string_view name, const mirror::Field& field, std::span<const TableColumn> columns) const;

 private:
  explicit IdForm(const std::optional<Document>& marker);

  TableSchema key_;  // the columns with native ids, for a record that does not describe them, such as a tombstone
};

}  // namespace sluice::mongodb_sink
