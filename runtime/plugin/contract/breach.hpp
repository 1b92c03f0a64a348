// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

namespace sluice::contract {

enum class Rule : std::uint8_t {
  kNone,
  kKeptPointer,  // it used memory that it had been lent for a call that was over
  kKeptWriter,   // it reported to a call that was over, or from another thread
  kWorkerOnly,   // it called a host function tagged [worker] where no such call ran on that thread
  kAfterClose,   // it called a host function after close, from a thread that close should have joined
};

// The first rule that an instance broke. Any thread, and signal handlers too: it neither allocates nor locks before text().
class Breach {
 public:
  // `function`: whose memory or writer it was, or the host function; `during`: the plugin call that ran on that thread, or null. Literals.
  // False: another one came first.
  bool note(Rule rule, const char* function, const char* during) noexcept {
    Rule none = Rule::kNone;
    if (!claimed_.compare_exchange_strong(none, rule)) return false;
    function_ = function;
    during_ = during;
    rule_.store(rule, std::memory_order_release);
    return true;
  }
  // A sentence that names the functions; nothing: none was broken.
  [[nodiscard]] std::optional<std::string> text() const;

 private:
  std::atomic<Rule> claimed_{Rule::kNone};
  std::atomic<Rule> rule_{Rule::kNone};  // set last
  const char* function_ = nullptr;
  const char* during_ = nullptr;
};

}  // namespace sluice::contract
