// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/upserts/retries.hpp"
#include "upserter.hpp"

namespace sluice::s3 {

// Orders the retried dead letters of one partition among its other records, and keeps what that needs in a state object.
// A key in several partitions is left to Upserter, which also sees the files of other workers.
class RetryOrder {
 public:
  // The references must outlive the object.
  RetryOrder(ObjectStore& store, Context& context, std::string state_key);

  void reject(const Batch& batch, const Record& record, const Upserter::Scope& scope, JsonValue row);
  // Returns false if the table has a newer row.
  [[nodiscard]] bool admit(const Batch& batch, const Record& record, const Upserter::Scope& scope, JsonValue row);
  // A full refresh deletes rows without a record for each, so earlier dead letters can no longer be ordered.
  void forget();
  // Call it before the admitted rows are uploaded.
  void save();

 private:
  // Valid until the next call.
  [[nodiscard]] mirror::UpsertOrder::Event event_of(const Batch& batch, const Record& record, const Upserter::Scope& scope, JsonValue row);

  ObjectStore& store_;
  Context& context_;
  std::string state_key_;
  std::string stored_;
  mirror::UpsertOrder order_;
  std::string key_;
  upserts::RecordPositions positions_;
};

}  // namespace sluice::s3
