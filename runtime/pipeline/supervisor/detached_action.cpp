// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/supervisor/detached_action.hpp"

#include <future>
#include <thread>

#include <fmt/format.h>

#include "runtime/base/crash_handler.hpp"
#include "runtime/pipeline/supervisor/runner.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"
#include "runtime/plugin/sink_instance.hpp"
#include "runtime/plugin/source_instance.hpp"

namespace sluice::pipeline {
namespace {

constexpr std::chrono::seconds kDetachedCancelGrace{3};  // the ABI allows one second; ending an isolated plugin takes another
constexpr int kStuckActionsMax = 16;

std::atomic<int> stuck_actions{0};

// Shared by the caller and the thread, which may outlive it.
struct DetachedRun {
  DetachedRun(std::shared_ptr<plugin::LoadedPlugin> from, const config::ConnectorConfig& of, const plugin::ActionCall& call)
      : plugin(std::move(from)), config(of), action(of.key, call) {}

  std::shared_ptr<plugin::LoadedPlugin> plugin;
  const config::ConnectorConfig config;
  PendingAction action;
  bool is_one_off = false;
  std::stop_source cancel;
  std::promise<void> ended;
  std::atomic<bool> ended_or_stuck{false};  // set by both sides; the first one decides
};

template <typename Instance>
plugin::CallResult<std::string> act_on_new_instance(DetachedRun& run) {
  plugin::InstanceOptions options = detached_instance_options(run.config);
  if (run.is_one_off) options.job.set_finished = [](bool /*finished*/) {};
  auto created = Instance::create(std::move(run.plugin), run.config.connector, std::move(options));
  if (!created) return std::unexpected(std::move(created).error());
  Instance& instance = **created;
  const std::stop_callback cancel(run.cancel.get_token(), [&instance] { instance.cancel(); });
  return instance.act_detached(run.config.plugin_config_json, run.action.call(), {});
}

void run_on_thread(DetachedRun& run) {
  const crash::Blame blame(run.config.key);
  if (run.action.begin()) {
    run.action.finish(run.config.type == config::ConnectorType::kSink ? act_on_new_instance<plugin::SinkInstance>(run)
                                                                      : act_on_new_instance<plugin::SourceInstance>(run));
  }
  if (run.ended_or_stuck.exchange(true)) --stuck_actions;
  run.ended.set_value();
}

}  // namespace

ActionResult run_detached(const std::shared_ptr<plugin::LoadedPlugin>& plugin, const config::ConnectorConfig& config,
                          const plugin::ActionCall& call, const ActionWait& wait) {
  return run_detached_in_job(plugin, config, call, wait, /*is_one_off=*/false);
}

ActionResult run_detached_in_job(const std::shared_ptr<plugin::LoadedPlugin>& plugin, const config::ConnectorConfig& config,
                                 const plugin::ActionCall& call, const ActionWait& wait, bool is_one_off) {
  if (stuck_actions >= kStuckActionsMax) {
    return fail(Errc::kBusy, fmt::format("{} cancelled actions have not returned; restart the daemon if they never do", kStuckActionsMax));
  }
  const auto run = std::make_shared<DetachedRun>(plugin, config, call);
  run->is_one_off = is_one_off;
  const std::future<void> ended = run->ended.get_future();
  std::thread thread([run] { run_on_thread(*run); });
  ActionResult result = run->action.await(wait);
  run->cancel.request_stop();
  if (ended.wait_for(kDetachedCancelGrace) == std::future_status::ready || run->ended_or_stuck.exchange(true)) {
    thread.join();
  } else {
    ++stuck_actions;
    logging::Logger(config.key).error("action '{}' did not return after it was cancelled", call.name);
    leave_behind(std::move(thread));
  }
  return result;
}

}  // namespace sluice::pipeline
