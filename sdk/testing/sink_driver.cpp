// SPDX-License-Identifier: Apache-2.0
#include <sluice/testing/sink_driver.hpp>

#include <algorithm>
#include <thread>

#include <sluice/blocks/block.hpp>

#include "flights.hpp"
#include "test_batch.hpp"

namespace sluice::testing {

// Outlives the call, so that a writer used too late is noticed instead of crashing.
struct SinkDriver::Running {
  SinkDriver* driver;
  bool active = true;
  std::uint32_t record_count = 0;
  std::vector<RecordFailure> failed = {};
  std::optional<Outcome> failure = {};
  std::thread::id thread = std::this_thread::get_id();

  static Running& of(void* host_data) { return *static_cast<Running*>(host_data); }
  [[nodiscard]] bool usable(const char* what) {
    if (!active) driver->host_.note_violation(std::string(what) + " was called after the call had returned");
    const bool is_in_call = thread == std::this_thread::get_id();
    if (active && !is_in_call) driver->host_.note_violation(std::string(what) + " was called in another thread than the call's");
    return active && is_in_call;
  }
  static void record_failed(void* host_data, std::uint32_t index, const sluice_outcome* outcome) {
    Running& call = of(host_data);
    if (!call.usable("record_failed")) return;
    const std::uint32_t next = call.failed.empty() ? 0 : call.failed.back().index + 1;
    if (index < next || index >= call.record_count) {
      return call.driver->host_.note_violation("record_failed for index " + std::to_string(index) + ", at least " + std::to_string(next) +
                                               " and below " + std::to_string(call.record_count) + " was allowed");
    }
    call.failed.push_back({index, checked_outcome(call.driver->host_, outcome)});
    if (call.failed.back().outcome.scope != OutcomeScope::kRecord) {
      call.driver->host_.note_violation("record_failed with an outcome of scope connector");
    }
  }
  static void call_failed(void* host_data, const sluice_outcome* outcome) {
    Running& call = of(host_data);
    if (call.usable("call_failed")) call.failure = checked_outcome(call.driver->host_, outcome);
  }
  static void durable(void* host_data, const sluice_assignment* partition, std::uint64_t next) {
    Running& call = of(host_data);
    if (call.usable("durable")) call.driver->note_durable(partition, next);
  }
};

SinkDriver::SinkDriver(TestHost& host, const sluice_sink* sink) : host_(host), sink_(sink) {
  if (sink == nullptr) throw ContractViolation("create_sink returned null");
  const bool complete = sink->open && sink->assign && sink->write && sink->flush && sink->revoke && sink->close && sink->destroy &&
                        sink->cancel && sink->get_extension;
  if (sink->struct_size < sizeof(sluice_sink) || !complete) throw ContractViolation("the sink's table is not complete");
  async_ = static_cast<const sluice_sink_async*>(sink->get_extension(sink->self, SLUICE_EXTENSION_ASYNC_COMPLETE));
  if (async_ != nullptr && (async_->struct_size < sizeof(sluice_sink_async) || async_->submit == nullptr)) {
    throw ContractViolation("the sink's table for " SLUICE_EXTENSION_ASYNC_COMPLETE " is not complete");
  }
}

SinkDriver::~SinkDriver() {
  if (order_.is_open()) {
    OutcomeCollector failure(host_);
    (void)sink_->close(sink_->self, &call_, failure.abi());
  }
  host_.flights().give_back_all();
  sink_->destroy(sink_->self);
}

std::optional<Outcome> SinkDriver::open(std::string_view config_json) {
  const CallOrder::Call running(order_, CallOrder::State::kClosed, "open");
  host_.clear_conditions();
  host_.clear_tables();
  host_.configure(config_json);
  CallMemory memory;
  OutcomeCollector failure(host_);
  const sluice_status status = sink_->open(sink_->self, &call_, memory.text(config_json), failure.abi());
  if (status == SLUICE_OK) order_.set(CallOrder::State::kOpen);
  return checked_status(host_, "open", status, failure.take(), cancelled_);
}

AssignReport SinkDriver::assign(const std::vector<TestPartition>& parts) {
  const CallOrder::Call running(order_, CallOrder::State::kOpen, "assign");
  CallMemory memory;
  OutcomeCollector failure(host_);
  const auto abi = memory.assignments(parts);
  AssignReport report;
  for (const TestPartition& part : parts) {
    if (find(part.stream, part.topic, part.partition) != nullptr) throw ContractViolation("assign of a partition that is assigned");
    report.resume_next.push_back(part.committed_next);
  }
  const sluice_status status =
      sink_->assign(sink_->self, &call_, abi.data(), static_cast<std::uint32_t>(abi.size()), report.resume_next.data(), failure.abi());
  report.failure = checked_status(host_, "assign", status, failure.take(), cancelled_);
  for (std::size_t i = 0; i < parts.size() && status == SLUICE_OK; ++i) {
    positions_.push_back({parts[i], report.resume_next[i], report.resume_next[i], report.resume_next[i]});
  }
  return report;
}

WriteReport SinkDriver::write(const TestPartition& part, const std::vector<std::string>& payloads) {
  std::vector<TestRecord> records;
  records.reserve(payloads.size());
  for (const std::string& payload : payloads) records.push_back({.payload = payload});
  return write(part, records);
}

WriteReport SinkDriver::write(const TestPartition& part, const std::vector<TestRecord>& records) {
  return write(part, records, {});
}

WriteReport SinkDriver::write_blocks(const TestPartition& part, const std::vector<std::string>& blocks, std::uint32_t first_row) {
  std::vector<TestRecord> carriers;
  std::vector<sluice_row_range> ranges;
  std::uint64_t offset = position(part).next;
  for (const std::string& block : blocks) {
    carriers.push_back({.payload = block, .offset = offset});
    ranges.push_back({first_row, blocks::row_count(block) - first_row});
    offset += ranges.back().count;
    first_row = 0;
  }
  return write(part, carriers, ranges);
}

WriteReport SinkDriver::write(const TestPartition& part, const std::vector<TestRecord>& records,
                              const std::vector<sluice_row_range>& ranges) {
  const CallOrder::Call running(order_, CallOrder::State::kOpen, "write");
  Position* position = find(part.stream, part.topic, part.partition);
  if (position == nullptr) throw ContractViolation("write to a partition that is not assigned");
  if (records.empty()) throw ContractViolation("write of an empty batch");
  const auto* const block_table =
      ranges.empty() ? nullptr : static_cast<const sluice_sink_blocks*>(sink_->get_extension(sink_->self, SLUICE_EXTENSION_BLOCKS));
  if (!ranges.empty() && (block_table == nullptr || block_table->takes_blocks(sink_->self) == 0))
    throw ContractViolation("the sink does not take blocks");
  const auto memory = std::make_shared<CallMemory>();
  if (keeps_memory_) kept_memory_.push_back(memory);
  const sluice_batch* batch = memory->batch(part, records, position->next);
  if (async_ != nullptr) return submit(*position, *batch, memory);
  running_ = std::make_unique<Running>(Running{.driver = this, .record_count = ranges.empty() ? batch->record_count : 0});
  sluice_write_result result{};
  result.struct_size = sizeof result;
  result.accepted_next = batch->records->offset;
  result.durable_next = position->durable_next;
  result.host_data = running_.get();
  result.record_failed = Running::record_failed;
  result.call_failed = Running::call_failed;
  result.durable = Running::durable;
  WriteReport report;
  const sluice_status status = ranges.empty()
                                   ? sink_->write(sink_->self, &call_, batch, &result)
                                   : block_table->write_blocks(sink_->self, &call_, batch, ranges.data(), &result, &report.declined_rows);
  running_->active = false;

  report.failure = checked_status(host_, "write", status, std::move(running_->failure), cancelled_);
  check_positions(*batch, ranges.empty() ? 1 : ranges.back().count, result, *position);
  report.failed = std::move(running_->failed);
  report.accepted_next = result.accepted_next;
  report.durable_next = result.durable_next;
  memory->overwrite();
  return report;
}

void SinkDriver::check_positions(const sluice_batch& batch, std::uint32_t last_rows, const sluice_write_result& result,
                                 Position& position) {
  const std::uint64_t first = batch.records->offset;
  const auto record_at = [&batch](std::uint32_t index) {
    return reinterpret_cast<const sluice_record*>(reinterpret_cast<const std::byte*>(batch.records) +
                                                  std::size_t{index} * batch.record_stride);
  };
  const std::uint64_t end = record_at(batch.record_count - 1)->offset + last_rows;
  if (result.accepted_next < first || result.accepted_next > end) {
    throw ContractViolation("accepted_next " + std::to_string(result.accepted_next) + " is not within " + std::to_string(first) + " … " +
                            std::to_string(end));
  }
  const auto& failed = running_->failed;
  if (!failed.empty() && record_at(failed.back().index)->offset > result.accepted_next) {
    throw ContractViolation("record " + std::to_string(failed.back().index) + " failed, but the records up to it are not accepted");
  }
  if (result.durable_next < position.durable_next) {
    throw ContractViolation("durable_next went back from " + std::to_string(position.durable_next) + " to " +
                            std::to_string(result.durable_next));
  }
  // With nothing of this batch taken the sink may still report what it had taken before.
  if (result.durable_next > std::max(result.accepted_next, position.accepted_next)) {
    throw ContractViolation("durable_next " + std::to_string(result.durable_next) + " is beyond accepted_next " +
                            std::to_string(result.accepted_next));
  }
  // A host goes on after a failed record, and offers again what was not tried.
  position.next = result.accepted_next;
  if (!failed.empty()) position.next = std::max(position.next, record_at(failed.back().index)->offset + 1);
  position.accepted_next = std::max(position.accepted_next, result.accepted_next);
  position.durable_next = result.durable_next;
}

void SinkDriver::note_durable(const sluice_assignment* partition, std::uint64_t next) {
  if (partition == nullptr) return host_.note_violation("durable for a null partition");
  Position* position = find(view(partition->stream), view(partition->topic), partition->partition);
  if (position == nullptr) return host_.note_violation("durable for a partition that is not assigned");
  if (next < position->durable_next || next > position->accepted_next) {
    return host_.note_violation("durable " + std::to_string(next) + " is not within " + std::to_string(position->durable_next) + " … " +
                                std::to_string(position->accepted_next));
  }
  position->durable_next = next;
}

std::optional<Outcome> SinkDriver::flush() {
  const CallOrder::Call running(order_, CallOrder::State::kOpen, "flush");
  running_ = std::make_unique<Running>(Running{.driver = this});
  sluice_flush_result result{};
  result.struct_size = sizeof result;
  result.host_data = running_.get();
  result.call_failed = Running::call_failed;
  result.durable = Running::durable;
  const sluice_status status = sink_->flush(sink_->self, &call_, &result);
  running_->active = false;
  auto failure = checked_status(host_, "flush", status, std::move(running_->failure), cancelled_);
  if (failure) return failure;
  if (async_ != nullptr) return wait_for_completions();
  for (Position& position : positions_) position.durable_next = position.accepted_next;
  return failure;
}

std::optional<Outcome> SinkDriver::revoke(const std::vector<TestPartition>& parts) {
  const CallOrder::Call running(order_, CallOrder::State::kOpen, "revoke");
  CallMemory memory;
  OutcomeCollector failure(host_);
  const auto abi = memory.assignments(parts);
  for (const TestPartition& part : parts) {
    Position* position = find(part.stream, part.topic, part.partition);
    if (position == nullptr) throw ContractViolation("revoke of a partition that is not assigned");
    positions_.erase(positions_.begin() + (position - positions_.data()));
  }
  const sluice_status status = sink_->revoke(sink_->self, &call_, abi.data(), static_cast<std::uint32_t>(abi.size()), failure.abi());
  if (status == SLUICE_OK) {
    for (const TestPartition& part : parts) host_.flights().give_back(name_of(part));
  }
  return checked_status(host_, "revoke", status, failure.take(), cancelled_);
}

std::optional<Outcome> SinkDriver::close() {
  const CallOrder::Call running(order_, CallOrder::State::kOpen, "close");
  return end();
}

std::optional<Outcome> SinkDriver::end() {
  OutcomeCollector failure(host_);
  const sluice_status status = sink_->close(sink_->self, &call_, failure.abi());
  order_.set(CallOrder::State::kClosed);
  host_.flights().give_back_all();
  positions_.clear();
  return checked_status(host_, "close", status, failure.take(), false);
}

ActionReport SinkDriver::act(std::string_view name, std::string_view arguments) {
  const CallOrder::Call running(order_, CallOrder::State::kOpen, "act");
  const void* const table = sink_->get_extension(sink_->self, SLUICE_EXTENSION_ACTIONS);
  return run_instance_action(host_, table, sink_->self, {.name = name, .arguments = arguments}, cancelled_);
}

void SinkDriver::cancel() {
  cancelled_ = true;
  sink_->cancel(sink_->self);
}

void SinkDriver::set_call(std::uint32_t attempt, std::uint64_t deadline_ns) {
  call_.attempt = attempt;
  call_.deadline_ns = deadline_ns;
}

SinkDriver::Position* SinkDriver::find(std::string_view stream, std::string_view topic, std::uint32_t partition) {
  const auto found = std::find_if(positions_.begin(), positions_.end(), [&](const Position& position) {
    return position.part.stream == stream && position.part.topic == topic && position.part.partition == partition;
  });
  return found == positions_.end() ? nullptr : &*found;
}

const SinkDriver::Position& SinkDriver::position(const TestPartition& part) const {
  const Position* found = const_cast<SinkDriver*>(this)->find(part.stream, part.topic, part.partition);
  if (found == nullptr) throw ContractViolation("a position of a partition that is not assigned");
  return *found;
}

}  // namespace sluice::testing
