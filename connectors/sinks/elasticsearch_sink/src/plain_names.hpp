// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <set>
#include <string>

#include "indexes.hpp"

namespace sluice::elasticsearch_sink {

// Lowercases a name from {plain_name}, and puts a t before a leading underscore, which the server refuses.
void normalize_plain_name(std::string& index);

[[nodiscard]] TransientError shared_index(std::string_view other, std::string_view topic, std::string_view index);
// True if the sink cannot keep two topics apart. Either their full names are equal, or one is invalid and their plain names are equal.
[[nodiscard]] bool are_inseparable(std::string_view pattern, std::string one, std::string other);

// Chooses between an index's name with {plain_name} and its `full` name, which has {topic} instead. The full name becomes an alias, and so
// records which topic owns the index.
//
// The sink writes to the full name if that already exists, for a data stream, and outside a mirror if the plain name has other documents.
class PlainNames {
 public:
  PlainNames(Cluster& cluster, Indexes& indexes) : cluster_(cluster), indexes_(indexes) {}

  // The name that is in use, or that the user's privileges dictate. Nothing if the full name is free.
  [[nodiscard]] std::optional<std::string> find(const std::string& plain, const std::string& full);
  // Outside cdc mode. Takes the plain name unless another topic has it, or it `is_reserved` for one. Throws TransientError if no name is
  // left.
  [[nodiscard]] std::string claim(const std::string& plain, const std::string& full, bool is_reserved);

 private:
  // The indexes behind a name, and their aliases. Nothing if the user may not see them.
  [[nodiscard]] std::optional<std::set<std::string>> names_of(const std::string& name);

  Cluster& cluster_;
  Indexes& indexes_;
};

}  // namespace sluice::elasticsearch_sink
