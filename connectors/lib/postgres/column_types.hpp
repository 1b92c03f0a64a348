// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <utility>

#include "connectors/lib/cdc/row_json.hpp"
#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {

// Looks up the types and collations of many columns together, and keeps the results.
class ColumnTypes {
 public:
  // Adds a type to the next look-up.
  void expect(Oid type, Oid collation);
  // Looks up the expected types, if there are any.
  void look_up(Connection& catalog);
  // Returns an entry with only `type_name`, `base`, `is_text_array` and `details`. It calls look_up().
  [[nodiscard]] const cdc::ColumnEntry& describe(Oid type, Oid collation, Connection& catalog);

 private:
  using Use = std::pair<Oid, Oid>;  // a type and a collation

  std::set<Use> expected_;
  std::map<Use, cdc::ColumnEntry> known_;
};

}  // namespace sluice::postgres
