// SPDX-License-Identifier: Apache-2.0
#include <span>
#include <vector>

#include <fmt/format.h>

#include "core/entry/limits.hpp"
#include "runtime/plugin/complete_table.hpp"
#include "runtime/plugin/host_poll_options.hpp"
#include "runtime/plugin/host_splits.hpp"
#include "runtime/plugin/isolation/served.hpp"
#include "runtime/plugin/poll_writer.hpp"

namespace sluice::isolation {

namespace {

// What one poll may hold so that the log takes it whole: more than enough for the 32 MiB that the host asks for.
constexpr std::uint64_t kPollRoom = entry::kEntryBytesMax - entry::kStateSectionBytesMax;
constexpr std::uint64_t kRefusedRoom = entry::kRecordBytesMax / 2;
// A refused record crosses as it came, so that the daemon may hash it.
constexpr std::uint64_t kRefusedRecordBytesMax = 48u << 20;
static_assert(kPollRoom + kRefusedRecordBytesMax + (8u << 20) < kAreaBytes, "with the state and the end of the answer");

// Whether the log will take a record, as the daemon will answer when it hears of it.
class Room final : public plugin::RecordSink {
 public:
  plugin::AppendAnswer append(const RecordView& record, std::uint32_t, std::optional<PartitionIndex>) override {
    const std::uint64_t bytes = entry::kMessageHeaderBytes + entry::kEntryAlignment + record.headers.encoded().size() +
                                (record.key ? record.key->size() : 0) + (record.payload ? record.payload->size() : 0);
    if (taken_ > 0 && taken_ + bytes > kPollRoom) return plugin::AppendAnswer::kFull;
    taken_ += bytes;
    return plugin::AppendAnswer::kOk;
  }
  plugin::AppendAnswer refuse(const RecordView& record, std::uint32_t, const plugin::Outcome&) override {
    if (refused_ >= kRefusedRoom) return plugin::AppendAnswer::kFull;
    // At most this much of it is kept.
    refused_ += std::min<std::uint64_t>(entry::kRecordBytesMax, (record.payload ? record.payload->size() : 0) + 1024);
    return plugin::AppendAnswer::kOk;
  }
  // The daemon resolves the topic when it receives the poll.
  plugin::CallResult<std::uint32_t> route(std::uint32_t output, std::string_view) override { return output; }

 private:
  std::uint64_t taken_ = 0;
  std::uint64_t refused_ = 0;
};

class ServedSource final : public Served {
 public:
  ServedSource(const sluice_source& source, const sluice_source_splits* splits, std::unique_ptr<plugin::HostSplits> host_splits,
               std::unique_ptr<plugin::HostPollOptions> poll_options, const ServedLimits& limits)
      : source_(source), splits_(splits), host_splits_(std::move(host_splits)), poll_options_(std::move(poll_options)), limits_(limits) {
    options_.record_bytes_max = limits.record_bytes_max;
    options_.state_bytes_max = limits.state_bytes_max;
  }
  ~ServedSource() override { source_.destroy(source_.self); }

  std::int32_t call(CallKind kind, const sluice_call& call, ByteReader& in, ByteWriter& out, plugin::OutcomeSlot& outcome) override {
    switch (kind) {
      case CallKind::kMigrateState:
        return migrate_state(call, in, out, outcome);
      case CallKind::kOpen:
        return open(call, in, outcome);
      case CallKind::kPoll:
        return poll(call, in, out, outcome);
      case CallKind::kOnResult: {
        std::uint64_t batch_id = 0;
        std::int32_t result = 0;
        if (!get(in, batch_id) || !get(in, result)) return kUnreadable;
        return source_.on_result(source_.self, &call, batch_id, result, outcome.writer());
      }
      case CallKind::kPause:
        return source_.pause(source_.self, &call, outcome.writer());
      case CallKind::kResume:
        return source_.resume(source_.self, &call, outcome.writer());
      case CallKind::kAction:
        return serve_action(source_.get_extension(source_.self, SLUICE_EXTENSION_ACTIONS), source_.self, call, in, out, outcome);
      case CallKind::kClose:
        return source_.close(source_.self, &call, outcome.writer());
      case CallKind::kHasSplits:
        out.put(static_cast<std::uint8_t>(splits_ == nullptr ? 0 : 1));
        return SLUICE_OK;
      case CallKind::kListSplits:
        return splits_ == nullptr ? kUnreadable : list(call, out, outcome);
      case CallKind::kAssignSplit:
        return splits_ == nullptr ? kUnreadable : assign(call, in, outcome);
      default:
        return kUnreadable;
    }
  }
  void cancel() noexcept override { source_.cancel(source_.self); }

