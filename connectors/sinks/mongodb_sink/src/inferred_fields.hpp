// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <string>

#include <sluice/change/declared_type.hpp>
#include <sluice/values/storage.hpp>

#include "client.hpp"

namespace sluice::mongodb_sink {

// Gives each undescribed field of a collection the type of its first value, as a column would have. A marker stores the types.
class InferredFields {
 public:
  // It infers only in a collection that was empty before its first row with `infer_types`. `is_new` means that the collection is missing.
  InferredFields(Client& client, const Settings& settings, const std::string& collection, bool is_new);

  [[nodiscard]] bool is_enabled() const { return is_enabled_; }
  // Stores the types of the row's new fields. Another worker's type wins if it was stored first. `declared` may be null.
  void learn(Client& client, const Settings& settings, const TableSchema* declared, JsonValue row);
  // Null if the value is stored as it is, by Document::add.
  [[nodiscard]] const values::Storage* storage_for(JsonValue field) const;

 private:
  bool load(Client& client, const Settings& settings);

  std::string marker_id_;
  bool is_enabled_ = false;
  std::map<std::string, values::Storage, std::less<>> fields_;
};

}  // namespace sluice::mongodb_sink
