// SPDX-License-Identifier: Apache-2.0
// The records of transactional ids in the coordinator's topic. docs/internals/transactions.md specifies them.
#pragma once

#include "runtime/modules/kafka_api/groups/state/group_records.hpp"
#include "runtime/modules/kafka_api/groups/transactions/transaction_types.hpp"

namespace sluice::kafka_api {

// A null `transaction` gives a tombstone.
[[nodiscard]] GroupRecord transaction_record(std::string_view transactional_id, const StoredTransaction* transaction);

// What the coordinator's partition holds.
struct LoadedCoordinator {
  GroupSnapshots groups{};
  LoadedTransactions transactions{};

  // Applies one record of any kind, or fails with base.decode and changes nothing.
  [[nodiscard]] Result<void> replay(Offset offset, Bytes key, std::optional<Bytes> value);
};

}  // namespace sluice::kafka_api