 private:
  // The daemon checks the names.
  static sluice_status add_split(void* self, sluice_text name) noexcept {
    ByteWriter& out = *static_cast<ByteWriter*>(self);
    out.put(static_cast<std::uint8_t>(ListTag::kElement));
    put_text(out, name);
    return SLUICE_OK;
  }
  std::int32_t list(const sluice_call& call, ByteWriter& out, plugin::OutcomeSlot& outcome) {
    const sluice_split_writer writer{.struct_size = sizeof writer, .reserved = 0, .host_data = &out, .add = &ServedSource::add_split};
    const std::int32_t status = splits_->list(source_.self, &call, &writer, outcome.writer());
    out.put(static_cast<std::uint8_t>(ListTag::kEnd));
    return status;
  }
  // `state` is in `room`, or null if there is none.
  static bool get_state(ByteReader& in, sluice_source_state& room, const sluice_source_state*& state) {
    std::uint8_t has_state = 0;
    room = {.struct_size = sizeof(sluice_source_state), .version = 0, .bytes = {}};
    if (!get(in, has_state) || !get(in, room.version) || !get(in, room.bytes)) return false;
    state = has_state != 0 ? &room : nullptr;
    return true;
  }
  std::int32_t assign(const sluice_call& call, ByteReader& in, plugin::OutcomeSlot& outcome) {
    sluice_split split{.struct_size = sizeof(sluice_split), .reserved = 0, .name = {}, .state = nullptr};
    sluice_source_state state{};
    if (!get(in, split.name) || !get_state(in, state, split.state)) return kUnreadable;
    const std::int32_t status = splits_->assign(source_.self, &call, &split, outcome.writer());
    // One that has ended meanwhile stays: the daemon knows.
    if (status == SLUICE_OK) host_splits_->assigned({split.name.ptr, split.name.len});
    return status;
  }

  std::int32_t open(const sluice_call& call, ByteReader& in, plugin::OutcomeSlot& outcome) {
    sluice_text config{};
    sluice_source_state room{};
    const sluice_source_state* state = nullptr;
    if (!get(in, config) || !get_state(in, room, state)) return kUnreadable;
    return source_.open(source_.self, &call, config, state, outcome.writer());
  }

  struct State {
    std::uint64_t bytes_max = 0;
    ByteVector bytes;
    bool refused = false;

    static sluice_status write(void* self, const void* ptr, std::uint64_t len) noexcept {
      auto& state = *static_cast<State*>(self);
      if (state.refused || (ptr == nullptr && len > 0) || len > state.bytes_max - state.bytes.size()) {
        state.refused = true;
        return SLUICE_FAILED;
      }
      const auto* from = static_cast<const std::byte*>(ptr);
      state.bytes.insert(state.bytes.end(), from, from + len);
      return SLUICE_OK;
    }
  };
  std::int32_t migrate_state(const sluice_call& call, ByteReader& in, ByteWriter& out, plugin::OutcomeSlot& outcome) {
    sluice_source_state from{.struct_size = sizeof(sluice_source_state), .version = 0, .bytes = {}};
    if (!get(in, from.version) || !get(in, from.bytes)) return kUnreadable;
    State state{.bytes_max = limits_.state_bytes_max, .bytes = {}};
    const sluice_bytes_writer writer{.struct_size = sizeof writer, .reserved = 0, .host_data = &state, .write = &State::write};
    const std::int32_t status = source_.migrate_state(source_.self, &call, &from, &writer, outcome.writer());
    out.put_sized(Bytes(state.bytes));
    if (!state.refused || status != SLUICE_OK) return status;
    outcome.outcome() = plugin::contract_violation(
        fmt::format("migrate_state wrote null, or more than {} bytes, and ignored the error", limits_.state_bytes_max));
    return SLUICE_FAILED;
  }

  // Passes on what the plugin appends to a writer that answers as the daemon's will, and keeps what was taken as it came.
  struct Poll {
    plugin::PollWriter& judge;
    ByteWriter& out;
    std::uint64_t too_long = 0;  // bytes of a record that cannot cross
    bool has_split = false;      // it was said whose poll this is, or there are none
    std::string topic{};         // as last sent to the daemon

    void send_topic() {
      if (topic == judge.topic()) return;
      topic = judge.topic();
      out.put(static_cast<std::uint8_t>(ListTag::kTopic));
      out.put_sized(topic);
    }

    void say_split() {
      if (has_split || !judge.split()) return;
      has_split = true;
      out.put(static_cast<std::uint8_t>(ListTag::kSplit));
      out.put_sized(*judge.split());
    }

