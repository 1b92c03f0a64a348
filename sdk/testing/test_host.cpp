// SPDX-License-Identifier: Apache-2.0
#include <sluice/testing/test_host.hpp>

#include <algorithm>
#include <chrono>
#include <csignal>

#include <sluice/abi/rejection.h>
#include <sluice/abi/version.h>
#include <sluice/json_document.hpp>
#include <sluice/record.hpp>
#include <sluice/time/rfc3339.hpp>

#include "flights.hpp"
#include "running_poll.hpp"

namespace sluice::testing {
namespace {

constexpr std::int64_t kManualWallStartUs = 1'700'000'000'000'000;

bool is_broken(sluice_text text) {
  return text.ptr == nullptr && text.len != 0;
}

bool is_broken(const sluice_condition* abi) {
  return abi == nullptr || is_broken(abi->code) || is_broken(abi->subject) || is_broken(abi->text) || is_broken(abi->hint);
}

}  // namespace

TestHost::TestHost(std::string connector_key) : key_(std::move(connector_key)), flights_(std::make_unique<Flights>(*this)) {
  std::signal(SIGPIPE, SIG_IGN);
  fill_table();
  fill_conditions_table();
  fill_lasting_table();
  fill_secret_state_table();
  fill_poll_options_table();
  fill_tables_table();
}
TestHost::~TestHost() = default;

void TestHost::fill_table() {
  table_.struct_size = sizeof table_;
  table_.abi_minor = SLUICE_ABI_MINOR;
  table_.host_data = this;
  table_.name = "test host";
  table_.version = "0";
  table_.build_id = SLUICE_ABI_BUILD_ID;
  table_.connector_key = abi_text(key_);
  table_.log_enabled = [](void*, std::int32_t) { return std::int32_t{1}; };
  table_.log = [](void* host_data, std::int32_t level, const char* file, std::uint32_t, sluice_text message) {
    TestHost& host = self(host_data);
    if (level < SLUICE_LOG_TRACE || level > SLUICE_LOG_ERROR) return host.note_violation("log: level " + std::to_string(level));
    if (file == nullptr || is_broken(message)) return host.note_violation("log: a null pointer");
    const std::scoped_lock lock(host.mutex_);
    host.logs_.push_back({static_cast<LogLevel>(level), std::string(view(message))});
  };
  table_.metric = [](void* host_data, std::int32_t kind, sluice_text name, sluice_text) {
    return self(host_data).metric_handle(kind, view(name));
  };
  table_.counter_add = [](void* host_data, std::uint32_t handle, std::uint64_t delta) {
    self(host_data).change_metric(handle, SLUICE_METRIC_COUNTER, static_cast<double>(delta));
  };
  table_.gauge_set = [](void* host_data, std::uint32_t handle, double value) {
    self(host_data).change_metric(handle, SLUICE_METRIC_GAUGE, value);
  };
  table_.wake = [](void* host_data) {
    ++self(host_data).wakes_;
    self(host_data).wakes_.notify_all();
  };
  table_.retrying = [](void* host_data, std::uint32_t attempt, std::uint64_t wait_ms, const sluice_outcome* error) {
    TestHost& host = self(host_data);
    Outcome outcome = checked_outcome(host, error);
    const std::scoped_lock lock(host.mutex_);
    host.retries_.push_back({attempt, Duration(static_cast<std::int64_t>(wait_ms)), std::move(outcome)});
  };
  table_.monotonic_ns = [](void* host_data) { return self(host_data).monotonic_ns(); };
  table_.wall_us = [](void* host_data) {
    TestHost& host = self(host_data);
    if (host.manual_clock_) return kManualWallStartUs + static_cast<std::int64_t>(host.manual_ns_ / 1000);
    return std::int64_t{std::chrono::duration_cast<std::chrono::microseconds>(std::chrono::system_clock::now().time_since_epoch()).count()};
  };
  // SplitMix64: repeatable, which is what a test wants.
  table_.random = [](void* host_data) {
    std::uint64_t bits = self(host_data).random_.fetch_add(0x9E3779B97F4A7C15ULL);
    bits = (bits ^ (bits >> 30)) * 0xBF58476D1CE4E5B9ULL;
    bits = (bits ^ (bits >> 27)) * 0x94D049BB133111EBULL;
    return bits ^ (bits >> 31);
  };
  splits_ = {.struct_size = sizeof splits_,
             .reserved = 0,
             .host_data = this,
             .begin_split =
                 [](void* host_data, sluice_text name) {
                   TestHost& host = self(host_data);
                   if (host.running_poll_ != nullptr) return host.running_poll_->begin_split(std::string(view(name)));
                   host.note_violation("begin_split outside of a poll");
                   return sluice_status{SLUICE_FAILED};
                 },
             .changed = [](void* host_data) { ++self(host_data).split_changes_; }};
  one_off_table_ = {
      .struct_size = sizeof one_off_table_, .reserved = 0, .host_data = this, .set_finished = [](void* host_data, std::int32_t finished) {
        const std::scoped_lock lock(self(host_data).mutex_);
        self(host_data).finished_ = finished != 0;
      }};
  table_.get_extension = [](void* host_data, const char* id) { return self(host_data).extension(id); };
}

const void* TestHost::extension(std::string_view id) const {
  if (id == SLUICE_EXTENSION_SPLITS) return &splits_;
  if (id == SLUICE_EXTENSION_CONDITIONS) return &conditions_table_;
  if (id == SLUICE_EXTENSION_LASTING_CONDITIONS) return &lasting_table_;
  if (id == SLUICE_EXTENSION_SECRET_STATE) return has_secret_state_ ? &secret_state_table_ : nullptr;
  if (id == SLUICE_EXTENSION_ONE_OFF) return is_one_off_ ? &one_off_table_ : nullptr;
  if (id == SLUICE_EXTENSION_POLL_OPTIONS) return &poll_options_;
  if (id == SLUICE_EXTENSION_RECORD_LIMIT) return &record_limit_;
  if (id == SLUICE_EXTENSION_REJECTION) return this;
  if (id == SLUICE_EXTENSION_BLOCKS) return &blocks_;
  if (id == SLUICE_EXTENSION_TABLES) return &tables_table_;
  return id == SLUICE_EXTENSION_ASYNC_COMPLETE ? flights_->table() : nullptr;
}

void TestHost::fill_poll_options_table() {
  blocks_.struct_size = sizeof blocks_;
  blocks_.host_data = this;
  blocks_.takes_blocks = [](void* host_data) -> std::int32_t {
    const RunningPoll* const poll = self(host_data).running_poll_;
    return poll != nullptr && poll->limits.takes_blocks ? 1 : 0;
  };
  // It declines every block, so that the report has the rows as records.
  blocks_.append_block = [](void* host_data, sluice_bytes, std::uint32_t, std::int32_t) -> std::int32_t {
    RunningPoll* const poll = self(host_data).running_poll_;
    if (poll == nullptr) return SLUICE_APPEND_INVALID;
    ++poll->report.blocks;
    return SLUICE_APPEND_DECLINED;
  };
  poll_options_.struct_size = sizeof poll_options_;
  poll_options_.host_data = this;
  poll_options_.set_topic = [](void* host_data, sluice_text topic) {
    RunningPoll* const poll = self(host_data).running_poll_;
    return poll == nullptr || is_broken(topic) ? sluice_status{SLUICE_FAILED} : poll->set_topic(view(topic));
  };
  poll_options_.request_result = [](void* host_data) {
    RunningPoll* const poll = self(host_data).running_poll_;
    return poll == nullptr ? sluice_status{SLUICE_FAILED} : poll->request_result();
  };
  poll_options_.partition_count = [](void* host_data) {
    const RunningPoll* const poll = self(host_data).running_poll_;
    return poll == nullptr ? 0 : poll->limits.partitions;
  };
  record_limit_.struct_size = sizeof record_limit_;
  record_limit_.host_data = this;
  record_limit_.max_record_bytes = [](void* host_data) {
    const RunningPoll* const poll = self(host_data).running_poll_;
    return poll == nullptr ? 0 : poll->limits.max_record_bytes;
  };
}

void TestHost::fill_conditions_table() {
  conditions_table_.struct_size = sizeof conditions_table_;
  conditions_table_.host_data = this;
  conditions_table_.set = [](void* host_data, const sluice_condition* abi) {
    TestHost& host = self(host_data);
    if (is_broken(abi)) return host.note_violation("a condition has a null pointer");
    if (abi->code.len == 0 || abi->text.len == 0) return host.note_violation("a condition has no code or no text");
    const Condition condition{.code = std::string(view(abi->code)),
                              .subject = std::string(view(abi->subject)),
                              .severity = static_cast<Severity>(abi->severity),
                              .text = std::string(view(abi->text)),
                              .hint = std::string(view(abi->hint))};
    const std::scoped_lock lock(host.mutex_);
    host.conditions_[{condition.code, condition.subject}] = condition;
  };
  conditions_table_.clear = [](void* host_data, sluice_text code, sluice_text subject) {
    TestHost& host = self(host_data);
    if (is_broken(code) || is_broken(subject)) return host.note_violation("a condition was cleared with a null pointer");
    const std::scoped_lock lock(host.mutex_);
    host.conditions_.erase({std::string(view(code)), std::string(view(subject))});
  };
}

void TestHost::fill_secret_state_table() {
  secret_state_table_.struct_size = sizeof secret_state_table_;
  secret_state_table_.host_data = this;
  secret_state_table_.request = [](void* host_data, const sluice_secret_request* request, sluice_secret_response* response) {
    TestHost& host = self(host_data);
    const auto respond = [&](sluice_status status, std::string_view text) {
      response->len = static_cast<std::uint32_t>(text.copy(response->text, sizeof response->text));
      return status;
    };
    const std::string name(view(request->name));
    const std::string_view value = view(request->value);
    if (name.empty() || name.size() > SLUICE_SECRET_NAME_MAX_BYTES || value.size() > SLUICE_SECRET_VALUE_MAX_BYTES) {
      return respond(SLUICE_FAILED, "the name is empty, or the name or the value is too long");
    }
    const bool is_write = request->operation == SLUICE_SECRET_REPLACE;
    if (is_write && host.fails_secret_writes_) return respond(SLUICE_FAILED, "the disk is full");
    const std::scoped_lock lock(host.mutex_);
    std::string& stored = host.secrets_[name];
    if (is_write && stored == view(request->expected)) stored = value;
    const sluice_status status = respond(SLUICE_OK, stored);
    if (stored.empty()) host.secrets_.erase(name);
    return status;
  };
}

std::map<std::string, std::string> TestHost::secret_state() const {
  const std::scoped_lock lock(mutex_);
  return secrets_;
}

void TestHost::restore_secret_state(std::map<std::string, std::string> stored) {
  const std::scoped_lock lock(mutex_);
  secrets_ = std::move(stored);
}

void TestHost::fill_lasting_table() {
  lasting_table_.struct_size = sizeof lasting_table_;
  lasting_table_.host_data = this;
  lasting_table_.request = [](void* host_data, const sluice_lasting_request* request, sluice_lasting_status* status) -> sluice_status {
    TestHost& host = self(host_data);
    if (request != nullptr && request->operation == SLUICE_LASTING_SYNC) return host.fails_syncs_ ? SLUICE_FAILED : SLUICE_OK;
    if (request == nullptr || status == nullptr || is_broken(request->condition) || is_broken(request->detail)) {
      host.note_violation("a lasting condition has a null pointer");
      return SLUICE_FAILED;
    }
    const sluice_condition& abi = *request->condition;
    if (abi.code.len == 0 || (request->operation == SLUICE_LASTING_RAISE && abi.text.len == 0)) {
      host.note_violation("a lasting condition has no code or no text");
      return SLUICE_FAILED;
    }
    if (request->detail.len > SLUICE_LASTING_DETAIL_MAX_BYTES) host.note_violation("the detail of a lasting condition is too long");
    const std::int64_t now_us = host.table_.wall_us(host_data);
    const std::scoped_lock lock(host.mutex_);
    host.lasting_.apply(request->operation,
                        {.code = std::string(view(abi.code)),
                         .subject = std::string(view(abi.subject)),
                         .severity = abi.severity,
                         .text = std::string(view(abi.text)),
                         .hint = std::string(view(abi.hint)),
                         .detail = std::string(view(request->detail)),
                         .found_us = request->found_us},
                        now_us, *status);
    return SLUICE_OK;
  };
}

std::vector<Condition> TestHost::conditions() const {
  const std::scoped_lock lock(mutex_);
  auto shown = conditions_;
  for (const auto& [key, entry] : lasting_.entries()) {
    shown[key] = {entry.code, entry.subject, static_cast<Severity>(entry.severity), entry.text, entry.hint};
  }
  std::vector<Condition> all;
  all.reserve(shown.size());
  for (const auto& entry : shown) all.push_back(entry.second);
  return all;
}

std::size_t TestHost::acknowledge(std::string_view code) {
  const std::scoped_lock lock(mutex_);
  return lasting_.acknowledge(code).size();
}

LastingSet TestHost::lasting_conditions() const {
  const std::scoped_lock lock(mutex_);
  return lasting_;
}

void TestHost::restore_lasting_conditions(LastingSet stored) {
  const std::scoped_lock lock(mutex_);
  lasting_ = std::move(stored);
}

void TestHost::configure(std::string_view config_json) {
  std::int64_t before_us = 0;
  try {
    JsonDocument document;
    before_us = rfc3339_to_us(document.parse(config_json)["acknowledge_gaps_before"].text()).value_or(0);
  } catch (const RecordError&) {
    return;  // the connector reports an invalid configuration
  }
  const std::scoped_lock lock(mutex_);
  lasting_.configure(before_us);
}

std::optional<bool> TestHost::finished() const {
  const std::scoped_lock lock(mutex_);
  return finished_;
}

void TestHost::clear_conditions() {
  const std::scoped_lock lock(mutex_);
  conditions_.clear();
}

void TestHost::fill_tables_table() {
  tables_table_.struct_size = sizeof tables_table_;
  tables_table_.host_data = this;
  tables_table_.set = [](void* host_data, const sluice_table_status* abi) {
    TestHost& host = self(host_data);
    if (abi == nullptr || is_broken(abi->name) || is_broken(abi->state) || is_broken(abi->text) || is_broken(abi->hint)) {
      return host.note_violation("a table status has a null pointer");
    }
    const TableStatus table{.name = std::string(view(abi->name)),
                            .state = std::string(view(abi->state)),
                            .rows_done = abi->rows_done,
                            .rows_total = abi->rows_total,
                            .lag_ms = abi->lag_ms,
                            .text = std::string(view(abi->text)),
                            .hint = std::string(view(abi->hint)),
                            .needs_snapshot = (abi->reserved & SLUICE_TABLE_NEEDS_SNAPSHOT) != 0};
    if (table.name.empty()) return host.note_violation("a table status has no name");
    if (table.state != "waiting" && table.state != "snapshot" && table.state != "streaming" && table.state != "held") {
      return host.note_violation("table " + table.name + " has the unknown state \"" + table.state + '"');
    }
    const std::scoped_lock lock(host.mutex_);
    host.tables_[table.name] = table;
  };
  tables_table_.remove = [](void* host_data, sluice_text name) {
    TestHost& host = self(host_data);
    if (is_broken(name)) return host.note_violation("a table was removed with a null pointer");
    const std::scoped_lock lock(host.mutex_);
    host.tables_.erase(std::string(view(name)));
  };
}

std::vector<TableStatus> TestHost::tables() const {
  const std::scoped_lock lock(mutex_);
  std::vector<TableStatus> all;
  all.reserve(tables_.size());
  for (const auto& entry : tables_) all.push_back(entry.second);
  return all;
}

void TestHost::clear_tables() {
  const std::scoped_lock lock(mutex_);
  tables_.clear();
}

void TestHost::use_manual_clock() {
  manual_clock_ = true;
}

std::uint64_t TestHost::monotonic_ns() const {
  if (manual_clock_) return manual_ns_;
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::nanoseconds>(now).count());
}

