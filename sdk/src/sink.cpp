// SPDX-License-Identifier: Apache-2.0
#include <sluice/sink.hpp>

#include <memory>
#include <string>
#include <vector>

#include <sluice/blocks/batch.hpp>
#include <sluice/plugin.hpp>

#include "action_thunk.hpp"
#include "in_flight.hpp"
#include "thunk.hpp"

namespace sluice {

void write_in_transactions(const Batch& batch, WriteResult& result, const BatchTransaction& transact) {
  std::uint32_t count = batch.size();
  bool first_attempt = true;
  while (result.accepted() < batch.size()) {
    const std::uint32_t begin = result.accepted();
    count = std::min(count, batch.size() - begin);
    // A transform can split a record into parts with one offset. They commit or fail together.
    std::uint32_t end = begin + count;
    while (end < batch.size() && batch[end].offset() == batch[end - 1].offset()) ++end;
    const std::optional<Outcome> fault = transact(batch, begin, end, first_attempt);
    if (!fault) {
      result.deliver_until(end);
    } else if (count == 1 && !first_attempt) {
      // Stop here: the stored offset may pass this record only after the daemon has dead-lettered it.
      result.fail(begin, *fault);
      return;
    } else {
      count = (count + 1) / 2;
    }
    first_attempt = false;
  }
}

void WriteResult::accept_until(std::uint32_t count) {
  const std::uint32_t size = batch_.size();
  if (count < accepted_ || count > size) {
    throw FatalError("plugin.contract", "the sink accepted " + std::to_string(count) + " records after " + std::to_string(accepted_) +
                                            ", of a batch of " + std::to_string(size));
  }
  accepted_ = count;
  if (count == 0) return;
  abi_.accepted_next = count == size ? batch_[size - 1].offset() + 1 : batch_[count].offset();
}

void WriteResult::fail(std::uint32_t index, const Outcome& outcome) {
  if (index < next_failed_ || index >= batch_.size()) {
    throw FatalError("plugin.contract", "the sink failed record " + std::to_string(index) + " after record " +
                                            std::to_string(next_failed_) + ", of a batch of " + std::to_string(batch_.size()));
  }
  next_failed_ = index + 1;
  const sluice_outcome abi = detail::to_abi(outcome);
  abi_.record_failed(abi_.host_data, index, &abi);
}

bool WriteResult::fail_next(const sluice_outcome& outcome) noexcept {
  // A record error is only about one record if it is clear which: the first one neither counted nor failed, with all before it counted.
  if (accepted_ < batch_.size() && accepted_ >= next_failed_) {
    abi_.record_failed(abi_.host_data, accepted_, &outcome);
    return true;
  }
  sluice_outcome late = outcome;
  late.outcome_class = static_cast<std::uint16_t>(OutcomeClass::kFatal);
  late.scope = static_cast<std::uint16_t>(OutcomeScope::kConnector);
  abi_.call_failed(abi_.host_data, &late);
  return false;
}

void Sink::assign(std::span<const Assignment> /*parts*/, std::span<std::uint64_t> /*resume_next*/) {}
void Sink::flush(FlushResult& /*result*/) {}
void Sink::revoke(std::span<const Assignment> /*parts*/) {}

namespace detail {
namespace {

// Owned by the host through its table; `self` of every thunk.
struct SinkInstance {
  sluice_sink table{};
  const Registration* registration;
  Context context;
  std::shared_ptr<InFlight> in_flight;  // of an AsyncSink, else null
  std::unique_ptr<Sink> sink;           // from open to close
  std::optional<Outcome> library_failure;

  SinkInstance(const Registration& from, const sluice_host& host) : registration(&from), context(host) {
    if (!from.completes_later) return;
    const void* extension = host.get_extension(host.host_data, SLUICE_EXTENSION_ASYNC_COMPLETE);
    if (extension == nullptr) throw FatalError("host.contract", "the host lacks the extension " SLUICE_EXTENSION_ASYNC_COMPLETE);
    in_flight = std::make_shared<InFlight>(*static_cast<const sluice_host_async_complete*>(extension), context.stop());
  }

