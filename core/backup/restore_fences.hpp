// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "core/partition/transaction_index.hpp"

namespace sluice::backup {

// The ops that fence the producers of a restored partition's open transactions. Such a transaction may be decided, and its producer may
// have begun the next one since, whose batches would then be committed with it. It may also have got any later epoch, so the fence is
// the highest one, which no producer gets.
[[nodiscard]] inline std::vector<partition::BeginTransaction> restore_fences(const partition::TransactionIndex& transactions) {
  std::vector<partition::BeginTransaction> fences;
  for (const auto& [id, transaction] : transactions.all()) {
    if (!transaction.is_open() || transaction.ref.epoch == INT16_MAX) continue;
    fences.emplace_back(transaction.ref, transaction.transactional_id).transaction.epoch = INT16_MAX;
  }
  return fences;
}

}  // namespace sluice::backup
