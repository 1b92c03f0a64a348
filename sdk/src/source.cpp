// SPDX-License-Identifier: Apache-2.0
#include <sluice/source.hpp>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <sluice/abi/poll_options.h>
#include <sluice/abi/record_limit.h>
#include <sluice/abi/rejection.h>
#include <sluice/abi/topic_copy.h>
#include <sluice/abi/traits.h>
#include <sluice/connector/topic_copy.hpp>
#include <sluice/plugin.hpp>
#include <sluice/queue/source.hpp>
#include <sluice/topic_name.hpp>

#include "action_thunk.hpp"
#include "record_shaper.hpp"
#include "thunk.hpp"

namespace sluice {
namespace {

const sluice_host_poll_options& poll_options_of(const sluice_host& host) {
  if (const auto* options = detail::host_extension<sluice_host_poll_options>(host, SLUICE_EXTENSION_POLL_OPTIONS)) return *options;
  throw FatalError("plugin.unsupported_extension",
                   "the source needs the extension " SLUICE_EXTENSION_POLL_OPTIONS ", which this host lacks", {.hint = "upgrade Sluice"});
}

const sluice_host_topic_copy* topic_copy_table(const Context& context) {
  return detail::host_extension<sluice_host_topic_copy>(context.host(), SLUICE_EXTENSION_TOPIC_COPY);
}

std::string config_lines(const std::map<std::string, std::string>& configs) {
  std::string lines;
  for (const auto& [name, value] : configs) {
    if (name.find_first_of("=\n") != std::string::npos || value.find('\n') != std::string::npos) continue;  // no config of Kafka has these
    lines.append(name).append("=").append(value).append("\n");
  }
  return lines;
}

}  // namespace

bool can_copy_topics(const Context& context) {
  return topic_copy_table(context) != nullptr;
}

TopicCopy prepare_topic_copy(const Context& context, const TopicDescription& description) {
  const std::string failure = "cannot prepare the copy of topic " + description.kafka_name + ": ";
  const sluice_host_topic_copy* const table = topic_copy_table(context);
  if (table == nullptr) throw FatalError("source.topic_copy", failure + "the host copies topics only into the stream `kafka`");
  const std::string configs = config_lines(description.configs);
  const std::string inherited = config_lines(description.inherited_configs);
  const sluice_topic_copy_request request{.struct_size = sizeof(sluice_topic_copy_request),
                                          .partitions = description.partitions,
                                          .topic = abi_text(description.topic),
                                          .kafka_name = abi_text(description.kafka_name),
                                          .configs = abi_text(configs),
                                          .inherited_configs = abi_text(inherited)};
  sluice_topic_copy_response response{};
  response.struct_size = sizeof response;
  const bool succeeded = table->prepare(table->host_data, &request, &response) == SLUICE_OK;
  std::string text(response.text, response.len);
  if (succeeded) return {response.partitions, response.retry != 0, std::move(text)};
  if (response.retry != 0) throw ConnectorError("source.topic_copy", failure + text);
  throw FatalError("source.topic_copy", failure + text);
}

void SourceWriter::select_topic(std::string_view topic) {
  const sluice_host_poll_options& options = poll_options_of(host_);
  if ((!topic.empty() && !is_topic_name(topic)) || options.set_topic(options.host_data, abi_text(topic)) != SLUICE_OK) {
    throw FatalError("source.invalid_record",
                     "the source routed a record to \"" + std::string(topic) + "\", which is not a valid topic name",
                     {.hint = "the connector should convert external names with sluice::to_topic_name"});
  }
  topic_ = topic;
}

void SourceWriter::checkpoint(std::string_view state) {
  const sluice_host_poll_options& options = poll_options_of(host_);
  set_state(state);
  if (options.request_result(options.host_data) != SLUICE_OK) throw FatalError("host.contract", "the host rejected a checkpoint");
  result_requested_ = true;
}

void SourceWriter::begin_split() {
  const std::string* const name = std::exchange(split_due_, nullptr);
  if (name == nullptr) return;
  const sluice_host_splits* const splits = detail::host_splits(host_);
  if (splits == nullptr || splits->begin_split(splits->host_data, abi_text(*name)) == SLUICE_OK) return;
  throw FatalError("host.contract", "the host does not know the split \"" + *name + "\" that it has assigned");
}

AppendResult SourceWriter::append(const SourceRecord& record, Route route) {
  if (shaper_ == nullptr) return append_with_flags(record, route, 0);
  SourceRecord shaped;
  try {
    shaped = shaper_->complete(record);
  } catch (const RecordError& error) {
    return reject(record, error.outcome().text, route);
  }
  return append_with_flags(shaped, route, 0);
}

bool SourceWriter::can_reject() const {
  return detail::host_extension<void>(host_, SLUICE_EXTENSION_REJECTION) != nullptr;
}

AppendResult SourceWriter::reject(SourceRecord record, std::string_view reason, Route route) {
  if (!can_reject()) {
    throw FatalError("plugin.unsupported_extension", "this host cannot reject an item: " + std::string(reason), {.hint = "upgrade Sluice"});
  }
  std::vector<Header> headers(record.headers.begin(), record.headers.end());
  headers.emplace_back("reason", reason);
  record.headers = headers;
  return append_with_flags(record, route, SLUICE_RECORD_IS_REJECTED) == AppendResult::kFull ? AppendResult::kFull : AppendResult::kOk;
}

AppendResult SourceWriter::append_with_flags(const SourceRecord& record, Route route, unsigned flags) {
  begin_split();
  if (record.topic != topic_) select_topic(record.topic);
  sluice_record abi{};
  abi.struct_size = sizeof abi;
  if (record.key) flags |= SLUICE_RECORD_HAS_KEY;
  if (record.payload) flags |= SLUICE_RECORD_HAS_PAYLOAD;
  abi.flags = static_cast<std::uint16_t>(flags);
  abi.format = static_cast<std::uint16_t>(record.format);
  abi.schema_id = record.schema_id;
  abi.header_count = static_cast<std::uint32_t>(record.headers.size());
  abi.id_low = record.id_low;
  abi.id_high = record.id_high;
  if (record.key) abi.key = abi_bytes(*record.key);
  if (record.payload) abi.payload = abi_bytes(*record.payload);
  abi.headers = reinterpret_cast<const sluice_header*>(record.headers.data());
  abi.origin_timestamp_us = record.origin_timestamp_us;
  switch (abi_.append(abi_.host_data, &abi, route.output, route.partition)) {
    case SLUICE_APPEND_OK:
      ++handed_out_;
      return AppendResult::kOk;
    case SLUICE_APPEND_FULL:
      return AppendResult::kFull;
    case SLUICE_APPEND_TOO_LARGE:
      ++handed_out_;
      return AppendResult::kTooLarge;
    default:
      throw FatalError("source.invalid_record", "the host refused a record for output " + std::to_string(route.output) + ", partition " +
                                                    std::to_string(route.partition) + ": there is no such output or partition");
  }
}

void SourceWriter::set_state(std::string_view state) {
  begin_split();
  if (abi_.set_state(abi_.host_data, abi_bytes(state)) == SLUICE_OK) return;
  throw FatalError("source.state_too_large", "the source's state of " + std::to_string(state.size()) + " bytes is above the host's limit");
}

namespace detail {
namespace {

// Owned by the host through its table; `self` of every thunk.
struct SourceInstance {
  sluice_source table{};
  const Registration* registration;
  Context context;
  std::unique_ptr<Source> source;        // from open to close
  std::unique_ptr<RecordShaper> shaper;  // null unless the source declares fields
  std::optional<Outcome> library_failure;