    static std::int32_t append(void* self, const sluice_record* record, std::uint32_t output, std::int32_t partition) noexcept {
      auto& poll = *static_cast<Poll*>(self);
      const sluice_source_writer& judge = *poll.judge.writer();
      const std::int32_t answer = judge.append(judge.host_data, record, output, partition);
      if (answer != SLUICE_APPEND_OK && answer != SLUICE_APPEND_TOO_LARGE) return answer;
      if (const std::uint64_t bytes = encoded_bytes(*record); answer == SLUICE_APPEND_TOO_LARGE && bytes > kRefusedRecordBytesMax) {
        poll.too_long = bytes;
        return SLUICE_APPEND_INVALID;
      }
      poll.say_split();
      poll.send_topic();
      poll.out.put(static_cast<std::uint8_t>(ListTag::kElement));
      put_record(poll.out, *record);
      poll.out.put(output);
      poll.out.put(partition);
      return answer;
    }
    static sluice_status set_state(void* self, sluice_bytes state) noexcept {
      const sluice_source_writer& judge = *static_cast<Poll*>(self)->judge.writer();
      return judge.set_state(judge.host_data, state);
    }
    static void fail(void* self, const sluice_outcome* outcome) noexcept {
      const sluice_source_writer& judge = *static_cast<Poll*>(self)->judge.writer();
      judge.fail(judge.host_data, outcome);
    }
  };
  std::int32_t poll(const sluice_call& call, ByteReader& in, ByteWriter& out, plugin::OutcomeSlot& outcome) {
    sluice_poll_request request{};
    request.struct_size = sizeof request;
    if (!get(in, request.max_records) || !get(in, request.max_bytes) || !get(in, request.wait_until_ns) || !get(in, request.batch_id))
      return kUnreadable;
    plugin::PollRequest limits{.records_max = request.max_records, .bytes_max = request.max_bytes};
    if (!get(in, limits.partitions)) return kUnreadable;
    Room room;
    plugin::PollWriter judge(limits, room, options_, no_secrets(), splits_ == nullptr ? nullptr : host_splits_.get());
    host_splits_->set_poll(&judge);
    poll_options_->set_poll(&judge);
    Poll poll{.judge = judge, .out = out, .has_split = splits_ == nullptr};
    const sluice_source_writer writer{.struct_size = sizeof writer,
                                      .reserved = 0,
                                      .host_data = &poll,
                                      .append = &Poll::append,
                                      .set_state = &Poll::set_state,
                                      .fail = &Poll::fail};
    std::int32_t status = source_.poll(source_.self, &call, &request, &writer);
    host_splits_->set_poll(nullptr);
    poll_options_->set_poll(nullptr);
    poll.say_split();
    out.put(static_cast<std::uint8_t>(ListTag::kEnd));
    outcome.outcome() = std::move(judge.outcome());
    plugin::PollReport report = judge.finish(std::nullopt);
    if (poll.too_long > 0) {
      report.failure = plugin::contract_violation(
          fmt::format("poll appended a record of {} bytes; the limit with process isolation is {}", poll.too_long, kRefusedRecordBytesMax));
    }
    if (report.failure) {
      outcome.outcome() = std::move(report.failure);
      status = SLUICE_FAILED;
    }
    out.put(static_cast<std::uint8_t>(report.state ? 1 : 0));
    out.put_sized(report.state ? Bytes(*report.state) : Bytes());
    out.put(static_cast<std::uint8_t>(report.result_requested ? 1 : 0));
    return status;
  }

  sluice_source source_;
  const sluice_source_splits* splits_;  // null: it has none
  std::unique_ptr<plugin::HostSplits> host_splits_;
  std::unique_ptr<plugin::HostPollOptions> poll_options_;
  ServedLimits limits_;
  plugin::InstanceOptions options_;
};

}  // namespace

std::unique_ptr<Served> serve_source(const sluice_connector_factory& factory, std::uint32_t index, plugin::HostTable& host,
                                     const ServedLimits& limits, plugin::OutcomeSlot& failure) {
  auto host_splits = std::make_unique<plugin::HostSplits>(host);
  auto poll_options = std::make_unique<plugin::HostPollOptions>(host);
  const sluice_source* source = factory.create_source(index, host.table(), failure.writer());
  if (source == nullptr) return nullptr;
  if (!plugin::is_complete(*source)) {
    failure.outcome() = plugin::contract_violation("create_source returned a table that is too short or lacks a function");
    return nullptr;
  }
  const auto* splits = static_cast<const sluice_source_splits*>(source->get_extension(source->self, SLUICE_EXTENSION_SPLITS));
  if (splits != nullptr && !plugin::is_complete(*splits)) {
    failure.outcome() = plugin::contract_violation("the source's table for " SLUICE_EXTENSION_SPLITS " is too short or lacks a function");
    return nullptr;
  }
  return std::make_unique<ServedSource>(*source, splits, std::move(host_splits), std::move(poll_options), limits);
}

}  // namespace sluice::isolation
