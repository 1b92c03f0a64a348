// SPDX-License-Identifier: Apache-2.0
// Carries exact numbers through libjq 1.6 and 1.7, as doubles.
//
// A jv is passed by value, and a number leaves its `size` member unused. to_jv() stores the index of the number's text there. The
// index survives wherever jq only moves the number, and any computation makes a new number without it.
// libjq reads a number only through jv_number_value(). This program replaces that function to notice each read of a rounded number.
// It also replaces jv_parse_sized(), so that fromjson and tonumber keep the text too.
// libjq 1.7 has a second, decimal kind of number. The replaced jv_number_with_literal() makes a double instead, so that kind never occurs.
#pragma once

extern "C" {
#include <jq.h>
}

#include "codec/value/value.hpp"
#include "core/base/result.hpp"

namespace sluice::jq_worker {

// Owns one reference to a jv.
class Owned {
 public:
  explicit Owned(jv value) : value_(value) {}
  Owned(const Owned&) = delete;
  Owned& operator=(const Owned&) = delete;
  ~Owned() { jv_free(value_); }

  [[nodiscard]] jv get() const { return value_; }
  [[nodiscard]] jv copy() const { return jv_copy(value_); }
  [[nodiscard]] jv_kind kind() const { return jv_get_kind(value_); }
  // Only for a string.
  [[nodiscard]] std::string_view text() const {
    return {jv_string_value(value_), static_cast<std::size_t>(jv_string_length_bytes(copy()))};
  }

 private:
  jv value_;
};

// Forgets the previous record's numbers. Returns the arena for this record. Compile the program before the first call.
transform::Arena& begin_record();
[[nodiscard]] jv to_jv(const transform::Value& value);
// The result points into `value`.
[[nodiscard]] Result<transform::Value> from_jv(const Owned& value, std::size_t depth = 0);
// Fails if a rounded number has been read since begin_record().
[[nodiscard]] Result<void> check_exact();
// Returns to the state before the first begin_record(), so that another program can be compiled.
void end_records();

}  // namespace sluice::jq_worker
