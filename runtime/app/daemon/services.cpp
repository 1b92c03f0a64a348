// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/services.hpp"

#include <ranges>
#include <utility>

#include "runtime/api/http/api_json.hpp"
#include "runtime/app/module.hpp"

namespace sluice::app {
namespace {

// The console takes a missing route for the Kafka back end.
void explain_absent_groups(http::Router& router) {
  if (!config::module_support().absent.contains("kafka_api")) return;
  router.add({.method = "GET", .pattern = "/api/v1/groups", .handler = [](const http::Request&) {
                return http::problem(config::absent_module_error("listing consumer groups", "kafka_api"));
              }});
}

// A sink that reports tables is a mirror, even if none of its settings needs the module.
void warn_of_unwatched_mirror(pipeline::ConnectorStatus& status) {
  if (status.type != config::ConnectorType::kSink || status.tables.empty() || !config::module_support().absent.contains("mirror")) return;
  const Error error = config::absent_module_error("finding the tables that this mirror lacks", "mirror");
  status.conditions.push_back(
      {.code = std::string(error.code()), .text = error.message(), .hint = std::string(error.explanation()), .since = status.since});
}

}  // namespace

void Services::create(const ServiceContext& context) {
  const std::lock_guard lock(mutex_);
  context_.emplace(context);
  for (const Module& each : modules()) {
    auto service = each.make_service != nullptr ? each.make_service(*context_) : nullptr;
    if (!service) continue;
    service->set_credentials(credentials_);
    entries_.push_back({std::move(service), each.port_file});
  }
}

void Services::destroy() {
  const std::lock_guard lock(mutex_);
  while (!entries_.empty()) entries_.pop_back();
}

void Services::add_routes(http::Api& api, http::Router& router) {
  for (const Entry& entry : entries_) entry.service->add_routes(api, router);
}

Result<void> Services::start(http::Api& api, http::Router& router, const placement::Placer& placer, const PublishPort& publish) {
  explain_absent_groups(router);
  for (const Entry& entry : entries_) {
    SLUICE_TRY(const std::uint16_t port, entry.service->start(api, router, placer));
    if (entry.port_file != nullptr) SLUICE_CHECK(publish(entry.port_file, port));
  }
  return {};
}

void Services::request_stop() {
  for (const Entry& entry : std::views::reverse(entries_)) entry.service->request_stop();
}

void Services::stop() {
  for (const Entry& entry : std::views::reverse(entries_)) entry.service->stop();
}

void Services::release_log() {
  for (const Entry& entry : std::views::reverse(entries_)) entry.service->release_log();
}

void Services::set_credentials(const http::Credentials& credentials) {
  const std::lock_guard lock(mutex_);
  credentials_ = credentials;
  for (const Entry& entry : entries_) entry.service->set_credentials(credentials);
}

void Services::watch(const pipeline::DesiredState& desired) {
  for (const Entry& entry : entries_) entry.service->watch(desired);
}

void Services::amend(pipeline::ConnectorStatus& status) const {
  for (const Entry& entry : entries_) entry.service->amend(status);
  warn_of_unwatched_mirror(status);
}

std::string Services::check() {
  for (const Entry& entry : entries_) {
    if (std::string pending = entry.service->check(); !pending.empty()) return pending;
  }
  return {};
}

}  // namespace sluice::app
