// SPDX-License-Identifier: Apache-2.0
#include <sluice/context.hpp>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>

#include <sluice/abi/lasting_conditions.h>
#include <sluice/abi/one_off.h>
#include <sluice/abi/secret_state.h>
#include <sluice/abi/tables.h>
#include <sluice/record.hpp>

#include "thunk.hpp"

namespace sluice {
namespace {

// Borrows the texts of `condition`.
sluice_condition abi_condition(const Condition& condition) {
  return {.struct_size = sizeof(sluice_condition),
          .severity = static_cast<std::int32_t>(condition.severity),
          .code = abi_text(condition.code),
          .subject = abi_text(condition.subject),
          .text = abi_text(condition.text),
          .hint = abi_text(condition.hint)};
}

const sluice_host_lasting_conditions* lasting_extension(const sluice_host& host) {
  return detail::host_extension<sluice_host_lasting_conditions>(host, SLUICE_EXTENSION_LASTING_CONDITIONS);
}

// Returns nothing if the request failed, or if the host lacks the extension.
std::optional<LastingStatus> request_lasting(const sluice_host& host, std::int32_t operation, const Condition& condition,
                                             const Occurrence& occurrence = {}) {
  const sluice_host_lasting_conditions* const lasting = lasting_extension(host);
  if (lasting == nullptr) return std::nullopt;
  const sluice_condition abi = abi_condition(condition);
  const sluice_lasting_request request{.struct_size = sizeof(sluice_lasting_request),
                                       .operation = operation,
                                       .condition = operation == SLUICE_LASTING_SYNC ? nullptr : &abi,
                                       .found_us = occurrence.found_us,
                                       .detail = abi_text(occurrence.detail)};
  sluice_lasting_status status{};
  status.struct_size = sizeof status;
  if (lasting->request(lasting->host_data, &request, &status) != SLUICE_OK) return std::nullopt;
  return LastingStatus{status.count, status.found_us, status.acknowledged_before_us, std::string(status.detail, status.detail_len)};
}

// Returns the value that is stored after the operation.
Secret request_secret(const sluice_host& host, std::int32_t operation, std::string_view name, const Secret& expected, const Secret& value) {
  const auto* const secrets = detail::host_extension<sluice_host_secret_state>(host, SLUICE_EXTENSION_SECRET_STATE);
  if (secrets == nullptr) {
    throw FatalError("secret_state.unavailable", "the connector needs its secret state, which this host does not provide",
                     {.hint = "only a running daemon of version 0.3 or later stores secret state"});
  }
  const sluice_secret_request request{.struct_size = sizeof(sluice_secret_request),
                                      .operation = operation,
                                      .name = abi_text(name),
                                      .expected = abi_text(expected.reveal()),
                                      .value = abi_text(value.reveal())};
  const auto response = std::make_unique<sluice_secret_response>();
  response->struct_size = sizeof *response;
  const bool succeeded = secrets->request(secrets->host_data, &request, response.get()) == SLUICE_OK;
  std::string text(response->text, response->len);
  if (!succeeded) throw ConnectorError("secret_state.failed", "cannot access the secret state \"" + std::string(name) + "\": " + text);
  return Secret(std::move(text));
}

}  // namespace

bool Context::log_enabled(LogLevel level) const {
  return host_->log_enabled(host_->host_data, static_cast<std::int32_t>(level)) != 0;
}

void Context::log(LogLevel level, std::string_view message, const std::source_location& where) const {
  host_->log(host_->host_data, static_cast<std::int32_t>(level), where.file_name(), where.line(), abi_text(message));
}

Counter Context::counter(std::string_view name, std::string_view help) const {
  return {*host_, host_->metric(host_->host_data, SLUICE_METRIC_COUNTER, abi_text(name), abi_text(help))};
}

Gauge Context::gauge(std::string_view name, std::string_view help) const {
  return {*host_, host_->metric(host_->host_data, SLUICE_METRIC_GAUGE, abi_text(name), abi_text(help))};
}

void Context::set_condition(const Condition& condition) const {
  const auto* const conditions = detail::host_extension<sluice_host_conditions>(*host_, SLUICE_EXTENSION_CONDITIONS);
  if (conditions == nullptr) return;
  const sluice_condition abi = abi_condition(condition);
  conditions->set(conditions->host_data, &abi);
}

void Context::clear_condition(std::string_view code, std::string_view subject) const {
  const auto* const conditions = detail::host_extension<sluice_host_conditions>(*host_, SLUICE_EXTENSION_CONDITIONS);
  if (conditions != nullptr) conditions->clear(conditions->host_data, abi_text(code), abi_text(subject));
}

LastingStatus Context::raise_condition(const Condition& condition, const Occurrence& occurrence) const {
  if (auto status = request_lasting(*host_, SLUICE_LASTING_RAISE, condition, occurrence)) return *std::move(status);
  set_condition(condition);
  return {.count = 1, .found_us = occurrence.found_us != 0 ? occurrence.found_us : wall_us(), .detail = occurrence.detail};
}

void Context::resolve_condition(std::string_view code, std::string_view subject) const {
  if (!request_lasting(*host_, SLUICE_LASTING_RESOLVE, {std::string(code), std::string(subject)})) clear_condition(code, subject);
}

LastingStatus Context::lasting_condition(std::string_view code, std::string_view subject) const {
  return request_lasting(*host_, SLUICE_LASTING_FIND, {std::string(code), std::string(subject)}).value_or(LastingStatus());
}

void Context::sync_conditions() const {
  if (lasting_extension(*host_) == nullptr || request_lasting(*host_, SLUICE_LASTING_SYNC, {})) return;
  throw ConnectorError("pipeline.conditions_not_stored", "the daemon cannot store the connector's conditions",
                       {.hint = "The daemon's log has the cause."});
}

Secret Context::secret_state(std::string_view name) const {
  return request_secret(*host_, SLUICE_SECRET_READ, name, {}, {});
}

bool Context::replace_secret_state(std::string_view name, const Secret& expected, const Secret& value) const {
  return request_secret(*host_, SLUICE_SECRET_REPLACE, name, expected, value).reveal() == value.reveal();
}

bool Context::is_one_off() const {
  return detail::host_extension<sluice_host_one_off>(*host_, SLUICE_EXTENSION_ONE_OFF) != nullptr;
}

void Context::set_finished(bool finished) const {
  const auto* const one_off = detail::host_extension<sluice_host_one_off>(*host_, SLUICE_EXTENSION_ONE_OFF);
  if (one_off != nullptr) one_off->set_finished(one_off->host_data, finished ? 1 : 0);
}

void Context::set_table(const TableStatus& table) const {
  const auto* const tables = detail::host_extension<sluice_host_tables>(*host_, SLUICE_EXTENSION_TABLES);
  if (tables == nullptr) return;
  const sluice_table_status abi{.struct_size = sizeof(sluice_table_status),
                                .reserved = table.needs_snapshot ? SLUICE_TABLE_NEEDS_SNAPSHOT : 0,
                                .name = abi_text(table.name),
                                .state = abi_text(table.state),
                                .rows_done = table.rows_done,
                                .rows_total = table.rows_total,
                                .lag_ms = table.lag_ms,
                                .text = abi_text(table.text),
                                .hint = abi_text(table.hint)};
  tables->set(tables->host_data, &abi);
}

void Context::remove_table(std::string_view name) const {
  const auto* const tables = detail::host_extension<sluice_host_tables>(*host_, SLUICE_EXTENSION_TABLES);
  if (tables != nullptr) tables->remove(tables->host_data, abi_text(name));
}

void Context::splits_changed() const {
  if (const sluice_host_splits* const splits = detail::host_splits(*host_)) splits->changed(splits->host_data);
}

void Context::retrying(std::uint32_t attempt, Duration wait, const Outcome& error) const {
  const sluice_outcome abi = detail::to_abi(error);
  host_->retrying(host_->host_data, attempt, static_cast<std::uint64_t>(std::max(wait, Duration{0}).count()), &abi);
}

void Context::wait_until_ns(std::uint64_t until_ns) const {
  throw_if_cancelled();
  // The host's clock may be one that a test moves: nobody tells when it has.
  constexpr std::uint64_t kLookAgainNs = 50'000'000;
  std::mutex mutex;
  std::condition_variable_any stopped;
  std::unique_lock lock(mutex);
  for (std::uint64_t now = monotonic_ns(); now < until_ns; now = monotonic_ns()) {
    stopped.wait_for(lock, stop(), std::chrono::nanoseconds(std::min(until_ns - now, kLookAgainNs)), [] { return false; });
    throw_if_cancelled();
  }
}

}  // namespace sluice
