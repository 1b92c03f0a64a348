// SPDX-License-Identifier: Apache-2.0
// Makes a plugin of connectors. In exactly one source file of the library:
//
//   SLUICE_PLUGIN("acme", "1.2.0", AcmeSink, AcmeSource);
//
// A connector is a class derived from Sink, AsyncSink, Source, PushSource or SplitSource with
//   using Config = …;                                      a struct with `static void bind(Binding<Config>&)`, see binding.hpp
//   static constexpr sluice::Descriptor kDescriptor{…};
//   explicit AcmeSink(Config config, sluice::Context& context);
//
// Opening a connector is its connectivity check: `open`, or `connect` in a sink without `open` and in a PagedSource. The SDK retries it
// with the Config's section `connect` (see bind_connect), or with the result of `static sluice::RetryPolicy connect_policy(const Config&)`.
//
// It may also declare actions, see connector/action.hpp. The plugin may explain its error codes, see connector/codes.hpp.
#pragma once

#include <array>
#include <concepts>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>

#include <sluice/abi/entry.h>
#include <sluice/async_sink.hpp>
#include <sluice/binding.hpp>
#include <sluice/connector/action.hpp>
#include <sluice/connector/codes.hpp>
#include <sluice/record_shape.hpp>
#include <sluice/retry.hpp>
#include <sluice/sink.hpp>
#include <sluice/source.hpp>
#include <sluice/split_source.hpp>

