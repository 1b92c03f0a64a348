// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "connectors/lib/postgres/connection.hpp"
#include "connectors/lib/postgres/pipeline.hpp"

namespace sluice::postgres {

inline constexpr const char* kBeginSnapshot = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY";

struct Transaction {
  std::uint32_t xid = 0;
  std::uint64_t commit_lsn = 0;
};

// Which committed transactions an MVCC snapshot sees. The WAL order does not tell: a transaction becomes visible some time after its commit
// record is sent, for example once a synchronous standby has confirmed it.
class Visibility {
 public:
  // Starts a read-only REPEATABLE READ transaction on `sql`, calls `work` and describes the transaction's snapshot. The start travels with
  // the first query of `work`. On a standby, the snapshot may also see some transactions that `sees` denies.
  [[nodiscard]] static Visibility begin(Connection& sql, const std::function<void()>& work);
  // The two halves of begin(), for a pipeline that is still empty.
  static void queue_begin(Pipeline& pipeline);
  [[nodiscard]] static Visibility begun(const std::vector<Rows>& results);
  // Describes the present moment, outside a transaction.
  [[nodiscard]] static Visibility now(Connection& sql, bool standby);
  // A snapshot that sees exactly the transactions that commit before `lsn`.
  [[nodiscard]] static Visibility before(std::uint64_t lsn);

  [[nodiscard]] bool sees(Transaction transaction) const;
  [[nodiscard]] bool sees_all(const std::vector<Transaction>& transactions) const;
  // Every transaction that ends later has this id or a newer one.
  [[nodiscard]] std::uint32_t xmin() const { return xmin_; }
  // Every visible transaction commits before this LSN.
  [[nodiscard]] std::uint64_t horizon() const { return horizon_; }

 private:
  [[nodiscard]] static Visibility read(const Rows& rows, std::uint64_t replayed);

  std::uint64_t replayed_ = 0;  // set on a standby, whose snapshots do not list the running transactions
  std::uint64_t horizon_ = 0;
  std::uint32_t xmin_ = 0;
  std::uint32_t xmax_ = 0;
  std::vector<std::uint32_t> running_;
};

}  // namespace sluice::postgres
