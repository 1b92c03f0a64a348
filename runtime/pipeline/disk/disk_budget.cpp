// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/disk/disk_budget.hpp"

#include <pthread.h>
#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

#include <fmt/format.h>

#include "runtime/base/logging.hpp"

namespace sluice::pipeline {
namespace {

constexpr std::chrono::milliseconds kBudgetIntervalMin = std::chrono::seconds(1);
constexpr std::chrono::milliseconds kBudgetIntervalMax = std::chrono::seconds(20);
constexpr std::chrono::seconds kBudgetCheckWait{1};
constexpr std::chrono::hours kFreeingLogInterval{1};
constexpr std::uint64_t kBytesBetweenChecksMin = 256U << 10;
constexpr std::uint64_t kBytesBetweenChecksMax = 1ULL << 40;

struct UsedVolume {
  VolumeSpace space{};
  std::vector<const DiskUser*> users{};
};

// The jobs of a job set have their own data directories, which can be on different volumes.
std::map<dev_t, UsedVolume> volumes_of(const std::vector<DiskUser>& users) {
  std::map<dev_t, UsedVolume> volumes;
  for (const DiskUser& user : users) {
    struct stat directory{};
    if (::stat(user.data_dir.c_str(), &directory) != 0) continue;
    UsedVolume& volume = volumes[directory.st_dev];
    volume.users.push_back(&user);
    if (volume.users.size() > 1) continue;
    std::error_code error;
    const std::filesystem::space_info space = std::filesystem::space(user.data_dir, error);
    if (!error) volume.space = {.free = space.available, .total = space.capacity};
  }
  return volumes;
}

std::string budget_hint(const Holding& holding) {
  const std::string topic = client::to_string(holding.largest);
  std::string remedy = fmt::format("Topic {0} keeps delivered records. Lower its limit with `sluice topic retention {0}`", topic);
  if (!holding.dead_letters_of.empty()) {
    remedy = fmt::format("The most is dead letters. Inspect them with `sluice dlq list {0}`, and delete them with `sluice dlq purge {0}`",
                         holding.dead_letters_of);
  } else if (!holding.lagging_sink.empty()) {
    remedy = fmt::format("Sink '{0}' is behind in topic {1}. Run `sluice why {0}` and fix it, or purge it if it will not return",
                         holding.lagging_sink, topic);
  }
  return remedy + ". More disk space also helps. The source then resumes by itself.";
}

plugin::Condition budget_condition(const DiskUser& user, const Holding& holding, const VolumeSpace& space, TimestampUs since) {
  return {.code = std::string(kDiskBudgetCode),
          .subject = "",
          .severity = plugin::Severity::kError,
          .text = fmt::format("{} holds {} MiB of a disk with {} MiB free, and reads no more input so that the others can continue",
                              user.name, holding.bytes >> 20U, space.free >> 20U),
          .hint = budget_hint(holding),
          .since = since};
}

}  // namespace

void DiskBudget::watch(const DesiredState& desired) {
  Connectors connectors;
  for (const DesiredConnector& connector : desired.connectors) {
    const config::ConnectorConfig& config = connector.config;
    const std::string key = options_.running_key(config);
    if (config.type == config::ConnectorType::kSink) {
      connectors.sinks.emplace_back(to_known_sink(config)).key = key;
      continue;
    }
    const bool is_job = !config.loaded.job.empty();
    const std::string name = is_job ? fmt::format("job '{}'", config.loaded.job) : fmt::format("source '{}'", key);
    auto user = std::ranges::find(connectors.users, name, &DiskUser::name);
    if (user == connectors.users.end()) {
      const std::filesystem::path own_dir = config.loaded.job_data_dir;
      user = connectors.users.insert(user, {.name = name, .is_job = is_job, .data_dir = own_dir.empty() ? options_.data_dir : own_dir});
    }
    // A whole configuration is large, and has secrets.
    config::ConnectorConfig& source = user->sources.emplace_back();
    source.key = key;
    source.streams = config.streams;
  }
  const std::lock_guard lock(mutex_);
  connectors_ = std::make_shared<const Connectors>(std::move(connectors));
  ++checks_requested_;
  if (!is_stopped_ && !thread_.joinable()) thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
  changed_.notify_all();
}

void DiskBudget::count(std::uint64_t bytes) {
  const auto counted = static_cast<std::int64_t>(bytes);
  if (bytes_until_check_.fetch_sub(counted, std::memory_order_relaxed) > counted) return;
  std::unique_lock lock(mutex_);
  if (is_stopped_ || !connectors_) return;
  const std::uint64_t request = ++checks_requested_;
  changed_.notify_all();
  if (changed_.wait_for(lock, kBudgetCheckWait, [&] { return is_stopped_ || checks_served_ >= request; })) return;
  // The check waits for a partition that is unavailable. It must not delay every append to the others.
  bytes_until_check_ = kBytesBetweenChecksMax;
}

std::optional<plugin::Condition> DiskBudget::reason_to_wait(const std::string& source) const {
  if (!has_waits_) return std::nullopt;
  const std::lock_guard lock(mutex_);
  const auto found = waits_.find(source);
  return found == waits_.end() ? std::nullopt : std::optional(found->second);
}

void DiskBudget::request_stop() {
  const std::lock_guard lock(mutex_);
  is_stopped_ = true;
  thread_.request_stop();
  changed_.notify_all();
}

void DiskBudget::join() {
  request_stop();
  if (thread_.joinable()) thread_.join();
}

void DiskBudget::run(const std::stop_token& stop) {
  pthread_setname_np(pthread_self(), "sluice-disk");
  std::unique_lock lock(mutex_);
  while (!stop.stop_requested()) {
    const std::shared_ptr<const Connectors> connectors = connectors_;
    const std::uint64_t request = checks_requested_;
    lock.unlock();
    const NextCheck next = check(*connectors);
    lock.lock();
    bytes_until_check_ = static_cast<std::int64_t>(next.bytes);
    checks_served_ = request;
    changed_.notify_all();
    changed_.wait_for(lock, stop, next.interval, [&] { return checks_requested_ != request; });
  }
}

DiskBudget::NextCheck DiskBudget::check(const Connectors& connectors) {
  Waits waits;
  NextCheck next{kBytesBetweenChecksMax, kBudgetIntervalMax};
  for (const auto& [device, volume] : volumes_of(connectors.users)) {
    if (volume.space.total == 0) continue;
    // Every member stores every partition. One short member is a reason to free records, but the cluster can write without it.
    std::vector<std::uint64_t> members = options_.peer_free_bytes ? options_.peer_free_bytes() : std::vector<std::uint64_t>();
    members.push_back(volume.space.free);
    const VolumeSpace least{.free = std::ranges::min(members), .total = volume.space.total};
    const VolumeSpace majority{.free = free_on_majority(members), .total = volume.space.total};
    next.bytes = std::min(next.bytes, std::max(std::min(majority.usable_bytes(), majority.headroom()) / 8, kBytesBetweenChecksMin));
    // Sinks, clients and other programs write without count(), at up to a MiB per millisecond.
    next.interval = std::clamp(std::chrono::milliseconds(least.ample_bytes() >> 20U), kBudgetIntervalMin, next.interval);
    if (!least.is_short()) continue;
    // After a failure the last result stands, and the next check tries again.
    if (!relieve(majority, volume.users, connectors.sinks, waits)) return next;
  }
  const std::lock_guard lock(mutex_);
  waits_ = std::move(waits);
  has_waits_ = !waits_.empty();
  return next;
}

Result<void> DiskBudget::relieve(VolumeSpace space, const std::vector<const DiskUser*>& users, std::vector<KnownSink> sinks, Waits& waits) {
  for (KnownSink& sink : options_.peer_sinks ? options_.peer_sinks() : std::vector<KnownSink>()) {
    if (std::ranges::count(sinks, sink.key, &KnownSink::key) == 0) sinks.push_back(std::move(sink));
  }
  SLUICE_TRY(auto topics, options_.store.topics.list_topics());
  Holdings log(options_.store, std::move(topics), std::move(sinks), options_.read_groups);
  std::vector<std::pair<const DiskUser*, Holding>> holdings;
  for (const DiskUser* user : users) {
    SLUICE_TRY(Holding holding, log.free_and_measure(*user));
    // The files are removed after a checkpoint, which can take until the next check.
    space.free += holding.freed_bytes;
    const std::string message = "disk space is short: jobs delete their delivered records before retention would";
    if (holding.freed_bytes > 0 && is_news(message)) logging::Logger().info("{}", message);
    holdings.emplace_back(user, std::move(holding));
  }
  std::ranges::sort(holdings, std::greater(), [](const auto& entry) { return entry.second.bytes; });
  std::vector<std::uint64_t> held;
  held.reserve(holdings.size());
  for (const auto& entry : holdings) held.push_back(entry.second.bytes);
  for (std::size_t i = 0; i < holdings.size(); ++i) {
    auto& [user, holding] = holdings[i];
    // At the lower limit of a waiting job, so that a job whose sinks keep up is not paused first.
    if (holding.histories.empty() || !exceeds_budget(space, holding.bytes, held, /*is_waiting=*/true)) continue;
    const std::uint64_t freed = std::min(holding.bytes, log.shorten(holding, space.missing_bytes()));
    held[i] = holding.bytes -= freed;
    space.free += freed;
    const std::string message = fmt::format(
        "disk space is short: {} deletes its oldest delivered records before its retention would; add space or lower its retention",
        user->name);
    if (is_news(message)) logging::Logger().warn("{}", message);
  }
  for (const auto& [user, holding] : holdings) {
    const auto before = reason_to_wait(user->sources.front().key);
    if (!exceeds_budget(space, holding.bytes, held, before.has_value())) continue;
    const plugin::Condition condition = budget_condition(*user, holding, space, before ? before->since : system_clock().wall());
    for (const config::ConnectorConfig& source : user->sources) waits.emplace(source.key, condition);
  }
  return {};
}

bool DiskBudget::is_news(const std::string& message) {
  if (const Clock::Monotonic now = system_clock().monotonic(); logged_.empty() || now - logged_since_ >= kFreeingLogInterval) {
    logged_.clear();
    logged_since_ = now;
  }
  return logged_.insert(message).second;
}

}  // namespace sluice::pipeline
