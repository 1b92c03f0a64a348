// SPDX-License-Identifier: Apache-2.0
// The host's side of the ABI: the table of services that a plugin calls.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/abi/host.h>
#include <sluice/abi/one_off.h>
#include <sluice/abi/secret_state.h>
#include <sluice/abi/topic_copy.h>
#include <sluice/connector/lasting_set.hpp>

#include "core/base/clock.hpp"
#include "core/base/random.hpp"
#include "runtime/plugin/conditions.hpp"
#include "runtime/plugin/outcome.hpp"
#include "runtime/plugin/table_set.hpp"

namespace sluice::plugin {

enum class LogLevel : std::uint8_t { kTrace, kDebug, kInfo, kWarn, kError };

// What the runtime does with a plugin's calls to its host. Implemented by the pipeline, shared with the instance: it lives as long as the
// plugin may call, which for an abandoned instance is for ever. Any thread, must not block, must not throw, must not call the instance.
class HostServices {
 public:
  virtual ~HostServices() = default;
  [[nodiscard]] virtual bool log_enabled(LogLevel level) = 0;
  // `message` is clean, cut and masked. `file` may be empty.
  virtual void log(LogLevel level, std::string_view file, std::uint32_t line, std::string_view message) = 0;
  // There is something to poll, or records were completed.
  virtual void wake() = 0;
  // The plugin waits by itself before it tries again.
  virtual void retrying(std::uint32_t attempt, std::chrono::milliseconds wait, const Outcome& error) = 0;
};

// A valid sluice_secret_request.
struct SecretRequest {
  std::int32_t operation = SLUICE_SECRET_READ;
  std::string name{};
  std::string expected{};
  std::string value{};
};
// The value that is stored after the request, or the reason for its failure.
using SecretResponse = std::expected<std::string, std::string>;

// A valid sluice_topic_copy_request.
struct TopicCopyRequest {
  std::uint32_t partitions = 1;
  std::string topic{};
  std::string kafka_name{};
  std::string configs{};
  std::string inherited_configs{};
};
// As sluice_topic_copy_response.
struct TopicCopyResponse {
  std::uint32_t partitions = 0;  // 0 if the request failed
  bool retry = false;
  std::string text{};
};

// The extensions that only a running connector has. An empty function is not offered. All may be called from any thread.
struct JobServices {
  // Serves sluice.lasting-conditions/1. The entry's texts are clean, cut and masked. Returns whether the operation succeeded.
  std::function<bool(std::int32_t operation, LastingEntry entry, sluice_lasting_status& status)> lasting{};
  // Serves sluice.one-off/1.
  std::function<void(bool finished)> set_finished{};
  // Serves sluice.secret-state/1.
  std::function<SecretResponse(const SecretRequest& request)> secret_state{};
  // Serves sluice.topic-copy/1.
  std::function<TopicCopyResponse(const TopicCopyRequest& request)> topic_copy{};
};

// What a plugin counts or measures of itself.
struct PluginMetric {
  std::string name;
  double value = 0;
  bool is_counter = false;                // else a gauge
  std::optional<std::uint32_t> worker{};  // a gauge of a connector with several instances: whose it is
  friend bool operator==(const PluginMetric&, const PluginMetric&) = default;
};

inline constexpr std::size_t kLogMessageBytesMax = 8192;
inline constexpr std::size_t kPluginMetricsMax = 256;  // per instance
inline constexpr std::size_t kPluginMetricNameBytesMax = 64;

// The table of one instance (or of a library's init, with an empty key and no services). Owns the plugin's metrics. At a fixed address
// until destroyed; table() may be called from any thread by the plugin.
class HostTable {
 public:
  struct Options {
    std::string connector_key;
    std::vector<std::string> secrets;
    std::shared_ptr<HostServices> services;  // null: logs, wake and retrying go nowhere
    Clock* clock = &system_clock();
    Random* random = &system_random();  // must be usable from any thread
    JobServices job{};
  };
  explicit HostTable(Options options);
  HostTable(const HostTable&) = delete;
  HostTable& operator=(const HostTable&) = delete;

  [[nodiscard]] const sluice_host* table() const { return &table_; }
  [[nodiscard]] const std::vector<std::string>& secrets() const { return options_.secrets; }
  [[nodiscard]] Clock& clock() const { return *options_.clock; }
  [[nodiscard]] const std::string& connector_key() const { return options_.connector_key; }

  // Answers get_extension for this id, both of them static or as long as the table. Before the plugin has the table.
  void offer(const char* id, const void* extension) { extensions_.emplace_back(id, extension); }

  // From now on the plugin's calls do nothing. For an instance that was abandoned: its late calls must not reach the runtime.
  void silence() { silent_.store(true, std::memory_order_release); }

  [[nodiscard]] ConditionSet& conditions() { return conditions_; }
  [[nodiscard]] TableSet& tables() { return tables_; }
  [[nodiscard]] std::vector<PluginMetric> metrics() const;
  struct MetricSample {
    std::string_view name;  // as long as the table
    std::int32_t kind = 0;
    std::uint64_t value = 0;  // of a gauge: the bits of the double
  };
  // In order of registration.
  [[nodiscard]] std::vector<MetricSample> samples() const;

 private:
  struct Metric {
    std::string name;
    std::int32_t kind = 0;
    std::atomic<std::uint64_t> counter{0};
    std::atomic<double> gauge{0};
  };
  struct Callbacks;

  [[nodiscard]] HostServices* services() const { return silent_.load(std::memory_order_acquire) ? nullptr : options_.services.get(); }
  [[nodiscard]] std::uint32_t register_metric(std::int32_t kind, std::string_view name);
  [[nodiscard]] Metric* metric_at(std::uint32_t handle);

  Options options_;
  ConditionSet conditions_{*options_.clock, options_.secrets};
  TableSet tables_{options_.secrets};
  sluice_host table_{};
  sluice_host_lasting_conditions lasting_table_{};
  sluice_host_one_off one_off_table_{};
  sluice_host_secret_state secret_state_table_{};
  sluice_host_topic_copy topic_copy_table_{};
  std::vector<std::pair<std::string_view, const void*>> extensions_;
  std::atomic<bool> silent_{false};
  std::mutex metrics_mutex_;           // registration
  std::unique_ptr<Metric[]> metrics_;  // kPluginMetricsMax of them; the first metric_count_ are registered and keep name and kind for ever
  std::atomic<std::size_t> metric_count_{0};
};

// Whether this host has the extension for connectors that require it.
[[nodiscard]] bool host_has_extension(std::string_view id);

}  // namespace sluice::plugin
