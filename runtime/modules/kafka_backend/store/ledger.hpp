// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "runtime/modules/kafka_backend/store/codec.hpp"
#include "runtime/modules/kafka_backend/store/table.hpp"
#include "runtime/store/store.hpp"

namespace sluice::store::kafka {

// The prefix of the rows that hold a partition's sources.
[[nodiscard]] std::string sources_prefix(PartitionRef ref);

// Applies the rules for source epochs, states and numbered requests to a table, and collects the rows to write. A refused call changes
// nothing. No I/O.
class Ledger {
 public:
  // `written` has this writer's committed rows, which the table may not have received yet.
  Ledger(const Table& table, const Properties& written) : table_(table), written_(written) {}

  [[nodiscard]] const Properties& changes() const { return changes_; }

  [[nodiscard]] Result<client::BegunSource> begin(PartitionRef ref, const BeginSource& request);
  // Returns the source if `epoch` is its current one.
  [[nodiscard]] Result<partition::SourcePosition> owned(PartitionRef ref, const std::string& source, Epoch epoch) const;
  [[nodiscard]] Result<void> store(PartitionRef ref, const partition::StateEnvelope& envelope);
  [[nodiscard]] Result<void> forget_split(PartitionRef ref, const client::ForgetSplit& request);
  [[nodiscard]] Result<void> forget_connector(PartitionRef ref, const std::string& connector);
  void put(PartitionRef ref, const std::string& source, const partition::SourcePosition& position);

  struct Request {
    std::string node{};
    PartitionRef ref{};
    client::RequestId id{};
    std::uint64_t checksum = 0;
  };
  // Returns the earlier result of a repeated request, and nothing for a new one.
  [[nodiscard]] Result<std::optional<client::AppendResult>> find_request(const Request& request) const;
  [[nodiscard]] Result<void> remember_request(const Request& request, client::AppendResult result);

 private:
  [[nodiscard]] std::string value(const std::string& key) const;
  [[nodiscard]] Result<void> retire(PartitionRef ref, const std::string& source);

  const Table& table_;
  const Properties& written_;
  Properties changes_;
};

}  // namespace sluice::store::kafka
