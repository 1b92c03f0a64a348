// SPDX-License-Identifier: Apache-2.0
// A source's instance actions, and its wait for sinks that are too far behind.
#include <fmt/format.h>

#include "runtime/pipeline/disk/disk_budget.hpp"
#include "runtime/pipeline/failure.hpp"
#include "runtime/pipeline/health/resource_report.hpp"
#include "runtime/pipeline/source/source_worker.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"

namespace sluice::pipeline {
namespace {

constexpr std::chrono::seconds kPromptPollsAfterAction{5};

}  // namespace

void SourceWorker::run_action(std::string_view why_no_poll) {
  if (ahead_ || unstored_action_) return;
  const auto action = actions_.begin_next();
  if (!action) return;
  // No further action follows a periodic check, and short polls would keep an idle source busy.
  if (action->call().name != kCheckResourcesAction) prompt_polls_until_ = now() + kPromptPollsAfterAction;
  const plugin::ActionDescriptor* const known = descriptor_.action(action->call().name);
  const bool changes_data = known != nullptr && known->changes_data;
  if (changes_data && !why_no_poll.empty()) {
    return action->finish(
        fail(Errc::kBusy, fmt::format("{} cannot run action '{}' because it {}", config().key, action->call().name, why_no_poll)));
  }
  auto result = call([&] { return instance_->act(action->call(), call_options()); });
  if (!result && ends_session(result.error())) fail_session(result.error(), /*restartable=*/true);
  if (!result || !changes_data) return action->finish(std::move(result));
  unstored_action_ = {action, *std::move(result)};
}

void SourceWorker::finish_action(bool stored) {
  if (!unstored_action_) return;
  auto [action, result] = *std::exchange(unstored_action_, std::nullopt);
  if (stored) return action->finish(plugin::CallResult<std::string>(std::move(result)));
  action->finish(fail(Errc::kBusy, fmt::format("{} ran action '{}' but could not store its state afterwards, so the action may be lost",
                                               config().key, action->call().name)));
}

void SourceWorker::pass_signals() {
  if (knows_signal_topic_ && !signals_) return;
  if (signals_) signals_->read(*context_.store, inbox_, now());
  if (ahead_ || unstored_action_ || ending_ || retry_.attempts() > 0) return;
  const auto act = [this](std::string arguments) {
    const plugin::ActionCall action{std::string(kTopicSignalsAction), std::move(arguments)};
    auto result = call([&] { return instance_->act(action, call_options()); });
    if (!result && ends_session(result.error())) fail_session(result.error(), /*restartable=*/true);
    return result;
  };
  if (signals_) {
    if (auto arguments = signals_->take_arguments(); arguments && act(*std::move(arguments))) signals_->passed();
  } else if (descriptor_.action(kTopicSignalsAction) == nullptr) {
    knows_signal_topic_ = true;
  } else if (const auto response = act("{}")) {
    signals_ = TopicSignals::requested_by(*response);
    knows_signal_topic_ = true;
  }
}

std::vector<plugin::Condition> SourceWorker::reasons_to_wait() {
  std::vector<plugin::Condition> reasons;
  if (backlog_ && backlog_->check(now())) reasons = backlog_->conditions();
  if (context_.disk_budget == nullptr) return reasons;
  if (auto reason = context_.disk_budget->reason_to_wait(config().key)) reasons.push_back(*std::move(reason));
  return reasons;
}

bool SourceWorker::must_wait() {
  const std::vector<plugin::Condition> reasons = reasons_to_wait();
  if (reasons.empty()) return false;
  context_.board->update([&](ConnectorStatus& status, StateTracker&, Instant) {
    if (std::erase_if(status.conditions, holds_source_back) == 0) log_.warn("{} [{}]", reasons.front().text, reasons.front().code);
    status.conditions.insert(status.conditions.end(), reasons.begin(), reasons.end());
  });
  return true;
}

void SourceWorker::hold_polls() {
  const auto show_blocked = [this](bool blocked) {
    context_.board->update([&](ConnectorStatus& status, StateTracker& tracker, Instant) {
      tracker.set_blocked(blocked);
      if (blocked) tracker.clear_retry();  // no attempt is due while the source waits
      if (!blocked) std::erase_if(status.conditions, holds_source_back);
    });
  };
  while (!stopping() && !ending_) {
    const bool behind = must_wait();
    const bool by_operator = paused();
    if (!behind && !by_operator) break;
    show_blocked(behind);
    context_.board->enter(by_operator ? StateTracker::Phase::kPaused : StateTracker::Phase::kRunning);
    const bool for_sink = backlog_ && !backlog_->conditions().empty();
    const char* const waiting = for_sink ? "is waiting for a sink that is too far behind" : "is waiting for disk space";
    run_action(by_operator ? "is paused" : waiting);
    const Instant next_check = for_sink ? backlog_->next_check() : now() + kBacklogCheckInterval;
    if (actions_.empty()) wait(behind ? next_check : now() + kPausedWait);
  }
  show_blocked(false);
}

}  // namespace sluice::pipeline
