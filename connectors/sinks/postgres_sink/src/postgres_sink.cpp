// SPDX-License-Identifier: Apache-2.0
#include "postgres_sink.hpp"

#include <memory>
#include <utility>

#include <fmt/format.h>

#include "suspended_objects.hpp"

namespace sluice::postgres {
namespace {

constexpr Duration kClosingValidationTime{15'000};  // half of the default shutdown deadline

// Saves most jobs a new connection. False in doubt.
bool has_nothing_suspended(sql::Session* session) {
  auto* const own = dynamic_cast<SinkSession*>(session);
  try {
    return own != nullptr && !has_suspended_table(own->connection());
  } catch (const ConnectorError&) {
    return false;
  }
}

}  // namespace

void PostgresSink::assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) {
  SqlSink::assign(parts, resume_next);
  was_assigned_ = true;
}

// Each worker restores everything. One that still writes suspends its tables again, and restores them when it closes.
void PostgresSink::close() {
  std::unique_ptr<sql::Session> session = stop();
  if (!std::exchange(was_assigned_, false) || config_.mode != Mode::kCdc || !host_.is_one_off()) return;
  if (has_nothing_suspended(session.get())) return;
  session.reset();
  Connection sql(config_, host_);
  sql.set_up(Workload::kAction);
  SuspendedObjects objects(sql, host_);
  SuspendedObjects::Problems problems = objects.restore();
  if (problems.empty() && config_.check_foreign_keys) problems = objects.validate(deadline_after(host_, kClosingValidationTime));
  for (const auto& [text, hint] : problems) host_.log(LogLevel::kWarn, fmt::format("{}. {}", text, hint));
}

}  // namespace sluice::postgres
