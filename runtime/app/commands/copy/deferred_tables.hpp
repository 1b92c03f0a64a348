// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "runtime/app/commands/copy/copy_job.hpp"

namespace sluice::app {

// The tables of a followed move whose changes PostgreSQL cannot send, at one moment. --finish copies them.
class DeferredTables {
 public:
  // `listing` is the result of the source's stage `deferred`, or null if the copy defers no tables.
  explicit DeferredTables(boost::json::value listing = {}) : listing_(std::move(listing)) {}

  // Each has `schema` and `name`.
  [[nodiscard]] const boost::json::array& tables() const;
  [[nodiscard]] bool are_all() const;
  // Their total, in a listing with versions.
  [[nodiscard]] std::uint64_t rows() const;
  // The lines that give their size, and a script that lets the move follow them.
  [[nodiscard]] std::vector<std::string> notice() const;
  // One member of each table, by label. `version` changes with the rows, and `shape` with a migration that affects which rows fit.
  [[nodiscard]] boost::json::object by_label(const char* member) const;
  // Those that had another shape.
  [[nodiscard]] boost::json::array migrated_since(const boost::json::value& earlier) const;
  // Names those that are new or have another version.
  [[nodiscard]] std::string written_since(const boost::json::value& earlier) const;
  // The arguments of a one-off copy of these tables.
  [[nodiscard]] std::vector<std::string> copy_arguments(const CopyJob& job, bool replaces) const;

  [[nodiscard]] static std::string label(const boost::json::value& table);

 private:
  boost::json::value listing_;
};

}  // namespace sluice::app
