// SPDX-License-Identifier: Apache-2.0
#include "one_time_view.hpp"

#include <numeric>

namespace sluice::mongodb_source {

cdc::SnapshotView::Listing OneTimeView::list() {
  catalog_ = database_.catalog();
  tables_.clear();
  for (const auto& [name, id] : catalog_.ids) tables_.push_back({.id = name, .label = name, .container = database_.name(), .name = name});
  for (const auto& [name, problem] : catalog_.unreadable)
    tables_.push_back({.id = name, .label = name, .container = database_.name(), .name = name, .problem = problem});
  return {.scope = rows_.scope(), .position = context_.wall_us() / 1000, .tables = tables_, .conditions = catalog_.conditions};
}

cdc::SnapshotView::Listing OneTimeView::begin(const std::set<std::string>& ids) {
  database_.catch_up();
  Listing listing = list();
  for (Table& table : listing.tables) {
    if (ids.contains(table.id) && !table.problem) table.rows_estimate = database_.estimated_documents(table.name);
  }
  return listing;
}

cdc::SnapshotView::Layout OneTimeView::select(std::size_t table, std::int64_t /*commit*/, std::int64_t /*time_us*/) {
  collection_ = tables_.at(table).name;
  cdc::TableInfo info = rows_.info(collection_, catalog_.ids.at(collection_));
  info.definition = catalog_.definitions[collection_];
  std::vector<std::size_t> key(rows_.key_columns().size());
  std::iota(key.begin(), key.end(), 0);
  return {.rows = rows_.format(collection_),
          .topic = DocumentRows::topic(database_.name(), collection_),
          .info = std::move(info),
          .source = rows_.source(collection_, /*is_snapshot=*/true),
          .key = std::move(key)};
}

void OneTimeView::open(const Key& after) {
  last_key_ = after.empty() ? "" : rows_.key_of_row(after).value_or("");
  if (after.empty()) rows_.resolve_misfits(collection_, rows_.definitions(collection_));
  chunk_.clear();
  next_ = 0;
}

bool OneTimeView::next(cdc::Tuple& row) {
  if (next_ == chunk_.size()) {
    chunk_ = database_.read_chunk(collection_, last_key_);
    next_ = 0;
    if (chunk_.empty() && !database_.has(collection_, catalog_.ids.at(collection_)))
      throw RecordError("mongodb.snapshot", "it was dropped or replaced during the read");
    if (chunk_.empty()) return false;
    last_key_ = key_of(chunk_.back());
  }
  const BsonValue& document = chunk_[next_++];
  row = rows_.row(collection_, key_of(document), document);
  return true;
}

}  // namespace sluice::mongodb_source