  SourceInstance(const Registration& from, const sluice_host& host) : registration(&from), context(host) {}

  [[nodiscard]] Source& opened() const {
    if (source == nullptr) throw FatalError("host.contract", "the host used a source that is not open");
    return *source;
  }
  // A library's exception can leave the source half-updated, for example with its cursor past rows that it never emitted.
  // Daemons before 0.4 would call it again, so the error repeats until it is reopened.
  [[nodiscard]] Source& intact() const {
    if (library_failure && !registration->drains) throw OutcomeError(*library_failure);
    return opened();
  }
  sluice_status run(const char* call_name, const sluice_call& call, const auto& body, const auto& report) noexcept {
    // A source that drains is never reopened, so the exception is fatal. Only a QueueSource is known to survive it.
    if (registration->drains && source != nullptr && dynamic_cast<const QueueSource*>(source.get()) == nullptr)
      return guarded(call_name, context, call, body, report);
    return guarded(call_name, context, call, [&] { with_library_errors(call_name, body, &library_failure); }, report);
  }
};

SourceInstance& source_instance(void* self) {
  return *static_cast<SourceInstance*>(self);
}

sluice_status source_migrate_state(void* self, const sluice_call* call, const sluice_source_state* from, const sluice_bytes_writer* out,
                                   const sluice_outcome_writer* failure) noexcept {
  SourceInstance& instance = source_instance(self);
  const auto body = [&] {
    const Registration& registration = *instance.registration;
    if (registration.migrate_state == nullptr) {
      throw FatalError("source.state_version", std::string(registration.descriptor.id) + " cannot read a state of version " +
                                                   std::to_string(from->version) + ", it writes version " +
                                                   std::to_string(registration.descriptor.state_version));
    }
    const std::string migrated = registration.migrate_state(from->version, view(from->bytes));
    if (out->write(out->host_data, migrated.data(), migrated.size()) != SLUICE_OK) {
      throw FatalError("source.state_too_large",
                       "the migrated state of " + std::to_string(migrated.size()) + " bytes is above the host's limit");
    }
  };
  return guarded("migrate_state", instance.context, *call, body, report_to(failure));
}

// Under a host that knows no splits.
void read_as_a_whole(SplitSource& source, std::optional<std::string_view> state) {
  if (source.list() != std::vector<std::string>{SplitSource::kWhole}) {
    throw FatalError("source.needs_splits", "the source has several splits, but this host does not support splits",
                     {.hint = "use a newer version of Sluice"});
  }
  source.assign({.name = SplitSource::kWhole, .state = state});
}

sluice_status source_open(void* self, const sluice_call* call, sluice_text config_json, const sluice_source_state* state,
                          const sluice_outcome_writer* failure) noexcept {
  SourceInstance& instance = source_instance(self);
  const auto body = [&] {
    if (instance.source != nullptr) throw FatalError("host.contract", "the host opened a source twice");
    instance.library_failure.reset();
    const Registration& registration = *instance.registration;
    if (RecordShaper::is_needed(registration.records)) instance.shaper = std::make_unique<RecordShaper>(registration.records);
    const auto bytes = state == nullptr ? std::nullopt : std::optional(view(state->bytes));
    open_with_retries(registration, view(config_json), instance.context, [&] {
      auto source = registration.make_source(view(config_json), instance.context);
      source->open(bytes);
      if (registration.has_splits && host_splits(instance.context.host()) == nullptr) {
        read_as_a_whole(static_cast<SplitSource&>(*source), bytes);
      }
      instance.source = std::move(source);
    });
  };
  return instance.run("open", *call, body, report_to(failure));
}

sluice_status source_poll(void* self, const sluice_call* call, const sluice_poll_request* abi,
                          const sluice_source_writer* abi_writer) noexcept {
  SourceInstance& instance = source_instance(self);
  const auto* const options = host_extension<sluice_host_poll_options>(instance.context.host(), SLUICE_EXTENSION_POLL_OPTIONS);
  const auto* const limit = host_extension<sluice_host_record_limit>(instance.context.host(), SLUICE_EXTENSION_RECORD_LIMIT);
  const PollRequest request{.max_records = abi->max_records,
                            .max_bytes = abi->max_bytes,
                            .wait_until_ns = abi->wait_until_ns,
                            .batch_id = abi->batch_id,
                            .partitions = options == nullptr ? 0 : options->partition_count(options->host_data),
                            .max_record_bytes = limit == nullptr ? 0 : limit->max_record_bytes(limit->host_data),
                            .draining = instance.registration->drains && abi->wait_until_ns == SLUICE_POLL_DRAIN};
  SourceWriter writer(*abi_writer, instance.context.host(), instance.shaper.get());
  const auto report = [&](const sluice_outcome& outcome) noexcept {
    const sluice_outcome failure = as_call_failure(outcome);
    abi_writer->fail(abi_writer->host_data, &failure);
  };
  return instance.run("poll", *call, [&] { instance.intact().poll(request, writer); }, report);
}

sluice_status source_on_result(void* self, const sluice_call* call, std::uint64_t batch_id, std::int32_t result,
                               const sluice_outcome_writer* failure) noexcept {
  SourceInstance& instance = source_instance(self);
  // Anything but an acknowledgement must not lead to destructive work.
  const BatchResult what = result == SLUICE_BATCH_ACKED ? BatchResult::kAcked : BatchResult::kNacked;
  return instance.run("on_result", *call, [&] { instance.intact().on_result(batch_id, what); }, report_to(failure));
}

sluice_status source_pause(void* self, const sluice_call* call, const sluice_outcome_writer* failure) noexcept {
  SourceInstance& instance = source_instance(self);
  return instance.run("pause", *call, [&] { instance.opened().pause(); }, report_to(failure));
}

sluice_status source_resume(void* self, const sluice_call* call, const sluice_outcome_writer* failure) noexcept {
  SourceInstance& instance = source_instance(self);
  return instance.run("resume", *call, [&] { instance.opened().resume(); }, report_to(failure));
}

sluice_status source_close(void* self, const sluice_call* call, const sluice_outcome_writer* failure) noexcept {
  SourceInstance& instance = source_instance(self);
  const std::unique_ptr<Source> source = std::move(instance.source);
  try {
    instance.context.begin_call(*call);
    if (source != nullptr && instance.registration->has_splits) static_cast<SplitSource&>(*source).end_readers();
    if (source != nullptr) with_library_errors("close", [&] { source->close(); });
    return SLUICE_OK;
  } catch (...) {
    report_thrown("close", instance.context.cancelled(), report_to(failure));
    return SLUICE_FAILED;
  }
}

void source_destroy(void* self) noexcept {
  delete &source_instance(self);
}

void source_cancel(void* self) noexcept {
  source_instance(self).context.request_stop();
}

// Only of an instance whose registration has splits.
SplitSource& opened_splits(void* self) {
  return static_cast<SplitSource&>(source_instance(self).intact());
}

sluice_status source_list_splits(void* self, const sluice_call* call, const sluice_split_writer* out,
                                 const sluice_outcome_writer* failure) noexcept {
  const auto body = [&] {
    for (const std::string& name : opened_splits(self).list()) {
      if (out->add(out->host_data, abi_text(name)) == SLUICE_OK) continue;
      throw FatalError("source.split", "the host rejected the split \"" + name + "\": its name is too long, or there are too many");
    }
  };
  return source_instance(self).run("list_splits", *call, body, report_to(failure));
}

sluice_status source_assign_split(void* self, const sluice_call* call, const sluice_split* split,
                                  const sluice_outcome_writer* failure) noexcept {
  const auto body = [&] {
    opened_splits(self).assign(
        {.name = view(split->name), .state = split->state == nullptr ? std::nullopt : std::optional(view(split->state->bytes))});
  };
  return source_instance(self).run("assign_split", *call, body, report_to(failure));
}

const void* source_get_extension(void* self, const char* id) noexcept {
  if (std::string_view(id) == SLUICE_EXTENSION_ACTIONS) return actions_table(source_instance(self));
  static constexpr sluice_source_splits kSplits = {sizeof(sluice_source_splits), 0, source_list_splits, source_assign_split};
  return source_instance(self).registration->has_splits && std::string_view(id) == SLUICE_EXTENSION_SPLITS ? &kSplits : nullptr;
}

}  // namespace

const sluice_source* create_source(const Registration& registration, const sluice_host& host) {
  auto instance = std::make_unique<SourceInstance>(registration, host);
  sluice_source& table = instance->table;
  table.struct_size = sizeof table;
  table.self = instance.get();
  table.migrate_state = source_migrate_state;
  table.open = source_open;
  table.poll = source_poll;
  table.on_result = source_on_result;
  table.pause = source_pause;
  table.resume = source_resume;
  table.close = source_close;
  table.destroy = source_destroy;
  table.cancel = source_cancel;
  table.get_extension = source_get_extension;
  return &instance.release()->table;
}

}  // namespace detail
}  // namespace sluice
