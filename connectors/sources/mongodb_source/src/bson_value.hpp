// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <bson/bson.h>

#include <memory>
#include <string_view>
#include <vector>

#include "connectors/lib/mongodb/connection.hpp"

namespace sluice::mongodb_source {

// Owns a document. As a template argument, bson_t would lose its alignment.
class Bson {
 public:
  explicit Bson(bson_t* owned = bson_new()) : owned_(owned, [](void* document) { bson_destroy(static_cast<bson_t*>(document)); }) {}
  [[nodiscard]] bson_t* get() const { return static_cast<bson_t*>(owned_.get()); }

 private:
  std::unique_ptr<void, void (*)(void*)> owned_;
};

// Views a value in a BSON document, which must outlive it. A missing value, or one of another type, reads as empty or 0.
class BsonValue {
 public:
  BsonValue() = default;
  explicit BsonValue(std::string_view document);
  explicit BsonValue(const Bson& document);

  [[nodiscard]] const bson_value_t& raw() const { return value_; }
  [[nodiscard]] bool exists() const { return value_.value_type != BSON_TYPE_EOD; }
  [[nodiscard]] bool is_document() const { return value_.value_type == BSON_TYPE_DOCUMENT; }
  [[nodiscard]] std::string_view name() const { return name_; }
  [[nodiscard]] std::string_view text() const;
  // An integer, a date's milliseconds, or a timestamp with its seconds in the upper 32 bits.
  [[nodiscard]] std::int64_t number() const;
  // The encoding of a document or array.
  [[nodiscard]] std::string_view bytes() const;
  // The members of a document or array. Throws ConnectorError if it is corrupt.
  [[nodiscard]] std::vector<BsonValue> members() const;
  // Calls `visit` for each of those members.
  template <typename Visit>
  void for_each_member(const Visit& visit) const {
    if (bytes().empty()) return;
    bson_iter_t at;
    const bool is_open = enter(at);
    while (is_open && bson_iter_next(&at)) visit(BsonValue(at));
    if (!is_open || at.err_off != 0) throw ConnectorError("mongodb.server", "the server sent a corrupt BSON document");
  }
  [[nodiscard]] BsonValue operator[](const char* name) const;
  // Returns the document {name: value}. The value must exist.
  [[nodiscard]] Bson wrapped(const char* name) const;

 private:
  explicit BsonValue(bson_iter_t& at) : value_(*bson_iter_value(&at)), name_(bson_iter_key(&at), bson_iter_key_len(&at)) {}
  [[nodiscard]] bool enter(bson_iter_t& at) const;

  bson_value_t value_{};
  std::string_view name_;
};

[[nodiscard]] inline std::uint32_t seconds_of(std::int64_t timestamp) {
  return static_cast<std::uint32_t>(static_cast<std::uint64_t>(timestamp) >> 32U);
}

}  // namespace sluice::mongodb_source
