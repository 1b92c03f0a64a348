// SPDX-License-Identifier: Apache-2.0
#include "runtime/plugin/source_instance.hpp"

#include <fmt/format.h>

#include "core/base/assert.hpp"
#include "runtime/base/text.hpp"
#include "runtime/plugin/bounded_bytes.hpp"
#include "runtime/plugin/complete_table.hpp"
#include "runtime/plugin/host_poll_options.hpp"
#include "runtime/plugin/host_splits.hpp"
#include "runtime/plugin/loaded_plugin.hpp"
#include "runtime/plugin/poll_writer.hpp"

namespace sluice::plugin {

struct SourceInstance::Core final : InstanceCore {
  Core(std::shared_ptr<LoadedPlugin> plugin, InstanceOptions options)
      : InstanceCore(std::move(plugin), std::move(options)), host_splits(host()) {}
  void destroy_plugin() override { source.destroy(source.self); }
  void cancel_plugin() override { source.cancel(source.self); }
  const void* plugin_extension(const char* id) override { return source.get_extension(source.self, id); }
  void* plugin_self() const override { return source.self; }

  sluice_source source{};                        // a copy: a plugin that overwrites its table changes nothing here
  const sluice_source_splits* splits = nullptr;  // null: it reads its origin as a whole
  std::optional<bool> is_whole;                  // as it was listed first
  HostSplits host_splits;
  HostPollOptions poll_options{host()};
};

namespace {

sluice_source_state abi_state(const SavedState& state) {
  return {.struct_size = sizeof(sluice_source_state),
          .version = state.version,
          .bytes = {reinterpret_cast<const std::uint8_t*>(state.bytes.data()), state.bytes.size()}};
}

}  // namespace

CallResult<std::uint32_t> RecordSink::route(std::uint32_t /*output*/, std::string_view topic) {
  Outcome outcome;
  outcome.code = error_info(Errc::kUnsupportedExtension).name;
  outcome.text = fmt::format("the source routed a record to the topic '{}', but this host writes only to the topics in [[streams]]",
                             clean_text(topic, kOutcomeTextBytesMax));
  return std::unexpected(std::move(outcome));
}

SourceInstance::SourceInstance(std::unique_ptr<Core> core) : Instance(std::move(core)) {}

SourceInstance::Core& SourceInstance::core() const {
  return static_cast<Core&>(*core_);
}

CallResult<std::unique_ptr<SourceInstance>> SourceInstance::create(std::shared_ptr<LoadedPlugin> plugin, std::string_view connector,
                                                                   InstanceOptions options) {
  const auto index = plugin->find(/*is_sink=*/false, connector);
  if (!index) return std::unexpected(index.error());
  const LoadedPlugin& owner = *plugin;
  const auto make = [&](const sluice_host* host, const sluice_outcome_writer* failure) {
    return owner.create_source(*index, host, failure);
  };
  return create(std::make_unique<Core>(std::move(plugin), std::move(options)), make);
}

CallResult<std::unique_ptr<SourceInstance>> SourceInstance::create(const sluice_connector_factory& factory, std::uint32_t index,
                                                                   InstanceOptions options) {
  const auto make = [&](const sluice_host* host, const sluice_outcome_writer* failure) {
    return factory.create_source(index, host, failure);
  };
  return create(std::make_unique<Core>(nullptr, std::move(options)), make);
}

CallResult<std::unique_ptr<SourceInstance>> SourceInstance::create(std::unique_ptr<Core> core, const MakeTable& make) {
  const sluice_source* table = nullptr;
  const auto created = core->simple_call("create_source", [&](const sluice_outcome_writer* failure) {
    const auto control = core->control();
    table = make(core->host().table(), failure);
    return table != nullptr ? SLUICE_OK : SLUICE_FAILED;
  });
  if (!created) return std::unexpected(created.error());
  if (!is_complete(*table))
    return std::unexpected(contract_violation("create_source returned a table that is too short or lacks a function"));
  core->source = *table;
  const auto asked = core->simple_call("get_extension", [&](const sluice_outcome_writer*) {
    core->splits = static_cast<const sluice_source_splits*>(core->source.get_extension(core->source.self, SLUICE_EXTENSION_SPLITS));
    return SLUICE_OK;
  });
  if (!asked) return std::unexpected(asked.error());
  if (core->splits != nullptr && !is_complete(*core->splits)) {
    return std::unexpected(contract_violation("the source's table for " SLUICE_EXTENSION_SPLITS " is too short or lacks a function"));
  }
  return std::unique_ptr<SourceInstance>(new SourceInstance(std::move(core)));
}

// Worker calls take the core at their beginning and never look at `this` again: an abandoned instance may be gone when its call returns.
CallResult<ByteVector> SourceInstance::migrate_state(const SavedState& from, const CallOptions& call) {
  Core& core = this->core();
  BoundedBytes migrated(core.options().state_bytes_max);
  const auto done = core.simple_call_unless_cancelled("migrate_state", [&](const sluice_outcome_writer* failure) {
    const sluice_call abi_call = InstanceCore::call_of(call);
    const sluice_source_state state = abi_state(from);
    return core.source.migrate_state(core.source.self, &abi_call, &state, migrated.writer(), failure);
  });
  if (!done) return std::unexpected(done.error());
  if (migrated.refused()) {
    return std::unexpected(contract_violation(
        fmt::format("migrate_state wrote null, or more than {} bytes, and ignored the error", core.options().state_bytes_max)));
  }
  return migrated.take();
}

CallResult<void> SourceInstance::open(std::string_view config_json, const std::optional<SavedState>& state, const CallOptions& call) {
  Core& core = this->core();
  core.host().conditions().clear();
  core.host().tables().clear();
  return core.simple_call_unless_cancelled("open", [&](const sluice_outcome_writer* failure) {
    const sluice_call abi_call = InstanceCore::call_of(call);
    const sluice_source_state saved = state ? abi_state(*state) : sluice_source_state{};
    return core.source.open(core.source.self, &abi_call, {config_json.data(), config_json.size()}, state ? &saved : nullptr, failure);
  });
}

bool SourceInstance::may_have_splits() const {
  return core().splits != nullptr;
}

CallResult<std::set<std::string, std::less<>>> SourceInstance::list_splits(const CallOptions& call) {
  Core& core = this->core();
  if (core.splits == nullptr) return HostSplits::Names{std::string(kWholeOrigin)};
  SplitNames found;
  const auto listed = core.simple_call_unless_cancelled("list", [&](const sluice_outcome_writer* failure) {
    const sluice_call abi_call = InstanceCore::call_of(call);
    return core.splits->list(core.source.self, &abi_call, found.writer(), failure);
  });
  if (!listed) return std::unexpected(listed.error());
  if (!found.fault().empty()) return std::unexpected(contract_violation(fmt::format("list ignored an error: {}", found.fault())));
  const HostSplits::Names& names = found.names();
  const bool is_whole = names.contains(kWholeOrigin);
  if (is_whole && names.size() > 1)
    return std::unexpected(contract_violation("list returned the unnamed split together with named splits"));
  if (core.is_whole.value_or(is_whole) != is_whole) {
    return std::unexpected(contract_violation(is_whole ? "list returned the unnamed split, which its first call after open did not"
                                                       : "list omitted the unnamed split, which its first call after open returned"));
  }
  core.is_whole = is_whole;
  core.host_splits.keep(names);
  return names;
}

bool SourceInstance::splits_changed() {
  return core().host_splits.take_changed();
}

CallResult<void> SourceInstance::assign_split(const std::string& name, const std::optional<SavedState>& state, const CallOptions& call) {
  Core& core = this->core();
  if (core.splits == nullptr) return {};
  auto assigned = core.simple_call_unless_cancelled("assign", [&](const sluice_outcome_writer* failure) {
    const sluice_call abi_call = InstanceCore::call_of(call);
    const sluice_source_state saved = state ? abi_state(*state) : sluice_source_state{};
    const sluice_split split{
        .struct_size = sizeof(sluice_split), .reserved = 0, .name = {name.data(), name.size()}, .state = state ? &saved : nullptr};
    return core.splits->assign(core.source.self, &abi_call, &split, failure);
  });
  if (assigned) core.host_splits.assigned(name);
  return assigned;
}

PollReport SourceInstance::poll(const PollRequest& request, RecordSink& records, const CallOptions& call) {
  Core& core = this->core();
  if (core.cancelled())
    return {.records = 0, .bytes = 0, .full = false, .split = {}, .state = {}, .failure = core.cancelled_outcome("poll")};
  PollWriter writer(request, records, core.options(), core.host().secrets(), core.splits == nullptr ? nullptr : &core.host_splits);
  core.host_splits.set_poll(&writer);
  core.poll_options.set_poll(&writer);
  auto failure = core.call("poll", writer.outcome(), [&] {
    const sluice_call abi_call = InstanceCore::call_of(call);
    const sluice_poll_request abi_request{.struct_size = sizeof(sluice_poll_request),
                                          .max_records = request.records_max,
                                          .max_bytes = request.bytes_max,
                                          .wait_until_ns = static_cast<std::uint64_t>(request.wait_until.count()),
                                          .batch_id = request.batch_id};
    return core.source.poll(core.source.self, &abi_call, &abi_request, writer.writer());
  });
  core.host_splits.set_poll(nullptr);
  core.poll_options.set_poll(nullptr);
  return writer.finish(std::move(failure));
}

CallResult<void> SourceInstance::on_result(std::uint64_t batch_id, bool acknowledged, const CallOptions& call) {
  Core& core = this->core();
  return core.simple_call_unless_cancelled("on_result", [&](const sluice_outcome_writer* failure) {
    const sluice_call abi_call = InstanceCore::call_of(call);
    return core.source.on_result(core.source.self, &abi_call, batch_id, acknowledged ? SLUICE_BATCH_ACKED : SLUICE_BATCH_NACKED, failure);
  });
}

CallResult<void> SourceInstance::pause(const CallOptions& call) {
  Core& core = this->core();
  return core.simple_call_unless_cancelled("pause", [&](const sluice_outcome_writer* failure) {
    const sluice_call abi_call = InstanceCore::call_of(call);
    return core.source.pause(core.source.self, &abi_call, failure);
  });
}

CallResult<void> SourceInstance::resume(const CallOptions& call) {
  Core& core = this->core();
  return core.simple_call_unless_cancelled("resume", [&](const sluice_outcome_writer* failure) {
    const sluice_call abi_call = InstanceCore::call_of(call);
    return core.source.resume(core.source.self, &abi_call, failure);
  });
}

CallResult<void> SourceInstance::close(const CallOptions& call) {
  Core& core = this->core();
  return core.simple_call("close", [&](const sluice_outcome_writer* failure) {
    const sluice_call abi_call = InstanceCore::call_of(call);
    return core.source.close(core.source.self, &abi_call, failure);
  });
}

}  // namespace sluice::plugin
