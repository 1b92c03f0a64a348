// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <compare>

#include "codec/value/decimal.hpp"
#include "core/base/result.hpp"
#include "runtime/transform/instant.hpp"

namespace sluice::transform {

// The constant of a condition. Its type decides how to compare: parsers and headers yield strings, so "500" matches the number 500.
class Operand {
 public:
  // `constant` is a string, number or boolean that outlives this object.
  explicit Operand(Value constant);

  [[nodiscard]] bool equals(const Value& value) const;
  // How `value` compares with the operand. Fails if the operand is a time and the value is not.
  [[nodiscard]] Result<std::partial_ordering> order(const Value& value) const;

 private:
  struct Time {
    std::pair<std::int64_t, std::int64_t> instant;
    bool has_offset = false;
  };
  [[nodiscard]] static std::optional<Time> read_time(std::string_view text);
  [[nodiscard]] std::partial_ordering order_as_number(const Value& value) const;

  Value constant_;
  std::optional<Decimal> number_;
  std::optional<Time> time_;
};

}  // namespace sluice::transform
