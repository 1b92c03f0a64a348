// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "connectors/lib/cdc/snapshot_view.hpp"
#include "database.hpp"
#include "document_rows.hpp"

namespace sluice::mongodb_source {

// Reads the collections for `snapshot_only`. MongoDB keeps a snapshot for only five minutes, so each chunk shows its own moment.
class OneTimeView final : public cdc::SnapshotView {
 public:
  // The references must outlive the view.
  OneTimeView(const Settings& settings, const Context& context, DocumentRows& rows)
      : context_(context), rows_(rows), database_(settings, context) {}

  [[nodiscard]] Listing list() override;
  [[nodiscard]] Listing begin(const std::set<std::string>& ids) override;
  [[nodiscard]] Layout select(std::size_t table, std::int64_t commit, std::int64_t time_us) override;
  void open(const Key& after) override;
  [[nodiscard]] bool next(cdc::Tuple& row) override;

 private:
  const Context& context_;
  DocumentRows& rows_;
  Database database_;
  Catalog catalog_;
  std::vector<Table> tables_;
  std::string collection_;
  std::string last_key_;  // of the previous chunk
  std::vector<BsonValue> chunk_;
  std::size_t next_ = 0;  // in `chunk_`
};

}  // namespace sluice::mongodb_source
