// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>

#include <sluice/change/working_table.hpp>

#include "capture_state.hpp"
#include "database.hpp"

namespace sluice::mongodb_source {

// Tells why the catalog has lost a collection. Only the change stream shows a rename, and the catalog can be ahead of it.
class Departures {
 public:
  // The settings must outlive this object.
  explicit Departures(const Settings& settings) : settings_(settings) {}

  // The stream has shown a drop, or with `to` a rename within the database.
  void note(const CaptureState& state, const std::string& name, std::int64_t time, const std::string& to);
  // Precedes the calls of `vacancy` for one listing.
  void begin_listing(const CaptureState& state);
  // For a table of the state that the catalog lacks as of `time`. Returns nothing while the stream may still explain that.
  [[nodiscard]] std::optional<cdc::Vacancy> vacancy(const CaptureState& state, const Catalog& catalog, std::int64_t time,
                                                    const std::string& name);

  // Whether the last listing has left a table undecided.
  [[nodiscard]] bool is_waiting() const { return !missing_since_.empty(); }
  // Whether another listing would decide one.
  [[nodiscard]] bool is_due(const CaptureState& state) const;

 private:
  struct Departure {
    std::int64_t time = 0;
    std::string to = {};
    bool replaces = false;  // `to` was a table of the state
  };

  const Settings& settings_;
  std::map<std::string, Departure> seen_;  // since the last snapshot under that name
  std::map<std::string, std::int64_t> missing_since_;
  std::map<std::string, std::int64_t> missing_before_;  // as of the previous listing
};

}  // namespace sluice::mongodb_source
