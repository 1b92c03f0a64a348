// SPDX-License-Identifier: Apache-2.0
#include "runtime/plugin/host_table.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <utility>

#include <fmt/format.h>
#include <sluice/abi/actions.h>
#include <sluice/abi/async_complete.h>
#include <sluice/abi/blocks.h>
#include <sluice/abi/poll_options.h>
#include <sluice/abi/record_limit.h>
#include <sluice/abi/rejection.h>
#include <sluice/abi/splits.h>
#include <sluice/abi/version.h>
#include <sluice/utf8.hpp>

#include "runtime/base/text.hpp"

namespace sluice::plugin {

namespace {

constexpr std::size_t kLogFileBytesMax = 256;

// An unknown level of a newer plugin is shown rather than lost.
LogLevel log_level(std::int32_t level) {
  return level >= SLUICE_LOG_TRACE && level <= SLUICE_LOG_ERROR ? static_cast<LogLevel>(level) : LogLevel::kWarn;
}

bool is_metric_name(std::string_view name) {
  if (name.empty() || name.size() > kPluginMetricNameBytesMax || (name[0] >= '0' && name[0] <= '9')) return false;
  return std::ranges::all_of(name, [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_'; });
}

std::expected<SecretRequest, std::string> read_secret_request(const sluice_secret_request* request) {
  if (request == nullptr || request->struct_size < sizeof *request) return std::unexpected("the request is null or too small");
  if (request->operation != SLUICE_SECRET_READ && request->operation != SLUICE_SECRET_REPLACE) return std::unexpected("unknown operation");
  const auto name = read_text(request->name);
  if (!name || name->empty() || name->size() > SLUICE_SECRET_NAME_MAX_BYTES || !is_utf8(*name)) {
    return std::unexpected(fmt::format("a name must be UTF-8 of 1 to {} bytes", SLUICE_SECRET_NAME_MAX_BYTES));
  }
  const auto expected = read_text(request->expected);
  const auto value = read_text(request->value);
  if (!expected || !value || std::max(expected->size(), value->size()) > SLUICE_SECRET_VALUE_MAX_BYTES || !is_utf8(*value)) {
    return std::unexpected(fmt::format("a value must be UTF-8 of at most {} bytes", SLUICE_SECRET_VALUE_MAX_BYTES));
  }
  return SecretRequest{request->operation, std::string(*name), std::string(*expected), std::string(*value)};
}

std::optional<TopicCopyRequest> read_topic_copy_request(const sluice_topic_copy_request* request) {
  if (request == nullptr || request->struct_size < sizeof *request || request->partitions == 0) return std::nullopt;
  const auto topic = read_text(request->topic);
  const auto kafka_name = read_text(request->kafka_name);
  const auto configs = read_text(request->configs);
  const auto inherited = read_text(request->inherited_configs);
  if (!topic || !kafka_name || !configs || !inherited || topic->size() > SLUICE_TOPIC_NAME_MAX_BYTES ||
      kafka_name->size() > SLUICE_TOPIC_COPY_NAME_MAX_BYTES ||
      std::max(configs->size(), inherited->size()) > SLUICE_TOPIC_COPY_CONFIGS_MAX_BYTES) {
    return std::nullopt;
  }
  return TopicCopyRequest{request->partitions, std::string(*topic), std::string(*kafka_name), std::string(*configs),
                          std::string(*inherited)};
}

}  // namespace

// Every function is noexcept: nothing may unwind through the plugin's frames.
struct HostTable::Callbacks {
  static HostTable& of(void* host_data) { return *static_cast<HostTable*>(host_data); }

  static std::int32_t log_enabled(void* host_data, std::int32_t level) noexcept {
    HostServices* services = of(host_data).services();
    return services != nullptr && services->log_enabled(log_level(level)) ? 1 : 0;
  }
  static void log(void* host_data, std::int32_t level, const char* file, std::uint32_t line, sluice_text message) noexcept {
    HostTable& host = of(host_data);
    HostServices* services = host.services();
    if (services == nullptr || !services->log_enabled(log_level(level))) return;
    const std::string from = file == nullptr ? std::string() : clean_text(file, kLogFileBytesMax);
    const std::string_view raw = read_text(message).value_or("(a log message that has a length but no bytes)");
    services->log(log_level(level), from, line, clean_text(raw, kLogMessageBytesMax, host.secrets()));
  }
  static std::uint32_t metric(void* host_data, std::int32_t kind, sluice_text name, sluice_text) noexcept {
    return of(host_data).register_metric(kind, read_text(name).value_or(""));
  }
  static void counter_add(void* host_data, std::uint32_t handle, std::uint64_t delta) noexcept {
    Metric* metric = of(host_data).metric_at(handle);
    if (metric != nullptr && metric->kind == SLUICE_METRIC_COUNTER) metric->counter.fetch_add(delta, std::memory_order_relaxed);
  }
  static void gauge_set(void* host_data, std::uint32_t handle, double value) noexcept {
    if (!std::isfinite(value)) return;  // no JSON could carry it
    Metric* metric = of(host_data).metric_at(handle);
    if (metric != nullptr && metric->kind == SLUICE_METRIC_GAUGE) metric->gauge.store(value, std::memory_order_relaxed);
  }
  static void wake(void* host_data) noexcept {
    if (HostServices* services = of(host_data).services()) services->wake();
  }
  static void retrying(void* host_data, std::uint32_t attempt, std::uint64_t wait_ms, const sluice_outcome* error) noexcept {
    HostTable& host = of(host_data);
    constexpr auto kWaitMsMax = static_cast<std::uint64_t>(kRetryAfterMax.count());
    const auto wait = std::chrono::milliseconds(static_cast<std::int64_t>(std::min(wait_ms, kWaitMsMax)));
    if (HostServices* services = host.services()) services->retrying(attempt, wait, read_outcome(error, host.secrets()));
  }
  static std::uint64_t monotonic_ns(void* host_data) noexcept {
    return static_cast<std::uint64_t>(of(host_data).clock().monotonic().count());
  }
  static std::int64_t wall_us(void* host_data) noexcept { return of(host_data).clock().wall().value(); }
  static std::uint64_t random(void* host_data) noexcept { return of(host_data).options_.random->next(); }
  static sluice_status lasting(void* host_data, const sluice_lasting_request* request, sluice_lasting_status* status) noexcept {
    HostTable& host = of(host_data);
    if (host.silent_ || request == nullptr || request->struct_size < sizeof *request) return SLUICE_FAILED;
    if (status == nullptr || status->struct_size < sizeof *status) return SLUICE_FAILED;
    if (request->operation < SLUICE_LASTING_FIND || request->operation > SLUICE_LASTING_SYNC || request->found_us < 0) return SLUICE_FAILED;
    LastingEntry entry;
    if (request->operation != SLUICE_LASTING_SYNC) {
      std::optional<Condition> condition = host.conditions_.read(request->condition);
      if (!condition) return SLUICE_FAILED;
      entry = {.code = std::move(condition->code),
               .subject = std::move(condition->subject),
               .severity = static_cast<std::int32_t>(condition->severity),
               .text = std::move(condition->text),
               .hint = std::move(condition->hint),
               .detail = clean_text(mask_data(read_text(request->detail).value_or(""), host.secrets()), SLUICE_LASTING_DETAIL_MAX_BYTES),
               .found_us = request->found_us};
    }
    return host.options_.job.lasting(request->operation, std::move(entry), *status) ? SLUICE_OK : SLUICE_FAILED;
  }
  static sluice_status secret_state(void* host_data, const sluice_secret_request* request, sluice_secret_response* response) noexcept {
    if (response == nullptr || response->struct_size < sizeof *response) return SLUICE_FAILED;
    const HostTable& host = of(host_data);
    SecretResponse result = std::unexpected("the daemon has closed the connector");
    if (!host.silent_) {
      const auto valid = read_secret_request(request);
      result = valid ? host.options_.job.secret_state(*valid) : std::unexpected(valid.error());
    }
    response->len = static_cast<std::uint32_t>((result ? *result : result.error()).copy(response->text, sizeof response->text));
    return result ? SLUICE_OK : SLUICE_FAILED;
  }
  static sluice_status topic_copy(void* host_data, const sluice_topic_copy_request* request,
                                  sluice_topic_copy_response* response) noexcept {
    if (response == nullptr || response->struct_size < sizeof *response) return SLUICE_FAILED;
    const HostTable& host = of(host_data);
    TopicCopyResponse result{.text = "the daemon has closed the connector"};
    if (!host.silent_) {
      const auto valid = read_topic_copy_request(request);
      result = valid ? host.options_.job.topic_copy(*valid)
                     : TopicCopyResponse{.text = "the description has no partitions, or a text that is null or too long"};
    }
    response->partitions = result.partitions;
    response->retry = result.retry ? 1 : 0;
    response->len = static_cast<std::uint32_t>(result.text.copy(response->text, sizeof response->text));
    return result.partitions > 0 ? SLUICE_OK : SLUICE_FAILED;
  }
  static void set_finished(void* host_data, std::int32_t finished) noexcept {
    if (!of(host_data).silent_) of(host_data).options_.job.set_finished(finished != 0);
  }
  static const void* get_extension(void* host_data, const char* id) noexcept {
    if (id == nullptr) return nullptr;
    const auto& extensions = of(host_data).extensions_;
    const auto found = std::ranges::find(extensions, std::string_view(id), [](const auto& extension) { return extension.first; });
    return found == extensions.end() ? nullptr : found->second;
  }
};

HostTable::HostTable(Options options) : options_(std::move(options)), metrics_(std::make_unique<Metric[]>(kPluginMetricsMax)) {
  table_.struct_size = sizeof table_;
  table_.abi_minor = SLUICE_ABI_MINOR;
  table_.host_data = this;
  table_.name = "sluice";
  table_.version = SLUICE_VERSION_TEXT;
  table_.build_id = SLUICE_ABI_BUILD_ID;
  table_.connector_key = {options_.connector_key.data(), options_.connector_key.size()};
  table_.log_enabled = &Callbacks::log_enabled;
  table_.log = &Callbacks::log;
  table_.metric = &Callbacks::metric;
  table_.counter_add = &Callbacks::counter_add;
  table_.gauge_set = &Callbacks::gauge_set;
  table_.wake = &Callbacks::wake;
  table_.retrying = &Callbacks::retrying;
  table_.monotonic_ns = &Callbacks::monotonic_ns;
  table_.wall_us = &Callbacks::wall_us;
  table_.random = &Callbacks::random;
  table_.get_extension = &Callbacks::get_extension;
  offer(SLUICE_EXTENSION_CONDITIONS, conditions_.table());
  offer(SLUICE_EXTENSION_TABLES, tables_.table());
  lasting_table_ = {.struct_size = sizeof lasting_table_, .reserved = 0, .host_data = this, .request = &Callbacks::lasting};
  if (options_.job.lasting) offer(SLUICE_EXTENSION_LASTING_CONDITIONS, &lasting_table_);
  one_off_table_ = {.struct_size = sizeof one_off_table_, .reserved = 0, .host_data = this, .set_finished = &Callbacks::set_finished};
  if (options_.job.set_finished) offer(SLUICE_EXTENSION_ONE_OFF, &one_off_table_);
  secret_state_table_ = {.struct_size = sizeof secret_state_table_, .reserved = 0, .host_data = this, .request = &Callbacks::secret_state};
  if (options_.job.secret_state) offer(SLUICE_EXTENSION_SECRET_STATE, &secret_state_table_);
  topic_copy_table_ = {.struct_size = sizeof topic_copy_table_, .reserved = 0, .host_data = this, .prepare = &Callbacks::topic_copy};
  if (options_.job.topic_copy) offer(SLUICE_EXTENSION_TOPIC_COPY, &topic_copy_table_);
}

std::uint32_t HostTable::register_metric(std::int32_t kind, std::string_view name) {
  if (!is_metric_name(name) || (kind != SLUICE_METRIC_COUNTER && kind != SLUICE_METRIC_GAUGE)) return 0;
  const std::lock_guard lock(metrics_mutex_);
  const std::size_t count = metric_count_.load();
  for (std::size_t i = 0; i < count; ++i) {
    if (metrics_[i].name == name) return metrics_[i].kind == kind ? static_cast<std::uint32_t>(i + 1) : 0;
  }
  if (count == kPluginMetricsMax) return 0;
  metrics_[count].name = name;
  metrics_[count].kind = kind;
  metric_count_.store(count + 1, std::memory_order_release);
  return static_cast<std::uint32_t>(count + 1);
}

HostTable::Metric* HostTable::metric_at(std::uint32_t handle) {
  return handle == 0 || handle > metric_count_.load(std::memory_order_acquire) ? nullptr : &metrics_[handle - 1];
}

std::vector<HostTable::MetricSample> HostTable::samples() const {
  std::vector<MetricSample> out;
  const std::size_t count = metric_count_.load(std::memory_order_acquire);
  for (std::size_t i = 0; i < count; ++i) {
    const Metric& metric = metrics_[i];
    const bool counter = metric.kind == SLUICE_METRIC_COUNTER;
    out.push_back({metric.name, metric.kind, counter ? metric.counter.load() : std::bit_cast<std::uint64_t>(metric.gauge.load())});
  }
  return out;
}

std::vector<PluginMetric> HostTable::metrics() const {
  std::vector<PluginMetric> out;
  for (const MetricSample& sample : samples()) {
    const bool counter = sample.kind == SLUICE_METRIC_COUNTER;
    out.push_back({.name = std::string(sample.name),
                   .value = counter ? static_cast<double>(sample.value) : std::bit_cast<double>(sample.value),
                   .is_counter = counter});
  }
  return out;
}

bool host_has_extension(std::string_view id) {
  return id == SLUICE_EXTENSION_ASYNC_COMPLETE || id == SLUICE_EXTENSION_SPLITS || id == SLUICE_EXTENSION_CONDITIONS ||
         id == SLUICE_EXTENSION_POLL_OPTIONS || id == SLUICE_EXTENSION_TABLES || id == SLUICE_EXTENSION_RECORD_LIMIT ||
         id == SLUICE_EXTENSION_ACTIONS || id == SLUICE_EXTENSION_LASTING_CONDITIONS || id == SLUICE_EXTENSION_ONE_OFF ||
         id == SLUICE_EXTENSION_SECRET_STATE || id == SLUICE_EXTENSION_TOPIC_COPY || id == SLUICE_EXTENSION_BLOCKS ||
         id == SLUICE_EXTENSION_REJECTION;
}

}  // namespace sluice::plugin
