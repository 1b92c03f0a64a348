// SPDX-License-Identifier: Apache-2.0
#include "snapshot/chunk.hpp"

namespace sluice::mysql_cdc {

void Chunk::add(const Row& row) {
  rows_.emplace_back(row);
  bytes_ += row.bytes();
}

std::optional<Row>* Chunk::find(const Layout& layout, const Key& key) {
  for (cdc::Tuple values; indexed_ < rows_.size(); ++indexed_) {
    rows_[indexed_]->read(values);
    index_[layout.key_values(values)] = indexed_;
  }
  const auto found = index_.find(key);
  return found == index_.end() ? nullptr : &rows_[found->second];
}

bool Chunk::has(const Layout& layout, const Key& key) {
  const std::optional<Row>* const row = find(layout, key);
  return row != nullptr && row->has_value();
}

void Chunk::apply(const Layout& layout, const cdc::Tuple* before, const cdc::Tuple* after) {
  const auto remove = [&](const cdc::Tuple& values) {
    std::optional<Row>* const row = find(layout, layout.key_values(values));
    if (row != nullptr && *row) bytes_ -= std::exchange(*row, std::nullopt)->bytes();
    return row;
  };
  if (before != nullptr) remove(*before);
  if (after == nullptr) return;
  std::optional<Row>* row = remove(*after);
  if (row == nullptr && grows_) row = &rows_.emplace_back();
  if (row == nullptr) return;
  row->emplace().assign(*after);
  bytes_ += (*row)->bytes();
}

}  // namespace sluice::mysql_cdc