std::vector<LogLine> TestHost::logs() const {
  const std::scoped_lock lock(mutex_);
  return logs_;
}

std::vector<RetryNote> TestHost::retries() const {
  const std::scoped_lock lock(mutex_);
  return retries_;
}

std::optional<double> TestHost::metric(std::string_view name) const {
  const std::scoped_lock lock(mutex_);
  const auto found = std::find_if(metrics_.begin(), metrics_.end(), [name](const Metric& metric) { return metric.name == name; });
  return found == metrics_.end() ? std::nullopt : std::optional(found->value);
}

std::uint32_t TestHost::metric_handle(std::int32_t kind, std::string_view name) {
  const bool name_ok =
      !name.empty() && name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == name.npos && !(name[0] >= '0' && name[0] <= '9');
  const bool kind_ok = kind == SLUICE_METRIC_COUNTER || kind == SLUICE_METRIC_GAUGE;
  if (!name_ok || !kind_ok) {
    note_violation("metric: bad name or kind of \"" + std::string(name) + '"');
    return 0;
  }
  const std::scoped_lock lock(mutex_);
  for (std::size_t i = 0; i < metrics_.size(); ++i) {
    if (metrics_[i].name == name) return metrics_[i].kind == kind ? static_cast<std::uint32_t>(i + 1) : 0;
  }
  metrics_.push_back({std::string(name), kind, 0});
  return static_cast<std::uint32_t>(metrics_.size());
}

