// SPDX-License-Identifier: Apache-2.0
// No function here throws: what could, is memory, and the daemon ends without it anyway.
#include <optional>
#include <string_view>

#include <sluice/abi/poll_options.h>
#include <sluice/abi/splits.h>

#include "runtime/plugin/isolation/remote_instance.hpp"
#include "runtime/plugin/poll_writer.hpp"

namespace sluice::isolation {

namespace {

struct RemoteSource {
  RemoteSource(std::unique_ptr<PluginProcess> process, const sluice_host& host)
      : instance(std::move(process), host),
        host_splits(static_cast<const sluice_host_splits*>(host.get_extension(host.host_data, SLUICE_EXTENSION_SPLITS))),
        poll_options(static_cast<const sluice_host_poll_options*>(host.get_extension(host.host_data, SLUICE_EXTENSION_POLL_OPTIONS))) {}

  static RemoteSource& of(void* self) { return *static_cast<RemoteSource*>(self); }

  static sluice_status migrate_state(void* self, const sluice_call* call, const sluice_source_state* from, const sluice_bytes_writer* to,
                                     const sluice_outcome_writer* failure) noexcept {
    RemoteInstance& instance = of(self).instance;
    ByteWriter out = instance.begin();
    out.put(from->version);
    put_bytes(out, from->bytes);
    const auto read = [&](ByteReader& in) {
      sluice_bytes state{};
      if (!get(in, state)) return false;
      (void)to->write(to->host_data, state.ptr, state.len);
      return true;
    };
    return instance.run(CallKind::kMigrateState, *call, read, RemoteInstance::fail_to(failure));
  }

  static sluice_status open(void* self, const sluice_call* call, sluice_text config, const sluice_source_state* state,
                            const sluice_outcome_writer* failure) noexcept {
    RemoteInstance& instance = of(self).instance;
    ByteWriter out = instance.begin();
    put_text(out, config);
    put_state(out, state);
    return instance.run(CallKind::kOpen, *call, failure);
  }

  static sluice_status poll(void* self, const sluice_call* call, const sluice_poll_request* request,
                            const sluice_source_writer* writer) noexcept {
    RemoteSource& source = of(self);
    ByteWriter out = source.instance.begin();
    out.put(request->max_records);
    out.put(request->max_bytes);
    out.put(request->wait_until_ns);
    out.put(request->batch_id);
    out.put(source.poll_options == nullptr ? 0U : source.poll_options->partition_count(source.poll_options->host_data));
    bool turned_away = false;
    const auto read = [&](ByteReader& in) {
      for (std::uint8_t tag = 0; get(in, tag) && tag != static_cast<std::uint8_t>(ListTag::kEnd);) {
        if (tag == static_cast<std::uint8_t>(ListTag::kSplit)) {
          sluice_text split{};
          if (source.host_splits == nullptr || !get(in, split)) return false;
          (void)source.host_splits->begin_split(source.host_splits->host_data, split);
          continue;
        }
        if (tag == static_cast<std::uint8_t>(ListTag::kTopic)) {
          sluice_text topic{};
          if (source.poll_options == nullptr || !get(in, topic)) return false;
          (void)source.poll_options->set_topic(source.poll_options->host_data, topic);
          continue;
        }
        if (tag == static_cast<std::uint8_t>(ListTag::kRecordFailed)) {
          const auto why = get_outcome(in);
          if (!why || !plugin::PollWriter::reject_next(*writer, abi_outcome(*why))) return false;
          continue;
        }
        std::uint32_t output = 0;
        std::int32_t partition = 0;
        if (!source.record.read(in) || !get(in, output) || !get(in, partition)) return false;
        if (turned_away) continue;
        const std::int32_t answer = writer->append(writer->host_data, &source.record.abi(), output, partition);
        turned_away = answer == SLUICE_APPEND_FULL || answer == SLUICE_APPEND_INVALID;
      }
      return source.read_poll_state(in, *writer, turned_away);
    };
    const auto fail = [&](const sluice_outcome& outcome) { writer->fail(writer->host_data, &outcome); };
    const sluice_status status = source.instance.run(CallKind::kPoll, *call, read, fail, request->wait_until_ns);
    if (!turned_away || status != SLUICE_OK) return status;
    // The child was told that all of them were taken: it is to hand them out again.
    (void)source.tell_result(*call, request->batch_id, SLUICE_BATCH_NACKED, fail);
    plugin::Outcome outcome;
    outcome.outcome_class = plugin::OutcomeClass::kTransient;
    outcome.code = "plugin.poll_turned_away";
    outcome.text = "the isolated source returned more data than fits in one append; the poll will be retried";
    fail(abi_outcome(outcome));
    return SLUICE_FAILED;
  }

  bool read_poll_state(ByteReader& in, const sluice_source_writer& writer, bool discard) const {
    std::uint8_t has_state = 0;
    sluice_bytes state{};
    std::uint8_t result_requested = 0;
    if (!get(in, has_state) || !get(in, state) || !get(in, result_requested)) return false;
    if (has_state == 0 || discard) return true;
    (void)writer.set_state(writer.host_data, state);
    return result_requested == 0 || (poll_options != nullptr && poll_options->request_result(poll_options->host_data) == SLUICE_OK);
  }

