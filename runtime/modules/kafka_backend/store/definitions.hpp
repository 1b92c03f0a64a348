// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "runtime/modules/kafka_backend/store/table.hpp"
#include "runtime/store/definition_store.hpp"

namespace sluice::store::kafka {

// Kafka has no compare-and-set. A write is a new row `definition/<key>/<generation>/<random>`, and the oldest row of the highest generation
// is the document.
class Definitions final : public DefinitionStore {
 public:
  explicit Definitions(Table& meta) : meta_(meta) {}

  Result<Revisions> definition_revisions() override;
  Result<StoredDefinition> read_definition(const std::string& connector) override;
  Result<void> write_definition(const std::string& connector, std::uint64_t replaces, const std::string& document) override;

 private:
  Table& meta_;
};

}  // namespace sluice::store::kafka
