// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <sluice/json_document.hpp>

namespace sluice::cdc {

// Item 8 of a column in kColumnsHeader. It describes the type under any domains and arrays.
struct TypeDetails {
  std::string schema = {};  // of a PostgreSQL enum
  std::string name = {};
  std::vector<std::string> labels = {};  // of an enum or set, in their order; empty if they are unknown
  int money_scale = 2;
  bool is_unsigned = false;    // a numeric(20,0) that stands for an unsigned 64-bit integer
  std::string extension = {};  // the PostgreSQL extension that defines the type; empty for a user's domain over it
  std::string collation = {};  // of a PostgreSQL column, as a qualified SQL name; empty for the database's default
  bool is_loose = false;       // different texts can be equal, as in citext or with a nondeterministic collation

  [[nodiscard]] bool empty() const { return *this == TypeDetails(); }
  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static TypeDetails decode(JsonValue object);
  bool operator==(const TypeDetails&) const = default;
};

// Has an entry for each column of describe_columns. Throws RecordError.
[[nodiscard]] std::vector<TypeDetails> describe_details(std::string_view source_columns);
// Adds the missing labels of `earlier`, which stored rows may have. Each one follows its earlier predecessor.
void keep_labels(const std::vector<std::string>& earlier, std::vector<std::string>& labels);

}  // namespace sluice::cdc
