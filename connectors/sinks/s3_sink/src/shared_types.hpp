// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/parquet/tables.hpp"
#include "object_store.hpp"

namespace sluice::s3 {

// Compares the column types that the workers of a sink have inferred for one topic. A state object holds every type that a column has had.
// Types are only added, so a worker repairs a lost update at its next exchange.
class SharedTypes {
 public:
  SharedTypes(const SinkSettings& settings, ObjectStore& store, Context& context, const Assignment& part);

  // Adds `own` to the state object, and sets a condition if one of its columns has conflicting types. Returns true if it wrote the object.
  [[nodiscard]] bool exchange(const parquet::ColumnTypes& own);

 private:
  ObjectStore& store_;
  Context& context_;
  std::string topic_;
  std::string key_;
};

}  // namespace sluice::s3
