// SPDX-License-Identifier: Apache-2.0
// What sink and source thunks share: nothing that an author throws may leave a function of the ABI.
#pragma once

#include <array>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include <sluice/abi/outcome.h>
#include <sluice/abi/splits.h>
#include <sluice/context.hpp>
#include <sluice/outcome.hpp>
#include <sluice/record.hpp>

namespace sluice::detail {

// Returns null if the host lacks the extension.
template <typename Table>
[[nodiscard]] const Table* host_extension(const sluice_host& host, const char* id) {
  return static_cast<const Table*>(host.get_extension(host.host_data, id));
}

// Null: the host knows no splits.
[[nodiscard]] inline const sluice_host_splits* host_splits(const sluice_host& host) {
  return host_extension<sluice_host_splits>(host, SLUICE_EXTENSION_SPLITS);
}

// Borrows the texts of `from`.
[[nodiscard]] inline sluice_outcome to_abi(const Outcome& from) {
  sluice_outcome out{};
  out.struct_size = sizeof out;
  out.outcome_class = static_cast<std::uint16_t>(from.outcome_class);
  out.scope = static_cast<std::uint16_t>(from.scope);
  out.http_status = from.http_status;
  out.retry_after_ms = from.retry_after.count();
  out.code = abi_text(from.code);
  out.text = abi_text(from.text);
  out.hint = abi_text(from.hint);
  out.pointer = abi_text(from.pointer);
  return out;
}

[[nodiscard]] inline sluice_outcome plain_outcome(OutcomeClass outcome_class, std::string_view code, std::string_view text) {
  sluice_outcome out{};
  out.struct_size = sizeof out;
  out.outcome_class = static_cast<std::uint16_t>(outcome_class);
  out.scope = static_cast<std::uint16_t>(OutcomeScope::kConnector);
  out.code = abi_text(code);
  out.text = abi_text(text);
  return out;
}

// Only write can attribute an error to a record. An error of scope record from any other call becomes one that the host retries.
[[nodiscard]] inline sluice_outcome as_call_failure(sluice_outcome outcome) {
  if (outcome.scope != SLUICE_SCOPE_RECORD) return outcome;
  outcome.scope = SLUICE_SCOPE_CONNECTOR;
  if (outcome.outcome_class == SLUICE_CLASS_PERMANENT || outcome.outcome_class == SLUICE_CLASS_AMBIGUOUS) {
    outcome.outcome_class = SLUICE_CLASS_TRANSIENT;
  }
  return outcome;
}

// Inside a catch block: writes "uncaught TYPE in CALL: WHAT" into `buffer`. It works without free memory too.
[[nodiscard]] std::string_view describe_uncaught(const char* call_name, const char* what, std::span<char> buffer) noexcept;

// Inside a catch block: whether the exception is a std::exception that is neither an OutcomeError nor an evident programming error.
[[nodiscard]] bool is_library_exception() noexcept;

// Inside a catch block: the exception, of any type, as the connector error plugin.library_error.
[[nodiscard]] ConnectorError library_error(const char* call_name);

// Inside a catch block: tells `report` what was thrown, without allocating. Once the host has cancelled, every failure is a consequence of
// that.
template <typename Report>
void report_thrown(const char* call_name, bool cancelled, Report&& report) noexcept {
  if (cancelled) return report(plain_outcome(OutcomeClass::kCancelled, "cancelled", "the host cancelled the call"));
  std::array<char, 2048> text{};
  try {
    throw;
  } catch (const OutcomeError& error) {
    report(to_abi(error.outcome()));
  } catch (const std::exception& error) {
    report(plain_outcome(OutcomeClass::kFatal, "plugin.exception", describe_uncaught(call_name, error.what(), text)));
  } catch (...) {
    report(plain_outcome(OutcomeClass::kFatal, "plugin.exception", describe_uncaught(call_name, "not a std::exception", text)));
  }
}

// Runs one [worker] call of an instance. After cancel only what closes is run.
template <typename Body, typename Report>
sluice_status guarded(const char* call_name, Context& context, const sluice_call& call, Body&& body, Report&& report) noexcept {
  try {
    context.begin_call(call);
    context.throw_if_cancelled();
    body();
    return SLUICE_OK;
  } catch (...) {
    report_thrown(call_name, context.cancelled(), report);
    return SLUICE_FAILED;
  }
}

// Runs `body`, and rethrows a client library's exception as a connector error. It also stores that error in `remembered`, unless null.
template <typename Body>
void with_library_errors(const char* call_name, Body&& body, std::optional<Outcome>* remembered = nullptr) {
  try {
    body();
  } catch (...) {
    if (!is_library_exception()) throw;
    if (remembered != nullptr) *remembered = library_error(call_name).outcome();
    throw library_error(call_name);
  }
}

struct Registration;

// Runs `open`, which makes and opens a new connector object, until it succeeds or the connector's policy gives up.
void open_with_retries(const Registration& registration, std::string_view config_json, const Context& context,
                       const std::function<void()>& open);

// Inside that `open`: keeps the object alive until the last attempt, so that the next attempt can find it.
void keep_while_opening(std::shared_ptr<void> shared);

// The report of a call whose failures go to an outcome writer.
[[nodiscard]] inline auto report_to(const sluice_outcome_writer* writer) {
  return [writer](const sluice_outcome& outcome) noexcept {
    const sluice_outcome failure = as_call_failure(outcome);
    writer->fail(writer->host_data, &failure);
  };
}

}  // namespace sluice::detail