  template <typename Fail>
  sluice_status tell_result(const sluice_call& call, std::uint64_t batch_id, std::int32_t result, const Fail& fail) {
    ByteWriter out = instance.begin();
    out.put(batch_id);
    out.put(result);
    return instance.run(CallKind::kOnResult, call, [](ByteReader&) { return true; }, fail);
  }
  static sluice_status on_result(void* self, const sluice_call* call, std::uint64_t batch_id, std::int32_t result,
                                 const sluice_outcome_writer* failure) noexcept {
    return of(self).tell_result(*call, batch_id, result, RemoteInstance::fail_to(failure));
  }

  static sluice_status plain(void* self, CallKind kind, const sluice_call* call, const sluice_outcome_writer* failure) {
    RemoteInstance& instance = of(self).instance;
    (void)instance.begin();
    return instance.run(kind, *call, failure);
  }
  static sluice_status pause(void* self, const sluice_call* call, const sluice_outcome_writer* failure) noexcept {
    return plain(self, CallKind::kPause, call, failure);
  }
  static sluice_status resume(void* self, const sluice_call* call, const sluice_outcome_writer* failure) noexcept {
    return plain(self, CallKind::kResume, call, failure);
  }
  static sluice_status close(void* self, const sluice_call* call, const sluice_outcome_writer* failure) noexcept {
    return plain(self, CallKind::kClose, call, failure);
  }
  static sluice_status list(void* self, const sluice_call* call, const sluice_split_writer* to,
                            const sluice_outcome_writer* failure) noexcept {
    RemoteInstance& instance = of(self).instance;
    (void)instance.begin();
    const auto read = [&](ByteReader& in) {
      std::uint8_t tag = 0;
      while (get(in, tag) && tag == static_cast<std::uint8_t>(ListTag::kElement)) {
        sluice_text name{};
        if (!get(in, name)) return false;
        (void)to->add(to->host_data, name);
      }
      return tag == static_cast<std::uint8_t>(ListTag::kEnd);
    };
    return instance.run(CallKind::kListSplits, *call, read, RemoteInstance::fail_to(failure));
  }
  static sluice_status assign(void* self, const sluice_call* call, const sluice_split* split,
                              const sluice_outcome_writer* failure) noexcept {
    RemoteInstance& instance = of(self).instance;
    ByteWriter out = instance.begin();
    put_text(out, split->name);
    put_state(out, split->state);
    return instance.run(CallKind::kAssignSplit, *call, failure);
  }
  static void put_state(ByteWriter& out, const sluice_source_state* state) {
    out.put(static_cast<std::uint8_t>(state == nullptr ? 0 : 1));
    out.put(state == nullptr ? 0U : state->version);
    put_bytes(out, state == nullptr ? sluice_bytes{} : state->bytes);
  }
  // Whether the child's source has splits; nothing: it cannot be told, and `failure` has the reason.
  std::optional<bool> ask_for_splits(const sluice_outcome_writer* failure) {
    (void)instance.begin();
    std::uint8_t has = 0;
    const sluice_call call{.struct_size = sizeof(sluice_call), .attempt = 1, .deadline_ns = SLUICE_NO_DEADLINE};
    const auto read = [&](ByteReader& in) { return get(in, has); };
    if (instance.run(CallKind::kHasSplits, call, read, RemoteInstance::fail_to(failure)) != SLUICE_OK) return std::nullopt;
    return has != 0;
  }
  static void destroy(void* self) noexcept { delete &of(self); }
  static void cancel(void* self) noexcept { of(self).instance.cancel(); }
  static const void* get_extension(void* self, const char* id) noexcept {
    static constexpr sluice_source_splits kSplits = {
        .struct_size = sizeof(sluice_source_splits), .reserved = 0, .list = &RemoteSource::list, .assign = &RemoteSource::assign};
    if (std::string_view(id) == SLUICE_EXTENSION_ACTIONS) return &RemoteInstance::kActions<RemoteSource>;
    return of(self).has_splits && std::string_view(id) == SLUICE_EXTENSION_SPLITS ? &kSplits : nullptr;
  }

  RemoteInstance instance;
  const sluice_host_splits* host_splits;
  const sluice_host_poll_options* poll_options;
  bool has_splits = false;
  ReadRecord record;
  sluice_source table{};
};

}  // namespace

const sluice_source* create_remote_source(const RemoteOptions& options, std::uint32_t index, const sluice_host* host,
                                          const sluice_outcome_writer* failure) {
  auto process = RemoteInstance::create(options, /*is_sink=*/false, index, *host, failure);
  if (!process) return nullptr;
  auto source = std::make_unique<RemoteSource>(std::move(process), *host);
  const auto has_splits = source->ask_for_splits(failure);
  if (!has_splits) return nullptr;
  source->has_splits = *has_splits;
  source->table = {.struct_size = sizeof(sluice_source),
                   .reserved = 0,
                   .self = source.get(),
                   .migrate_state = &RemoteSource::migrate_state,
                   .open = &RemoteSource::open,
                   .poll = &RemoteSource::poll,
                   .on_result = &RemoteSource::on_result,
                   .pause = &RemoteSource::pause,
                   .resume = &RemoteSource::resume,
                   .close = &RemoteSource::close,
                   .destroy = &RemoteSource::destroy,
                   .cancel = &RemoteSource::cancel,
                   .get_extension = &RemoteSource::get_extension};
  return &source.release()->table;
}

}  // namespace sluice::isolation