namespace sluice {

class ChunkedSink;
class PagedSource;

// What a connector promises; abi/connector.h says what each means.
struct Descriptor {
  const char* id;
  const char* summary;
  bool replay_idempotent = false;
  bool ordered = true;
  bool own_positions = false;
  bool parallel = false;
  std::uint32_t max_batches_in_flight = 1;
  std::uint32_t state_version = 1;
  bool node_local = false;
  bool bulk = false;
  bool can_wait = false;        // sources: the origin keeps unread data, see abi/traits.h
  bool writes_objects = false;  // sinks: each flush ends an immutable object, see abi/traits.h
  bool drains = false;          // sources: a clean stop first stores what was received, see PollRequest::draining
  RecordShape records = {};     // sources: the kind, the key and the time of the records
};

namespace detail {

// One connector of the library, as the thunks need it: static data and plain functions.
struct Registration {
  sluice_descriptor descriptor;
  std::string (*schema)();
  std::unique_ptr<Sink> (*make_sink)(std::string_view config_json, Context& context);
  std::unique_ptr<Source> (*make_source)(std::string_view config_json, Context& context);
  std::string (*migrate_state)(std::uint32_t from_version, std::string_view state);  // null = there is none
  bool completes_later;                                                              // an AsyncSink
  bool has_splits;                                                                   // a SplitSource
  void (*validate)(std::string_view config_json) = nullptr;                          // throws ConfigError
  bool can_wait = false;
  bool drains = false;
  std::span<const sluice_action> actions = {};
  std::string (*act)(void* connector, const ActionRequest& request) = nullptr;  // `connector` points to the Sink or Source base
  std::string (*act_detached)(std::string_view config_json, Context& context, const ActionRequest& request) = nullptr;
  bool writes_objects = false;
  RecordShape records = {};
  std::optional<RetryPolicy> (*connect_policy)(std::string_view config_json) = nullptr;  // null or none means one attempt to open
  void (*connect_sink)(Sink& sink) = nullptr;                                            // replaces Sink::open
};

// The policy of a connector that declares none. It equals the defaults of RetryKeys.
inline constexpr RetryPolicy kDefaultConnectPolicy{.max_attempts = 3, .base_delay = Duration{100}, .max_delay = Duration{2'000}};

inline constexpr const char* kAsyncSinkExtensions[] = {SLUICE_EXTENSION_ASYNC_COMPLETE};

template <typename T>
concept Connector = (std::derived_from<T, Sink> || std::derived_from<T, Source>) && requires {
  typename T::Config;
} && std::constructible_from<T, typename T::Config, Context&> && std::same_as<std::remove_cvref_t<decltype(T::kDescriptor)>, Descriptor>;

template <Connector T>
inline constexpr auto kAbiActions = [] {
  std::array<sluice_action, T::kActions.size()> all{};
  for (std::size_t i = 0; i < all.size(); ++i) {
    const Action& action = T::kActions[i];
    all[i] = {.struct_size = sizeof(sluice_action),
              .kind = static_cast<std::int32_t>(action.kind),
              .name = action.name,
              .summary = action.summary,
              .flags = action.changes_data ? SLUICE_ACTION_CHANGES_DATA : 0,
              .reserved = 0};
  }
  return all;
}();

template <Connector T>
[[nodiscard]] constexpr bool has_action_of(ActionKind kind) {
  bool found = false;
  for (const Action& action : T::kActions) found = found || action.kind == kind;
  return found;
}

template <Connector T>
void register_actions(Registration& r) {
  r.actions = kAbiActions<T>;
  if constexpr (has_action_of<T>(ActionKind::kInstance)) {
    using Base = std::conditional_t<std::derived_from<T, Sink>, Sink, Source>;
    r.act = [](void* connector, const ActionRequest& request) -> std::string {
      return static_cast<T*>(static_cast<Base*>(connector))->act(request);
    };
  }
  if constexpr (has_action_of<T>(ActionKind::kDetached)) {
    r.act_detached = [](std::string_view config_json, Context& context, const ActionRequest& request) -> std::string {
      return T::act_detached(parse_config<typename T::Config>(config_json), context, request);
    };
  }
}

// A sink with its own `open` may have a helper named `connect`, which it calls itself.
template <typename T>
concept SinkWithConnect = std::derived_from<T, Sink> && requires(T& sink) {
  sink.connect();
  { &T::open } -> std::same_as<void (Sink::*)()>;
};

template <Connector T>
[[nodiscard]] std::optional<RetryPolicy> connect_policy_of(std::string_view config_json) {
  using Config = typename T::Config;
  if constexpr (requires(const Config& config) { RetryPolicy{T::connect_policy(config)}; }) {
    return T::connect_policy(parse_config<Config>(config_json));
  } else if constexpr (requires(const Config& config) { RetryPolicy{config.connect.policy()}; }) {
    return parse_config<Config>(config_json).connect.policy();
  } else if constexpr (SinkWithConnect<T> || std::derived_from<T, PagedSource>) {
    return kDefaultConnectPolicy;
  } else {
    return std::nullopt;
  }
}

template <Connector T>
[[nodiscard]] Registration registration(const char* version) {
  constexpr const Descriptor& kFrom = T::kDescriptor;
  constexpr bool kIsSink = std::derived_from<T, Sink>;
  Registration r{};
  r.descriptor.struct_size = sizeof(sluice_descriptor);
  r.descriptor.kind = kIsSink ? SLUICE_KIND_SINK : SLUICE_KIND_SOURCE;
  r.descriptor.id = kFrom.id;
  r.descriptor.summary = kFrom.summary;
  r.descriptor.version = version;
  r.descriptor.capabilities =
      (kFrom.replay_idempotent ? SLUICE_CAPABILITY_REPLAY_IDEMPOTENT : 0) | (kFrom.ordered ? SLUICE_CAPABILITY_ORDERED : 0) |
      (kFrom.own_positions ? SLUICE_CAPABILITY_OWN_POSITIONS : 0) | (kFrom.parallel ? SLUICE_CAPABILITY_PARALLEL : 0) |
      (kFrom.node_local ? SLUICE_CAPABILITY_NODE_LOCAL : 0) | (kFrom.bulk ? SLUICE_CAPABILITY_BULK : 0);
  r.descriptor.max_batches_in_flight = kIsSink ? 1 : kFrom.max_batches_in_flight;
  r.descriptor.state_version = kIsSink ? 0 : kFrom.state_version;
  r.schema = [] { return config_schema<typename T::Config>(); };
  r.validate = [](std::string_view config_json) { (void)parse_config<typename T::Config>(config_json); };
  r.completes_later = std::derived_from<T, AsyncSink>;
  r.has_splits = std::derived_from<T, SplitSource>;
  r.can_wait = !kIsSink && kFrom.can_wait;
  r.writes_objects = kIsSink && kFrom.writes_objects;
  r.drains = !kIsSink && kFrom.drains;
  r.records = kFrom.records;
  static_assert(!kIsSink || kFrom.records.kind == RecordKind::kUndeclared,
                "only a source declares `records`; a sink has `accepts` in job.toml");
  r.connect_policy = &connect_policy_of<T>;
  if constexpr (SinkWithConnect<T>) r.connect_sink = [](Sink& sink) { (void)static_cast<T&>(sink).connect(); };
  if constexpr (requires {
                  { T::kActions[0] } -> std::convertible_to<Action>;
                })
    register_actions<T>(r);
  if (r.completes_later) {
    r.descriptor.required_extensions = kAsyncSinkExtensions;
    r.descriptor.required_extension_count = 1;
  }
  if constexpr (kIsSink) {
    r.make_sink = [](std::string_view config_json, Context& context) -> std::unique_ptr<Sink> {
      auto sink = std::make_unique<T>(parse_config<typename T::Config>(config_json), context);
      if constexpr (T::kDescriptor.own_positions && std::derived_from<T, ChunkedSink>) keep_offsets_whole(*sink);
      return sink;
    };
  } else {
    r.make_source = [](std::string_view config_json, Context& context) -> std::unique_ptr<Source> {
      return std::make_unique<T>(parse_config<typename T::Config>(config_json), context);
    };
    if constexpr (requires { T::migrate_state(std::uint32_t{}, std::string_view{}); }) r.migrate_state = &T::migrate_state;
    static_assert(
        kFrom.state_version == 1 || requires { T::migrate_state(std::uint32_t{}, std::string_view{}); },
        "a source with state_version above 1 needs migrate_state");
  }
  return r;
}

// The library's connectors; defined by SLUICE_PLUGIN, made on first use so that loading the library runs no code of ours.
[[nodiscard]] std::span<const Registration> registrations();

// Instances without a library around them, for registrations() and for the drivers of a connector's own tests. The registration outlives
// the instance.
[[nodiscard]] const sluice_sink* create_sink(const Registration& registration, const sluice_host& host);
[[nodiscard]] const sluice_source* create_source(const Registration& registration, const sluice_host& host);

sluice_status entry_init(const sluice_host* host, const sluice_outcome_writer* failure) noexcept;
void entry_deinit() noexcept;
const void* entry_get_factory(const char* factory_id) noexcept;

template <Connector... Ts>
[[nodiscard]] std::span<const Registration> registrations_of(const char* version) {
  static const Registration all[] = {registration<Ts>(version)...};
  return all;
}

}  // namespace detail
}  // namespace sluice

#define SLUICE_PLUGIN(plugin_id, plugin_version, ...)                                            \
  std::span<const ::sluice::detail::Registration> sluice::detail::registrations() {              \
    return ::sluice::detail::registrations_of<__VA_ARGS__>(plugin_version);                      \
  }                                                                                              \
  extern "C" SLUICE_EXPORT const sluice_entry sluice_entry_v1 = {sizeof(sluice_entry),           \
                                                                 SLUICE_ABI_MINOR,               \
                                                                 SLUICE_ABI_BUILD_ID,            \
                                                                 (plugin_id),                    \
                                                                 (plugin_version),               \
                                                                 SLUICE_SDK_VERSION,             \
                                                                 ::sluice::detail::entry_init,   \
                                                                 ::sluice::detail::entry_deinit, \
                                                                 ::sluice::detail::entry_get_factory}