  [[nodiscard]] Sink& opened() const {
    if (sink == nullptr) throw FatalError("host.contract", "the host used a sink that is not open");
    return *sink;
  }
  // A library's exception can leave the sink half-updated, for example with its buffer emptied but not stored.
  // Daemons up to 0.4 would call it again, so the error repeats until the sink is reopened.
  [[nodiscard]] Sink& intact() const {
    if (library_failure) throw OutcomeError(*library_failure);
    return opened();
  }
  sluice_status run(const char* call_name, const sluice_call& call, const auto& body, const auto& report) noexcept {
    return guarded(call_name, context, call, [&] { with_library_errors(call_name, body, &library_failure); }, report);
  }
};

SinkInstance& sink_instance(void* self) {
  return *static_cast<SinkInstance*>(self);
}

std::vector<Assignment> assignments(const sluice_assignment* const* parts, std::uint32_t count) {
  std::vector<Assignment> out;
  out.reserve(count);
  for (std::uint32_t i = 0; i < count; ++i) out.emplace_back(*parts[i]);
  return out;
}

sluice_status sink_open(void* self, const sluice_call* call, sluice_text config_json, const sluice_outcome_writer* failure) noexcept {
  SinkInstance& instance = sink_instance(self);
  const auto body = [&] {
    if (instance.sink != nullptr) throw FatalError("host.contract", "the host opened a sink twice");
    instance.library_failure.reset();
    const Registration& registration = *instance.registration;
    open_with_retries(registration, view(config_json), instance.context, [&] {
      auto sink = registration.make_sink(view(config_json), instance.context);
      registration.connect_sink == nullptr ? sink->open() : registration.connect_sink(*sink);
      instance.sink = std::move(sink);
    });
  };
  return instance.run("open", *call, body, report_to(failure));
}

sluice_status sink_assign(void* self, const sluice_call* call, const sluice_assignment* const* parts, std::uint32_t count,
                          std::uint64_t* resume_next, const sluice_outcome_writer* failure) noexcept {
  SinkInstance& instance = sink_instance(self);
  const auto body = [&] {
    const std::vector<Assignment> owned = assignments(parts, count);
    instance.intact().assign(owned, {resume_next, count});
    if (instance.in_flight != nullptr) instance.in_flight->assigned(owned);
  };
  return instance.run("assign", *call, body, report_to(failure));
}

sluice_status sink_write(void* self, const sluice_call* call, const sluice_batch* abi_batch, sluice_write_result* abi_result) noexcept {
  SinkInstance& instance = sink_instance(self);
  const Batch batch(*abi_batch);
  WriteResult result(batch, *abi_result);
  bool record_failed = false;
  const auto report = [&](const sluice_outcome& outcome) noexcept {
    if (outcome.scope == SLUICE_SCOPE_RECORD) {
      record_failed = result.fail_next(outcome);
    } else {
      abi_result->call_failed(abi_result->host_data, &outcome);
    }
  };
  const sluice_status status = instance.run("write", *call, [&] { instance.intact().write(batch, result); }, report);
  return record_failed ? SLUICE_OK : status;
}

std::int32_t sink_takes_blocks(void* self) noexcept {
  const SinkInstance& instance = sink_instance(self);
  if (instance.sink == nullptr || !instance.sink->takes_blocks()) return 0;
  return instance.sink->takes_mixed_blocks() ? SLUICE_TAKES_MIXED_BLOCKS : 1;
}

sluice_status sink_write_blocks(void* self, const sluice_call* call, const sluice_batch* blocks, const sluice_row_range* ranges,
                                sluice_write_result* abi_result, std::uint32_t* declined_rows) noexcept {
  SinkInstance& instance = sink_instance(self);
  BlockResult result(*abi_result, *declined_rows);
  bool row_failed = false;
  const auto report = [&](const sluice_outcome& outcome) noexcept {
    row_failed = outcome.scope == SLUICE_SCOPE_RECORD;
    if (!row_failed) abi_result->call_failed(abi_result->host_data, &outcome);
  };
  const auto body = [&] { instance.intact().write_blocks(BlockBatch(*blocks, ranges), result); };
  const sluice_status status = instance.run("write", *call, body, report);
  return row_failed ? SLUICE_OK : status;
}

sluice_status sink_submit(void* self, const sluice_call* call, const sluice_batch* abi_batch, std::uint64_t token,
                          const sluice_outcome_writer* failure) noexcept {
  SinkInstance& instance = sink_instance(self);
  const auto body = [&] {
    auto& sink = static_cast<AsyncSink&>(instance.intact());
    const std::shared_ptr<FlyingBatch> batch = instance.in_flight->begin(*abi_batch, token);
    // Behind a failure that the host has not seen yet: it stays here until the host takes it back.
    if (!instance.in_flight->wanted(*batch, 0)) return;
    try {
      sink.submit(batch->batch, Completion(batch));
    } catch (...) {
      instance.in_flight->refused(*batch);
      throw;
    }
  };
  return instance.run("submit", *call, body, report_to(failure));
}

sluice_status sink_flush(void* self, const sluice_call* call, const sluice_flush_result* abi_result) noexcept {
  SinkInstance& instance = sink_instance(self);
  FlushResult result(*abi_result);
  const auto report = [&](const sluice_outcome& outcome) noexcept {
    const sluice_outcome failure = as_call_failure(outcome);
    abi_result->call_failed(abi_result->host_data, &failure);
  };
  const auto body = [&] {
    instance.intact().flush(result);
    // A sink that completes later may well return in peace from what a cancel has ended: its records are just not wanted any more.
    if (instance.in_flight != nullptr) instance.context.throw_if_cancelled();
  };
  return instance.run("flush", *call, body, report);
}

sluice_status sink_revoke(void* self, const sluice_call* call, const sluice_assignment* const* parts, std::uint32_t count,
                          const sluice_outcome_writer* failure) noexcept {
  SinkInstance& instance = sink_instance(self);
  const auto body = [&] {
    const std::vector<Assignment> given_up = assignments(parts, count);
    if (instance.in_flight == nullptr) return instance.opened().revoke(given_up);
    InFlight& in_flight = *instance.in_flight;
    in_flight.leave(given_up);
    try {
      instance.opened().revoke(given_up);
      in_flight.wait_until_left(given_up, instance.context);
    } catch (...) {
      in_flight.forget(given_up);
      throw;
    }
    in_flight.forget(given_up);
  };
  return instance.run("revoke", *call, body, report_to(failure));
}

sluice_status sink_close(void* self, const sluice_call* call, const sluice_outcome_writer* failure) noexcept {
  SinkInstance& instance = sink_instance(self);
  std::unique_ptr<Sink> sink = std::move(instance.sink);
  sluice_status status = SLUICE_OK;
  try {
    instance.context.begin_call(*call);
    if (instance.in_flight != nullptr) instance.in_flight->leave_all();
    if (sink != nullptr) with_library_errors("close", [&] { sink->close(); });
  } catch (...) {
    report_thrown("close", instance.context.cancelled(), report_to(failure));
    status = SLUICE_FAILED;
  }
  sink.reset();
  if (instance.in_flight != nullptr) instance.in_flight->close();
  return status;
}

void sink_destroy(void* self) noexcept {
  delete &sink_instance(self);
}

void sink_cancel(void* self) noexcept {
  sink_instance(self).context.request_stop();
}

const void* sink_get_extension(void* self, const char* id) noexcept {
  if (std::string_view(id) == SLUICE_EXTENSION_ACTIONS) return actions_table(sink_instance(self));
  static constexpr sluice_sink_blocks kBlocks{sizeof(sluice_sink_blocks), 0, sink_takes_blocks, sink_write_blocks};
  if (sink_instance(self).in_flight == nullptr && std::string_view(id) == SLUICE_EXTENSION_BLOCKS) return &kBlocks;
  static constexpr sluice_sink_async kAsync{.struct_size = sizeof(sluice_sink_async), .reserved = 0, .submit = sink_submit};
  const bool is_async = sink_instance(self).in_flight != nullptr && std::string_view(id) == SLUICE_EXTENSION_ASYNC_COMPLETE;
  return is_async ? &kAsync : nullptr;
}

}  // namespace

const sluice_sink* create_sink(const Registration& registration, const sluice_host& host) {
  auto instance = std::make_unique<SinkInstance>(registration, host);
  sluice_sink& table = instance->table;
  table.struct_size = sizeof table;
  table.self = instance.get();
  table.open = sink_open;
  table.assign = sink_assign;
  table.write = sink_write;
  table.flush = sink_flush;
  table.revoke = sink_revoke;
  table.close = sink_close;
  table.destroy = sink_destroy;
  table.cancel = sink_cancel;
  table.get_extension = sink_get_extension;
  return &instance.release()->table;
}

}  // namespace detail
}  // namespace sluice
