// SPDX-License-Identifier: Apache-2.0
// What checked sinks and sources have in common. Internal to runtime/plugin/contract.
#pragma once

#include <atomic>
#include <optional>
#include <string>
#include <string_view>

#include <sluice/abi/blocks.h>
#include <sluice/abi/call.h>
#include <sluice/abi/conditions.h>
#include <sluice/abi/host.h>
#include <sluice/abi/lasting_conditions.h>
#include <sluice/abi/one_off.h>
#include <sluice/abi/outcome.h>
#include <sluice/abi/poll_options.h>
#include <sluice/abi/record_limit.h>
#include <sluice/abi/secret_state.h>
#include <sluice/abi/splits.h>
#include <sluice/abi/tables.h>
#include <sluice/abi/topic_copy.h>

#include "runtime/plugin/contract/breach.hpp"
#include "runtime/plugin/contract/loans.hpp"

namespace sluice::contract {

// Forwards a function of a writer that the host gave for one call, as long as that call runs.
template <auto kFunction>
struct Forward;
template <typename Table, typename Result, typename... Arguments, Result (*Table::*kFunction)(void*, Arguments...)>
struct Forward<kFunction> {
  static Result call(void* host_data, Arguments... arguments) noexcept {
    const Lent& lent = *static_cast<const Lent*>(host_data);
    if (!lent.may_use()) return Result();
    const auto& table = *static_cast<const Table*>(lent.table);
    return (table.*kFunction)(table.host_data, arguments...);
  }
};

// A copy of the host's writer in the loan, by which the plugin reaches it.
template <auto... kFunctions, typename Table>
[[nodiscard]] Table* lend(Loan& loan, const Table& real) {
  Table* const out = loan.copy(real);
  out->host_data = loan.host_data_for(&real);
  ((out->*kFunctions = &Forward<kFunctions>::call), ...);
  return out;
}
[[nodiscard]] inline const sluice_outcome_writer* lend(Loan& loan, const sluice_outcome_writer* real) {
  return lend<&sluice_outcome_writer::fail>(loan, *real);
}

// Stands between the host and one instance of a plugin. It is never destroyed: threads that the plugin should have ended may still call.
class CheckedInstance {
 public:
  explicit CheckedInstance(const sluice_host& host);
  CheckedInstance(const CheckedInstance&) = delete;
  CheckedInstance& operator=(const CheckedInstance&) = delete;

  // What the plugin gets as its host.
  [[nodiscard]] const sluice_host* host() const { return &table_; }
  // What an earlier instance of this connector did after its last call, when its host could not be told any more. Once.
  [[nodiscard]] static std::optional<std::string> left_over(const sluice_host& host);
  // True: there was such a thing, and `failure` has it.
  [[nodiscard]] static bool refuse_after_breach(const sluice_host& host, const sluice_outcome_writer* failure) {
    const auto breach = left_over(host);
    if (breach) blame(*breach, [failure](const sluice_outcome& outcome) { failure->fail(failure->host_data, &outcome); });
    return breach.has_value();
  }

  // A [worker] call: `body(Loan&)` makes it with arguments from the loan. A breach makes it fail by `fail(const sluice_outcome&)`, whatever
  // it said.
  template <typename Body, typename Fail>
  [[nodiscard]] sluice_status call(const char* name, const Body& body, const Fail& fail) {
    sluice_status status = SLUICE_FAILED;
    {
      const Inside inside(*this, /*is_worker=*/true);
      const Loans::Call loan(loans_, name);
      status = body(*loan);
    }
    const auto breach = breach_.text();
    if (!breach) return status;
    told_ = true;
    blame(*breach, fail);
    return SLUICE_FAILED;
  }
  // The same for a call whose failures go to an outcome writer.
  template <typename Body>
  [[nodiscard]] sluice_status call(const char* name, const sluice_outcome_writer* failure, const Body& body) {
    return call(name, body, [failure](const sluice_outcome& outcome) { failure->fail(failure->host_data, &outcome); });
  }
  // Calls that are no [worker] ones: create, destroy, cancel.
  template <typename Body>
  auto aside(const Body& body) {
    const Inside inside(*this, /*is_worker=*/false);
    return body();
  }
  void closed() { closed_ = true; }
  // After destroy: only the plugin's own threads can still call.
  void destroyed();

  template <typename Fail>
  static void blame(const std::string& breach, const Fail& fail);

 private:
  struct HostCalls;
  // This thread is in a call of the plugin.
  class Inside {
   public:
    Inside(const CheckedInstance& instance, bool is_worker);
    Inside(const Inside&) = delete;
    Inside& operator=(const Inside&) = delete;
    ~Inside();

   private:
    const CheckedInstance* before_;
    bool was_worker_;
  };
  [[nodiscard]] bool may_call(const char* function, bool worker_only) noexcept;

  const sluice_host& host_;  // valid until destroyed()
  const std::string key_;
  sluice_host table_{};
  const sluice_host_splits* host_splits_ = nullptr;  // null: the host has none for this instance
  sluice_host_splits splits_table_{};
  const sluice_host_conditions* host_conditions_ = nullptr;
  sluice_host_conditions conditions_table_{};
  const sluice_host_poll_options* host_poll_options_ = nullptr;
  sluice_host_poll_options poll_options_table_{};
  const sluice_host_record_limit* host_record_limit_ = nullptr;
  sluice_host_record_limit record_limit_table_{};
  const sluice_host_blocks* host_blocks_ = nullptr;
  sluice_host_blocks blocks_table_{};
  const sluice_host_tables* host_tables_ = nullptr;
  sluice_host_tables tables_table_{};
  const sluice_host_lasting_conditions* host_lasting_ = nullptr;
  sluice_host_lasting_conditions lasting_table_{};
  const sluice_host_one_off* host_one_off_ = nullptr;
  sluice_host_one_off one_off_table_{};
  const sluice_host_secret_state* host_secret_state_ = nullptr;
  sluice_host_secret_state secret_state_table_{};
  const sluice_host_topic_copy* host_topic_copy_ = nullptr;
  sluice_host_topic_copy topic_copy_table_{};
  Breach breach_;
  Loans loans_{breach_};
  std::atomic<bool> closed_{false};
  std::atomic<bool> told_{false};  // the host knows of the breach
};

template <typename Fail>
void CheckedInstance::blame(const std::string& breach, const Fail& fail) {
  constexpr std::string_view kCode = "plugin.contract";
  constexpr std::string_view kHint = "--check-plugins found an ABI violation. Report this message to the plugin's author.";
  sluice_outcome outcome{};
  outcome.struct_size = sizeof outcome;
  outcome.outcome_class = SLUICE_CLASS_FATAL;
  outcome.scope = SLUICE_SCOPE_CONNECTOR;
  outcome.code = {kCode.data(), kCode.size()};
  outcome.text = {breach.data(), breach.size()};
  outcome.hint = {kHint.data(), kHint.size()};
  fail(outcome);
}

}  // namespace sluice::contract
