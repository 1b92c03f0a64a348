// SPDX-License-Identifier: Apache-2.0
#include "core/node/compaction/key_table.hpp"

#include <algorithm>
#include <cstring>

#include "core/base/checksum.hpp"

namespace sluice::node {
namespace {

constexpr std::size_t kKeySlotsMin = 16;

}  // namespace

KeyTable::KeyTable(std::size_t bytes_max) : bytes_max_(bytes_max), slots_(kKeySlotsMin, kEmpty) {
  rows_.reserve(bytes_max);  // avoids a second copy while growing; untouched pages cost nothing
}

KeyTable::Row KeyTable::row_at(std::size_t position) const {
  Row row{};
  std::memcpy(&row, rows_.data() + position, sizeof row);
  return row;
}

std::uint32_t& KeyTable::slot_of(std::uint64_t hash, Bytes key) {
  for (std::size_t at = hash;; ++at) {
    std::uint32_t& slot = slots_[at & (slots_.size() - 1)];
    if (slot == kEmpty) return slot;
    const Row row = row_at(slot);
    if (row.hash == hash && as_text(key) == as_text(Bytes(rows_).subspan(slot + sizeof row, row.key_size))) return slot;
  }
}

std::optional<KeyTable::Record> KeyTable::replace(Bytes key, Record record) {
  const Row row{xxh3_64(key), record.index, narrow<std::uint32_t>(record.bytes), narrow<std::uint32_t>(key.size())};
  if (row.hash < first_hash_ || row.hash > last_hash_) return std::nullopt;
  if (const std::uint32_t position = slot_of(row.hash, key); position != kEmpty) {
    const Row older = row_at(position);
    std::memcpy(rows_.data() + position, &row, sizeof row);
    return Record{older.index, older.bytes};
  }

  const auto slots_needed = [this] { return 2 * (count_ + 1) > slots_.size() ? 2 * slots_.size() : slots_.size(); };
  const auto bytes_needed = [&] { return rows_.size() + sizeof row + key.size() + slots_needed() * sizeof(std::uint32_t); };
  while (bytes_needed() > bytes_max_ && count_ != 0 && first_hash_ != last_hash_) {
    last_hash_ = first_hash_ + (last_hash_ - first_hash_) / 2;
    rebuild(slots_.size());
    if (row.hash > last_hash_) return std::nullopt;
  }
  if (slots_needed() != slots_.size()) rebuild(slots_needed());
  slot_of(row.hash, key) = narrow<std::uint32_t>(rows_.size());
  ByteWriter writer(rows_);
  writer.put_bytes(std::as_bytes(std::span(&row, 1)));
  writer.put_bytes(key);
  ++count_;
  return std::nullopt;
}

void KeyTable::rebuild(std::size_t slots) {
  slots_ = std::vector<std::uint32_t>();
  slots_.assign(slots, kEmpty);
  count_ = 0;
  std::size_t kept = 0;
  for (std::size_t position = 0; position < rows_.size();) {
    const Row row = row_at(position);
    const std::size_t size = sizeof row + row.key_size;
    if (row.hash <= last_hash_) {
      std::memmove(rows_.data() + kept, rows_.data() + position, size);
      slot_of(row.hash, Bytes(rows_).subspan(kept + sizeof row, row.key_size)) = narrow<std::uint32_t>(kept);
      kept += size;
      ++count_;
    }
    position += size;
  }
  rows_.resize(kept);
}

bool KeyTable::next_range() {
  const std::uint64_t hashes_left = std::numeric_limits<std::uint64_t>::max() - last_hash_;
  if (hashes_left == 0) {
    rows_ = ByteVector();
    rebuild(kKeySlotsMin);
    return false;
  }
  // A cluster of similar hashes must not leave the range narrow for all other keys.
  const std::uint64_t width = std::min(last_hash_ - first_hash_ + 1, hashes_left);
  const std::uint64_t extra = rows_.size() < bytes_max_ / 4 ? std::min(width, hashes_left - width) : 0;
  first_hash_ = last_hash_ + 1;
  last_hash_ += width + extra;
  rows_.clear();
  rebuild(slots_.size());
  return true;
}

}  // namespace sluice::node
