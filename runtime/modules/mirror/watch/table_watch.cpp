// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/watch/table_watch.hpp"

#include <algorithm>
#include <utility>

#include <pthread.h>

namespace sluice::app {
namespace {

constexpr std::chrono::seconds kMirrorLookInterval{1};
constexpr std::chrono::seconds kNoMirrorLookInterval{10};

}  // namespace

Result<std::uint16_t> TableWatch::start(http::Api& /*api*/, http::Router& router, const placement::Placer& placer) {
  placer_ = &placer;
  sources_.emplace(router, stop_.get_token());
  verify_.connect(router);
  if (!is_one_off_) thread_ = std::thread([this] { run(); });
  return 0;
}

void TableWatch::watch(const pipeline::DesiredState& desired) {
  verify_.watch(desired);
  const std::lock_guard lock(mutex_);
  desired_ = std::make_shared<const pipeline::DesiredState>(desired);
  desired_at_ = system_clock().monotonic();
  changed_.notify_all();
}

void TableWatch::stop() {
  request_stop();
  if (thread_.joinable()) thread_.join();
  verify_.join();
}

void TableWatch::run() {
  pthread_setname_np(pthread_self(), "sluice-tables");
  std::unique_lock lock(mutex_);
  while (!stop_.stop_requested()) {
    const auto checked = desired_;
    lock.unlock();
    std::ignore = check();
    lock.lock();
    const bool is_alert = std::ranges::any_of(sinks_, [](const auto& item) { return item.second.is_mirror(); }) ||
                          system_clock().monotonic() - desired_at_ < kNoMirrorLookInterval;
    changed_.wait_for(lock, stop_.get_token(), is_alert ? kMirrorLookInterval : kNoMirrorLookInterval, [&] { return desired_ != checked; });
  }
}

std::string TableWatch::check() {
  std::unique_lock lock(mutex_);
  const auto desired = desired_;
  lock.unlock();
  if (!desired) return {};
  SinkWatch::Surroundings around{.supervisor = supervisor_,
                                 .store = store_,
                                 .sources = *sources_,
                                 .desired = *desired,
                                 .sinks = placer_->peer_sinks(),
                                 .has_peers = placer_->has_peers(),
                                 .is_one_off = is_one_off_};
  std::map<std::string, const config::ConnectorConfig*> configs;
  for (const pipeline::DesiredConnector& connector : desired->connectors) {
    if (connector.config.type != config::ConnectorType::kSink) continue;
    configs[connector.config.key] = &connector.config;
    pipeline::KnownSink& sink = around.sinks.emplace_back(pipeline::KnownSink{.key = connector.config.key});
    for (const config::StreamConfig& stream : connector.config.streams) sink.streams.push_back(stream.name);
  }
  std::map<std::string, SinkWatch> present;
  std::map<std::string, std::vector<plugin::Condition>> conditions;
  std::string pending;
  const auto statuses = configs.empty() ? std::vector<pipeline::ConnectorStatus>() : supervisor_.glance();
  std::vector<std::pair<const SinkWatch*, const pipeline::ConnectorStatus*>> mirrors;
  for (const pipeline::ConnectorStatus& status : statuses) {
    const auto config = configs.find(status.key);
    if (config == configs.end() || stop_.stop_requested()) continue;
    if (auto known = sinks_.extract(status.key); known && known.mapped().config() == *config->second) present.insert(std::move(known));
    SinkWatch& sink = present.try_emplace(status.key, *config->second).first->second;
    sink.look(around, status);
    if (sink.is_pending()) pending = status.key + " (tables that it lacks)";
    if (sink.is_mirror()) conditions[status.key] = sink.conditions();
    if (sink.is_mirror() || sink.config().verify.interval.count() > 0) mirrors.emplace_back(&sink, &status);
  }
  verify_.tick(around, mirrors);
  sinks_ = std::move(present);
  lock.lock();
  conditions_ = std::move(conditions);
  return pending;
}

void TableWatch::amend(pipeline::ConnectorStatus& status) const {
  verify_.amend(status);
  const std::lock_guard lock(mutex_);
  if (const auto found = conditions_.find(status.key); found != conditions_.end())
    status.conditions.insert(status.conditions.end(), found->second.begin(), found->second.end());
}

}  // namespace sluice::app
