// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <utility>

#include <sluice/change/working_table.hpp>

#include "catalog/catalog.hpp"
#include "cdc_state.hpp"

namespace sluice::postgres {

// Infers why names have lost their tables. The server logs no rename, so a table that is renamed over another and replaced in turn between
// two observations looks like a dropped one.
class VacatedNames {
 public:
  // `before` has the tables that `now` is about to be compared with. `now` must outlive this object.
  VacatedNames(const Capture& before, const Observation& now);

  // For a table that `now` does not capture.
  [[nodiscard]] cdc::Vacancy of_released(const TableState& table) const;
  // For TableState::vacated. It is kDropped if the name has a table again.
  [[nodiscard]] cdc::Vacancy of_former_name(const TableState& table) const;

 private:
  using Name = std::pair<std::string, std::string>;  // with its schema
  // The OIDs of the oldest table that had a name, and of the table that has it now. Either can be 0.
  struct Holders {
    Oid before = 0;
    Oid now = 0;
  };

  [[nodiscard]] Holders holders(const TableName& name) const;

  const Observation& now_;
  std::map<Name, Holders> names_;
  std::map<Name, Holders> replaced_;  // the names that have passed from one table to another
};

}  // namespace sluice::postgres
