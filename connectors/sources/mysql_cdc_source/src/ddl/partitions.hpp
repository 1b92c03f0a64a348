// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/change/bulk_change.hpp>

#include "ddl/shape.hpp"
#include "ddl/tokens.hpp"

namespace sluice::mysql_cdc {

// A clause of ALTER TABLE about partitions.
struct PartitionChange {
  enum class Kind : std::uint8_t { kNone, kDefine, kAdd, kReorganize, kDrop, kTruncate };

  Kind kind = Kind::kNone;
  std::vector<std::string> names = {};  // of the old partitions, in lower case
  Partitioning added = {};              // only kDefine sets more than the partitions
};

// The rows that pass all of these tests. The values have the format of a Row, and an empty one is NULL.
using RowCondition = std::vector<cdc::BulkChange::Term>;

// Reads what follows PARTITION BY.
[[nodiscard]] Partitioning parse_partitioning(Tokens in);
// Kind::kNone if the clause is not about partitions.
[[nodiscard]] PartitionChange parse_partition_change(Tokens in);
// Applies the change to the shape. Returns the rows that it removes, or nothing if no condition describes them.
[[nodiscard]] std::optional<std::vector<RowCondition>> change_partitions(Shape& shape, const PartitionChange& change);

}  // namespace sluice::mysql_cdc