void TestHost::change_metric(std::uint32_t handle, std::int32_t kind, double value) {
  if (handle == 0) return;
  const std::unique_lock lock(mutex_);
  if (handle > metrics_.size() || metrics_[handle - 1].kind != kind) {
    violation_ = "a metric handle that the host never gave for this kind: " + std::to_string(handle);
    return;
  }
  double& stored = metrics_[handle - 1].value;
  stored = kind == SLUICE_METRIC_COUNTER ? stored + value : value;
}

void TestHost::note_violation(std::string text) {
  const std::scoped_lock lock(mutex_);
  if (!violation_) violation_ = std::move(text);
}

void TestHost::throw_if_violated() {
  std::optional<std::string> violation;
  {
    const std::scoped_lock lock(mutex_);
    violation.swap(violation_);
  }
  if (violation) throw ContractViolation(*violation);
}

Outcome checked_outcome(TestHost& host, const sluice_outcome* outcome) {
  if (outcome == nullptr) {
    host.note_violation("a null outcome");
    return {};
  }
  if (outcome->struct_size < sizeof(sluice_outcome)) host.note_violation("an outcome with a wrong struct_size");
  if (outcome->outcome_class < SLUICE_CLASS_TRANSIENT || outcome->outcome_class > SLUICE_CLASS_FATAL) {
    host.note_violation("an outcome of unknown class " + std::to_string(outcome->outcome_class));
  }
  if (outcome->scope != SLUICE_SCOPE_RECORD && outcome->scope != SLUICE_SCOPE_CONNECTOR) {
    host.note_violation("an outcome of unknown scope " + std::to_string(outcome->scope));
  }
  for (const sluice_text& text : {outcome->code, outcome->text, outcome->hint, outcome->pointer}) {
    if (!is_broken(text)) continue;
    host.note_violation("an outcome with a null text that has a length");
    return {};
  }
  if (outcome->code.len == 0 || outcome->text.len == 0) host.note_violation("an outcome without code or text");
  return {.outcome_class = static_cast<OutcomeClass>(outcome->outcome_class),
          .scope = static_cast<OutcomeScope>(outcome->scope),
          .code = std::string(view(outcome->code)),
          .text = std::string(view(outcome->text)),
          .hint = std::string(view(outcome->hint)),
          .pointer = std::string(view(outcome->pointer)),
          .http_status = outcome->http_status,
          .retry_after = Duration(outcome->retry_after_ms)};
}

