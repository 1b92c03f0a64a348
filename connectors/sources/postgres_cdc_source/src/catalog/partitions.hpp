// SPDX-License-Identifier: Apache-2.0
// The bounds of partitions. The state keeps them, because the catalog forgets a partition when it is dropped or detached.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/json_document.hpp>

#include "connectors/lib/postgres/row_format.hpp"

namespace sluice::postgres {

struct PartitionBound {
  // The numbers are stored.
  enum class Kind : std::uint8_t { kUnknown, kRange, kList, kDefault };

  Kind kind = Kind::kUnknown;
  std::int64_t column = 0;  // an attnum of the captured table
  // In PostgreSQL's text format. A range has its two ends, and an absent one is unbounded. In a list, an absent value is NULL.
  std::vector<std::optional<std::string>> values = {};

  // `text` is the result of pg_get_expr, and `type` that of the column. The kind is kUnknown unless every sink can test the bound exactly.
  [[nodiscard]] static PartitionBound parse(std::string_view text, std::int64_t column, Oid type);

  [[nodiscard]] bool is_known() const { return kind == Kind::kRange || kind == Kind::kList; }
  // Nothing if the value cannot be compared. The bound must be known.
  [[nodiscard]] std::optional<bool> admits(const Cell& cell) const;
  // Whether it is certain that no row meets both bounds.
  [[nodiscard]] bool is_disjoint_from(const PartitionBound& other) const;

  friend bool operator==(const PartitionBound&, const PartitionBound&) = default;
};

struct Partition {
  Oid oid = 0;
  Oid parent = 0;
  std::string state = {};  // with `filenode`, as in its TableDefinition::Member
  Oid filenode = 0;
  PartitionBound bound = {};

  [[nodiscard]] std::string encode() const;
  // Nothing if the value is malformed.
  [[nodiscard]] static std::optional<Partition> decode(JsonValue array);

  friend bool operator==(const Partition&, const Partition&) = default;
};

// The partitions of a table at every level, in the order of their OIDs.
using Partitions = std::vector<Partition>;

// Null if it is not listed.
[[nodiscard]] const Partition* find_partition(const Partitions& partitions, Oid oid);
// The bounds of the partition and of its ancestors. Its rows meet them all.
[[nodiscard]] std::vector<PartitionBound> bounds_of(const Partitions& partitions, Oid oid);

}  // namespace sluice::postgres
