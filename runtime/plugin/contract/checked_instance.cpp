// SPDX-License-Identifier: Apache-2.0
#include "runtime/plugin/contract/checked_instance.hpp"

#include <algorithm>
#include <mutex>
#include <string_view>
#include <utility>
#include <vector>

#include "runtime/base/crash_handler.hpp"
#include "runtime/base/logging.hpp"

#include <sluice/abi/rejection.h>

namespace sluice::contract {
namespace {

// Of this thread; null: none.
constinit thread_local const CheckedInstance* inside = nullptr;
constinit thread_local bool inside_worker = false;

// Every instance that was destroyed. Reachable, so that no leak check reports them.
struct Past {
  std::mutex mutex;
  std::vector<CheckedInstance*> instances;
};
Past& past() {
  static auto* const all = new Past();
  return *all;
}

// The name of a host function as a template argument.
struct Name {
  template <std::size_t kSize>
  constexpr Name(const char (&from)[kSize]) {  // NOLINT(google-explicit-constructor): so that a literal will do
    std::copy_n(from, kSize, text);
  }
  char text[16]{};
};

}  // namespace

struct CheckedInstance::HostCalls {
  template <auto kFunction, Name kName>
  struct Checked;
  template <typename Result, typename... Arguments, Result (*sluice_host::*kFunction)(void*, Arguments...), Name kName>
  struct Checked<kFunction, kName> {
    static Result call(void* host_data, Arguments... arguments) noexcept {
      auto& instance = *static_cast<CheckedInstance*>(host_data);
      constexpr bool kWorkerOnly = std::string_view(kName.text) == "retrying";
      if (!instance.may_call(kName.text, kWorkerOnly)) return Result();
      return (instance.host_.*kFunction)(instance.host_.host_data, arguments...);
    }
  };
  template <auto kFunction, Name kName>
  static void put(sluice_host& table) {
    table.*kFunction = &Checked<kFunction, kName>::call;
  }
  static sluice_status begin_split(void* host_data, sluice_text name) noexcept {
    auto& instance = *static_cast<CheckedInstance*>(host_data);
    if (!instance.may_call("begin_split", /*worker_only=*/true)) return SLUICE_FAILED;
    return instance.host_splits_->begin_split(instance.host_splits_->host_data, name);
  }
  static void splits_changed(void* host_data) noexcept {
    auto& instance = *static_cast<CheckedInstance*>(host_data);
    if (instance.may_call("changed", /*worker_only=*/false)) instance.host_splits_->changed(instance.host_splits_->host_data);
  }
  static void set_condition(void* host_data, const sluice_condition* condition) noexcept {
    auto& instance = *static_cast<CheckedInstance*>(host_data);
    if (!instance.may_call("set_condition", /*worker_only=*/false)) return;
    instance.host_conditions_->set(instance.host_conditions_->host_data, condition);
  }
  static void clear_condition(void* host_data, sluice_text code, sluice_text subject) noexcept {
    auto& instance = *static_cast<CheckedInstance*>(host_data);
    if (!instance.may_call("clear_condition", /*worker_only=*/false)) return;
    instance.host_conditions_->clear(instance.host_conditions_->host_data, code, subject);
  }
  static sluice_status set_topic(void* host_data, sluice_text topic) noexcept {
    auto& instance = *static_cast<CheckedInstance*>(host_data);
    if (!instance.may_call("set_topic", /*worker_only=*/true)) return SLUICE_FAILED;
    return instance.host_poll_options_->set_topic(instance.host_poll_options_->host_data, topic);
  }
  static sluice_status request_result(void* host_data) noexcept {
    auto& instance = *static_cast<CheckedInstance*>(host_data);
    if (!instance.may_call("request_result", /*worker_only=*/true)) return SLUICE_FAILED;
    return instance.host_poll_options_->request_result(instance.host_poll_options_->host_data);
  }
  static std::uint32_t partition_count(void* host_data) noexcept {
    auto& instance = *static_cast<CheckedInstance*>(host_data);
    if (!instance.may_call("partition_count", /*worker_only=*/true)) return 0;
    return instance.host_poll_options_->partition_count(instance.host_poll_options_->host_data);
  }
  static std::uint64_t max_record_bytes(void* host_data) noexcept {
    auto& instance = *static_cast<CheckedInstance*>(host_data);
    if (!instance.may_call("max_record_bytes", /*worker_only=*/true)) return 0;
    return instance.host_record_limit_->max_record_bytes(instance.host_record_limit_->host_data);
  }
  static std::int32_t takes_blocks(void* host_data) noexcept {
    auto& instance = *static_cast<CheckedInstance*>(host_data);
    if (!instance.may_call("takes_blocks", /*worker_only=*/true)) return 0;
    return instance.host_blocks_->takes_blocks(instance.host_blocks_->host_data);
  }
  static std::int32_t append_block(void* host_data, sluice_bytes block, std::uint32_t output, std::int32_t partition) noexcept {
    auto& instance = *static_cast<CheckedInstance*>(host_data);
    if (!instance.may_call("append_block", /*worker_only=*/true)) return SLUICE_APPEND_INVALID;
    return instance.host_blocks_->append_block(instance.host_blocks_->host_data, block, output, partition);
  }
  static void set_table(void* host_data, const sluice_table_status* table) noexcept {
    auto& instance = *static_cast<CheckedInstance*>(host_data);
    if (instance.may_call("set_table", /*worker_only=*/false)) instance.host_tables_->set(instance.host_tables_->host_data, table);
  }
  static void remove_table(void* host_data, sluice_text name) noexcept {
    auto& instance = *static_cast<CheckedInstance*>(host_data);
    if (instance.may_call("remove_table", /*worker_only=*/false)) instance.host_tables_->remove(instance.host_tables_->host_data, name);
  }
  static sluice_status lasting(void* host_data, const sluice_lasting_request* request, sluice_lasting_status* status) noexcept {
    auto& instance = *static_cast<CheckedInstance*>(host_data);
    if (!instance.may_call("lasting request", /*worker_only=*/false)) return SLUICE_FAILED;
    return instance.host_lasting_->request(instance.host_lasting_->host_data, request, status);
  }
  static sluice_status secret_state(void* host_data, const sluice_secret_request* request, sluice_secret_response* response) noexcept {
    auto& instance = *static_cast<CheckedInstance*>(host_data);
    if (!instance.may_call("secret state request", /*worker_only=*/false)) return SLUICE_FAILED;
    return instance.host_secret_state_->request(instance.host_secret_state_->host_data, request, response);
  }
  static sluice_status topic_copy(void* host_data, const sluice_topic_copy_request* request,
                                  sluice_topic_copy_response* response) noexcept {
    auto& instance = *static_cast<CheckedInstance*>(host_data);
    if (!instance.may_call("topic copy request", /*worker_only=*/true)) return SLUICE_FAILED;
    return instance.host_topic_copy_->prepare(instance.host_topic_copy_->host_data, request, response);
  }
  static void set_finished(void* host_data, std::int32_t finished) noexcept {
    auto& instance = *static_cast<CheckedInstance*>(host_data);
    if (!instance.may_call("set_finished", /*worker_only=*/false)) return;
    instance.host_one_off_->set_finished(instance.host_one_off_->host_data, finished);
  }
  // What another extension lends for longer than a call cannot be taken away here.
  static const void* get_extension(void* host_data, const char* id) noexcept {
    const auto& instance = *static_cast<const CheckedInstance*>(host_data);
    const std::string_view wanted = id == nullptr ? "" : id;
    if (wanted == SLUICE_EXTENSION_SPLITS && instance.host_splits_ != nullptr) return &instance.splits_table_;
    if (wanted == SLUICE_EXTENSION_CONDITIONS && instance.host_conditions_ != nullptr) return &instance.conditions_table_;
    if (wanted == SLUICE_EXTENSION_POLL_OPTIONS && instance.host_poll_options_ != nullptr) return &instance.poll_options_table_;
    if (wanted == SLUICE_EXTENSION_RECORD_LIMIT && instance.host_record_limit_ != nullptr) return &instance.record_limit_table_;
    if (wanted == SLUICE_EXTENSION_REJECTION && instance.host_poll_options_ != nullptr) return &instance;
    if (wanted == SLUICE_EXTENSION_BLOCKS && instance.host_blocks_ != nullptr) return &instance.blocks_table_;
    if (wanted == SLUICE_EXTENSION_TABLES && instance.host_tables_ != nullptr) return &instance.tables_table_;
    if (wanted == SLUICE_EXTENSION_LASTING_CONDITIONS && instance.host_lasting_ != nullptr) return &instance.lasting_table_;
    if (wanted == SLUICE_EXTENSION_ONE_OFF && instance.host_one_off_ != nullptr) return &instance.one_off_table_;
    if (wanted == SLUICE_EXTENSION_SECRET_STATE && instance.host_secret_state_ != nullptr) return &instance.secret_state_table_;
    if (wanted == SLUICE_EXTENSION_TOPIC_COPY && instance.host_topic_copy_ != nullptr) return &instance.topic_copy_table_;
    return nullptr;
  }
};

CheckedInstance::Inside::Inside(const CheckedInstance& instance, bool is_worker)
    : before_(std::exchange(inside, &instance)), was_worker_(std::exchange(inside_worker, is_worker)) {}
CheckedInstance::Inside::~Inside() {
  inside = before_;
  inside_worker = was_worker_;
}

CheckedInstance::CheckedInstance(const sluice_host& host)
    : host_(host), key_(host.connector_key.ptr, host.connector_key.len), table_(host) {
  table_.host_data = this;
  table_.connector_key = {key_.data(), key_.size()};
  HostCalls::put<&sluice_host::log_enabled, "log_enabled">(table_);
  HostCalls::put<&sluice_host::log, "log">(table_);
  HostCalls::put<&sluice_host::metric, "metric">(table_);
  HostCalls::put<&sluice_host::counter_add, "counter_add">(table_);
  HostCalls::put<&sluice_host::gauge_set, "gauge_set">(table_);
  HostCalls::put<&sluice_host::wake, "wake">(table_);
  HostCalls::put<&sluice_host::retrying, "retrying">(table_);
  HostCalls::put<&sluice_host::monotonic_ns, "monotonic_ns">(table_);
  HostCalls::put<&sluice_host::wall_us, "wall_us">(table_);
  HostCalls::put<&sluice_host::random, "random">(table_);
  table_.get_extension = &HostCalls::get_extension;
  host_splits_ = static_cast<const sluice_host_splits*>(host.get_extension(host.host_data, SLUICE_EXTENSION_SPLITS));
  splits_table_ = {.struct_size = sizeof splits_table_,
                   .reserved = 0,
                   .host_data = this,
                   .begin_split = &HostCalls::begin_split,
                   .changed = &HostCalls::splits_changed};
  host_conditions_ = static_cast<const sluice_host_conditions*>(host.get_extension(host.host_data, SLUICE_EXTENSION_CONDITIONS));
  conditions_table_ = {.struct_size = sizeof conditions_table_,
                       .reserved = 0,
                       .host_data = this,
                       .set = &HostCalls::set_condition,
                       .clear = &HostCalls::clear_condition};
  host_poll_options_ = static_cast<const sluice_host_poll_options*>(host.get_extension(host.host_data, SLUICE_EXTENSION_POLL_OPTIONS));
  poll_options_table_ = {.struct_size = sizeof poll_options_table_,
                         .reserved = 0,
                         .host_data = this,
                         .set_topic = &HostCalls::set_topic,
                         .request_result = &HostCalls::request_result,
                         .partition_count = &HostCalls::partition_count};
  host_record_limit_ = static_cast<const sluice_host_record_limit*>(host.get_extension(host.host_data, SLUICE_EXTENSION_RECORD_LIMIT));
  record_limit_table_ = {
      .struct_size = sizeof record_limit_table_, .reserved = 0, .host_data = this, .max_record_bytes = &HostCalls::max_record_bytes};
  host_blocks_ = static_cast<const sluice_host_blocks*>(host.get_extension(host.host_data, SLUICE_EXTENSION_BLOCKS));
  blocks_table_ = {sizeof blocks_table_, 0, this, &HostCalls::takes_blocks, &HostCalls::append_block};
  host_tables_ = static_cast<const sluice_host_tables*>(host.get_extension(host.host_data, SLUICE_EXTENSION_TABLES));
  tables_table_ = {.struct_size = sizeof tables_table_,
                   .reserved = 0,
                   .host_data = this,
                   .set = &HostCalls::set_table,
                   .remove = &HostCalls::remove_table};
  host_lasting_ =
      static_cast<const sluice_host_lasting_conditions*>(host.get_extension(host.host_data, SLUICE_EXTENSION_LASTING_CONDITIONS));
  lasting_table_ = {.struct_size = sizeof lasting_table_, .reserved = 0, .host_data = this, .request = &HostCalls::lasting};
  host_one_off_ = static_cast<const sluice_host_one_off*>(host.get_extension(host.host_data, SLUICE_EXTENSION_ONE_OFF));
  one_off_table_ = {.struct_size = sizeof one_off_table_, .reserved = 0, .host_data = this, .set_finished = &HostCalls::set_finished};
  host_secret_state_ = static_cast<const sluice_host_secret_state*>(host.get_extension(host.host_data, SLUICE_EXTENSION_SECRET_STATE));
  secret_state_table_ = {.struct_size = sizeof secret_state_table_, .reserved = 0, .host_data = this, .request = &HostCalls::secret_state};
  host_topic_copy_ = static_cast<const sluice_host_topic_copy*>(host.get_extension(host.host_data, SLUICE_EXTENSION_TOPIC_COPY));
  topic_copy_table_ = {.struct_size = sizeof topic_copy_table_, .reserved = 0, .host_data = this, .prepare = &HostCalls::topic_copy};
}

bool CheckedInstance::may_call(const char* function, bool worker_only) noexcept {
  const bool is_called = inside == this;
  if (closed_ && !is_called) {
    const bool is_first = breach_.note(Rule::kAfterClose, function, nullptr);
    if (is_first) logging::Logger(key_).error("{}", breach_.text().value_or(""));
    return false;
  }
  if (!worker_only || (is_called && inside_worker)) return true;
  breach_.note(Rule::kWorkerOnly, function, is_called ? crash::running_call : nullptr);
  return false;
}

void CheckedInstance::destroyed() {
  closed_ = true;
  loans_.shrink();
  const std::lock_guard lock(past().mutex);
  past().instances.push_back(this);
}

std::optional<std::string> CheckedInstance::left_over(const sluice_host& host) {
  const std::string_view key(host.connector_key.ptr, host.connector_key.len);
  const std::lock_guard lock(past().mutex);
  for (CheckedInstance* const instance : past().instances) {
    if (instance->key_ != key) continue;
    auto breach = instance->breach_.text();
    if (breach && !instance->told_.exchange(true)) return breach;
  }
  return std::nullopt;
}

}  // namespace sluice::contract
