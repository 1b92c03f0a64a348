// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <sluice/change/table.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/paging/bookmark.hpp>

#include "cluster.hpp"

namespace sluice::elasticsearch_source {

// Entries of the position with this prefix are not offsets. They name the columns in which documents have differed from their mapping.
inline constexpr std::string_view kLearntColumnPrefix = "column/";

// Turns documents into described rows. The columns are the top-level fields of all selected indexes. No I/O.
class Rows {
 public:
  explicit Rows(const Settings& settings) : settings_(settings) {}

  // Takes the response of GET _mapping.
  void set_mappings(JsonResponse mappings);
  // The fields of the index whose values the server must parse, because a date can have any format.
  [[nodiscard]] std::vector<DateField> date_fields(const std::string& index) const;
  // Chooses the columns for a page, and notes in `position` what the mappings do not say.
  void plan(std::span<const JsonValue> hits, Offsets& position);
  // Sets the payload and the headers of one of that page's documents.
  void convert(const std::string& index, JsonValue hit, Item& item) const;

 private:
  using Columns = std::map<std::string, Type, std::less<>>;

  [[nodiscard]] JsonValue mapping_of(const std::string& index) const;
  [[nodiscard]] Type mapped_type(std::string_view name) const;
  [[nodiscard]] std::string describe(const Columns& columns) const;
  void write_typed_fields(JsonValue mapping, JsonValue hit, JsonWriter& row) const;

  const Settings& settings_;
  std::optional<JsonResponse> mappings_;
  Columns mapped_;
  Columns columns_;  // of the page, without the key
  std::string description_;
};

}  // namespace sluice::elasticsearch_source
