// SPDX-License-Identifier: Apache-2.0
#include "row_hasher.hpp"

#include <algorithm>

#define XXH_INLINE_ALL  // authors need not install the library
#include <xxhash.h>

#include <sluice/json_document.hpp>
#include <sluice/outcome.hpp>
#include <sluice/utf8.hpp>

namespace sluice::compare {
namespace {

constexpr std::size_t kLabelColumns = 8;

// The length keeps ("ab", "c") apart from ("a", "bc"), and NULL from every text.
void append_field(const std::string* value, std::string& out) {
  if (value == nullptr) {
    out += '-';
  } else {
    out.append(std::to_string(value->size())).append(":").append(*value);
  }
}

}  // namespace

RowHasher::RowHasher(const std::vector<Column>& columns)
    : columns_(columns), values_(columns.size()), key_(static_cast<std::size_t>(std::ranges::count(columns, true, &Column::key))) {}

void RowHasher::read(const RowView& row) {
  encoded_.clear();
  auto key = key_.begin();
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    std::optional<std::string>& value = values_[i];
    if (row.values[i]) {
      if (!value) value.emplace();
      value->clear();
      append_canonical(columns_[i].form, *row.values[i], *value);
    } else {
      value.reset();
    }
    append_field(value ? &*value : nullptr, encoded_);
    if (columns_[i].key) (key++)->assign(value ? std::string_view(*value) : "");
  }
  if (row.has_stale_field) encoded_ += '+';
  hash_ = XXH3_64bits(encoded_.data(), encoded_.size());
}

std::string RowHasher::label() const {
  if (!key_.empty()) return key_json(key_);
  std::string out = "[";
  for (std::size_t i = 0; i < std::min(values_.size(), kLabelColumns); ++i) {
    if (i > 0) out += ',';
    if (values_[i]) {
      std::string_view text = std::string_view(*values_[i]).substr(0, kLongValueBytes);
      while (!is_utf8(text)) text.remove_suffix(1);
      append_json_string(text, out);
    } else {
      out += "null";
    }
  }
  return out + ']';
}

std::uint64_t RowHasher::id_of(const Key& key) {
  std::string encoded;
  for (const std::string& value : key) append_field(&value, encoded);
  return XXH3_64bits(encoded.data(), encoded.size());
}

std::string key_json(const Key& key) {
  std::string out = "[";
  for (const std::string& value : key) {
    if (!is_utf8(value)) throw RecordError("mirror.compare", "a key of the table is not UTF-8");
    if (out.size() > 1) out += ',';
    append_json_string(value, out);
  }
  return out + ']';
}

}  // namespace sluice::compare