CallOrder::Call::Call(CallOrder& order, State needed, const char* name) : order_(order) {
  if (order.running_.exchange(true)) throw ContractViolation(std::string(name) + " while another call of the instance runs");
  if (order.state_ == needed) return;
  order.running_ = false;
  throw ContractViolation(std::string(name) + (needed == State::kOpen ? " of an instance that is not open" : " of an open instance"));
}

std::optional<Outcome> checked_status(TestHost& host, const char* call, sluice_status status, std::optional<Outcome> outcome,
                                      bool must_be_cancelled) {
  host.throw_if_violated();
  const std::string name(call);
  if (status != SLUICE_OK && status != SLUICE_FAILED)
    throw ContractViolation(name + " returned the unknown status " + std::to_string(status));
  if (status == SLUICE_OK && outcome) throw ContractViolation(name + " returned SLUICE_OK after it had failed: " + outcome->text);
  if (status == SLUICE_FAILED && !outcome) throw ContractViolation(name + " returned SLUICE_FAILED without an outcome");
  if (must_be_cancelled && (!outcome || outcome->outcome_class != OutcomeClass::kCancelled)) {
    throw ContractViolation(name + " after cancel did not return the class cancelled");
  }
  return outcome;
}

OutcomeCollector::OutcomeCollector(TestHost& host) : host_(host) {
  abi_.struct_size = sizeof abi_;
  abi_.host_data = this;
  abi_.fail = [](void* host_data, const sluice_outcome* outcome) {
    auto& collector = *static_cast<OutcomeCollector*>(host_data);
    collector.outcome_ = checked_outcome(collector.host_, outcome);
  };
}

}  // namespace sluice::testing
