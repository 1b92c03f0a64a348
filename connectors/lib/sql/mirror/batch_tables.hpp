// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/blocks/batch.hpp>

#include "connectors/lib/sql/mirror/mirror_target.hpp"

namespace sluice::sql {

// The end of the records from `begin` that one transaction should take. Each new table needs several of the server's limited locks.
[[nodiscard]] std::uint32_t end_of_transaction(const Batch& batch, std::uint32_t begin, std::uint32_t end);

// Finds the tables of a batch from its headers alone. The batch must outlive it.
class BatchTables {
 public:
  BatchTables(const Batch& batch, std::uint32_t begin, std::uint32_t end);
  explicit BatchTables(const BlockBatch& batch);

  // In the order of their first events. Leaves out held tables, and those with a header or name that the write will reject.
  [[nodiscard]] std::vector<UpcomingTable> resolve(MirrorTarget& target, bool apply_truncates,
                                                   const std::vector<std::string>& held_keys) const;

 private:
  struct Header {
    std::string_view text;
    bool has_marker = false;
    bool begins = false;
  };

  Header& add(std::string_view text);

  std::vector<Header> headers_;
  std::map<std::string_view, std::size_t> indexes_;
};

}  // namespace sluice::sql
