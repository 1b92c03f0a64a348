// SPDX-License-Identifier: Apache-2.0
// The columns that Hive's `name=value` directories give to the rows of a file.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/change/table.hpp>

namespace sluice::parquet {

inline constexpr std::string_view kNullPartition = "__HIVE_DEFAULT_PARTITION__";

struct PartitionColumn {
  TableColumn column{};
  std::string json{};  // the value
};

// Gives each name the type that holds all its values so far, so that `month=10` is text if there is a `month=09`. Thread-safe.
class PartitionTypes {
 public:
  // Call it for all known files before any is read.
  void observe(std::string_view path);
  // Also observes the path.
  [[nodiscard]] std::vector<PartitionColumn> columns_of(std::string_view path);

 private:
  std::mutex mutex_;
  std::map<std::string, TypeKind> types_;
};

}  // namespace sluice::parquet
