// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string_view>
#include <utility>

#include "codec/value/value.hpp"

namespace sluice::transform {

// Carries the type tags of numbers, strings and bytes past a program that sees only JSON. Objects get no tag, because the program
// may have made them into another type.
class UnionBranches {
 public:
  // `input` and `arena` must outlive this object.
  UnionBranches(const Value& input, Arena& arena);

  // A value that is unchanged and in its old place keeps its tag. Any other takes the tag of the input's values with the same text, and
  // is marked as lost if their tags differ.
  void restore(Value& output) const;

 private:
  using Spelling = std::pair<bool, std::string_view>;  // whether it is a number, and its text in JSON

  // Returns whether `value` has anything to remember.
  bool collect(const Value& value, Arena& arena);
  void restore(const Value* before, Value& after) const;

  const Value& input_;
  std::map<Spelling, std::uint16_t> tags_;
  std::map<const Value*, Spelling> spellings_;
  std::map<std::pair<const Value*, std::string_view>, const Value*> members_;  // by object and name
};

}  // namespace sluice::transform
