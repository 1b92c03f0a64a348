// SPDX-License-Identifier: Apache-2.0
// Makes a whole sink of a TableTarget. `sluice new sink NAME --mirror` generates a project that uses it. Link sluice::sdk_mirror, and
// pass kMirrorCodes to SLUICE_CODES.
#pragma once

#include <concepts>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include <sluice/mirror/codes.hpp>
#include <sluice/mirror/mirror.hpp>
#include <sluice/mirror/verify.hpp>
#include <sluice/plugin.hpp>
#include <sluice/retry_call.hpp>

namespace sluice::mirror {

// The settings that every MirrorSink has. Derive the target's Config from it, and call bind_mirror in its `bind`.
struct SinkSettings {
  bool create_tables = true;
  bool follow_migrations = true;
  RetryKeys connect;
  bool keep_existing_rows = false;

  template <std::derived_from<SinkSettings> C>
  static void bind_mirror(Binding<C>& b) {
    b.template optional<bool>("create_tables", &C::create_tables, true, "Create tables, add columns and change their types.");
    b.template optional<bool>("follow_migrations", &C::follow_migrations, true,
                              "Also rename tables, rename and drop columns, and replace a table that cannot be altered.");
    b.template optional<bool>("keep_existing_rows", &C::keep_existing_rows, false,
                              "Refuse a table whose target has rows that this sink has not written. On by default in edition 3.");
    bind_connect<C>(b, &C::connect);
  }
};

// The target's constructor connects, and is retried according to [plugin_config.connect]. When connector errors repeat, the daemon
// replaces the object, so it need not reconnect. `sluice mirror verify` constructs further objects, on other threads.
template <typename T>
concept SinkTarget = std::derived_from<T, TableTarget> && std::derived_from<typename T::Config, SinkSettings> &&
                     std::constructible_from<T, const typename T::Config&, Context&> && requires { Descriptor{T::kDescriptor}; };

// Pass it to SLUICE_PLUGIN. It does not suit Atomicity::kPerTable, whose sink decides when to call Mirror::checkpoint.
template <SinkTarget T>
class MirrorSink final : public Sink {
 public:
  using Config = typename T::Config;
  static constexpr Descriptor kDescriptor = T::kDescriptor;
  static constexpr auto kActions = kVerifyActions;

  MirrorSink(Config config, Context& context) : config_(std::move(config)), context_(context) {}

  void open() override {
    target_ = std::make_unique<T>(config_, context_);
    MirrorOptions options;
    options.create_tables = config_.create_tables;
    options.follow_migrations = options.rename_tables = config_.follow_migrations;
    options.keep_existing_rows = config_.keep_existing_rows;
    mirror_ = std::make_unique<Mirror>(*target_, std::move(options), context_);
  }
  void assign(std::span<const Assignment> parts, std::span<std::uint64_t> /*resume_next*/) override {
    mirror_->assign(parts);
    mirror_->start_maintenance();
  }
  void write(const Batch& batch, WriteResult& result) override { mirror_->write(batch, result); }
  void revoke(std::span<const Assignment> parts) override { mirror_->revoke(parts); }
  void close() override { mirror_.reset(); }

  static std::string act_detached(const Config& config, Context& context, const ActionRequest& request) {
    T target(config, context);
    return verify_action(target, context, request, /*shared=*/false);
  }

 private:
  const Config config_;
  Context& context_;
  std::unique_ptr<T> target_;
  std::unique_ptr<Mirror> mirror_;
};

}  // namespace sluice::mirror
