// SPDX-License-Identifier: Apache-2.0
// One compiled jq program.
#pragma once

#include <string>

#include "runtime/transform/jq_worker/exact_numbers.hpp"

namespace sluice::jq_worker {

class Interpreter {
 public:
  Interpreter();
  Interpreter(const Interpreter&) = delete;
  Interpreter& operator=(const Interpreter&) = delete;
  ~Interpreter() { jq_teardown(&state_); }

  // With `metadata`, the program can use $key, $headers, $timestamp and $topic.
  [[nodiscard]] Result<void> compile(std::string_view program, bool metadata);
  // Consumes one record from `request` and appends one line per output to `reply`.
  [[nodiscard]] Result<void> run(std::string_view& request, std::string& reply);

 private:
  [[nodiscard]] Result<void> write_outputs(std::string& reply);

  jq_state* state_;
  bool metadata_ = false;
  bool guards_unchanged_ = false;
  std::string compile_error_;
};

}  // namespace sluice::jq_worker
