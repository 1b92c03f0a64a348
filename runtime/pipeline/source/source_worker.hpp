// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "runtime/pipeline/bulk.hpp"
#include "runtime/pipeline/rate_limit.hpp"
#include "runtime/pipeline/source/backlog_guard.hpp"
#include "runtime/pipeline/source/dropped_topics.hpp"
#include "runtime/pipeline/source/rejection_ratio.hpp"
#include "runtime/pipeline/source/source_transforms.hpp"
#include "runtime/pipeline/source/split_roster.hpp"
#include "runtime/pipeline/source/state_patcher.hpp"
#include "runtime/pipeline/source/topic_copies.hpp"
#include "runtime/pipeline/source/topic_signals.hpp"
#include "runtime/pipeline/worker.hpp"

namespace sluice::pipeline {

inline constexpr std::chrono::milliseconds kPollWaitMax{500};  // of one poll: how long a stop or pause may have to wait for it
inline constexpr std::uint64_t kPollBytesMax = 32ULL << 20;    // so that a poll into one partition fits into one entry with its state

// One split as its instance reads it.
struct SourceSplit {
  client::SourceState state;                            // as acknowledged
  std::uint64_t sequence_tried = 0;                     // of the newest append with state, acknowledged or not
  std::vector<Epoch> epochs;                            // by place of the partition, see SourceBatch
  std::map<client::PartitionRef, Epoch> routed_epochs;  // of routed partitions, begun on first use
  std::optional<Error> refused;                         // why a state of it had no room: from then on, room is looked for first
  StatePatcher patcher;

  [[nodiscard]] std::optional<plugin::SavedState> saved() const {
    if (state.state_version == 0) return std::nullopt;  // the source has never set one, only the counts are there
    return plugin::SavedState{state.state_version, state.bytes};
  }
};

// Runs one source: poll → append → acknowledgement → on_result, one batch after the other. The state rides in the entry of the batch's last
// append, and that append is made only when all others of the batch are acknowledged, so the state never runs ahead of the records. While
// the log takes a batch, a source that may have several in flight already hands out the next one, which waits here for its turn. Each batch
// is of one split, with a state and a tenure of its own. Thread: as Worker.
class SourceWorker final : public Worker {
 public:
  explicit SourceWorker(WorkerContext context);
  ~SourceWorker() override;

 private:
  Ending work(const std::shared_ptr<plugin::LoadedPlugin>& plugin) override;

  // source_start.cpp
  [[nodiscard]] std::optional<Ending> prepare_outputs();
  [[nodiscard]] std::optional<plugin::Outcome> begin_outputs();
  [[nodiscard]] std::optional<Ending> create_instance(const std::shared_ptr<plugin::LoadedPlugin>& plugin);
  [[nodiscard]] std::optional<Ending> restore_and_open();

  // source_splits.cpp
  // From now on nobody else appends for them. What the log holds of each, in their order; nothing counts if stopping() meanwhile.
  [[nodiscard]] std::vector<plugin::CallResult<SourceSplit>> begin_splits(std::span<const std::string> names);
  // Brings its state into the plugin's version.
  [[nodiscard]] std::optional<plugin::Outcome> restore(SourceSplit& split);
  // If it succeeds, the split is in splits_.
  [[nodiscard]] std::optional<plugin::Outcome> assign_split(const std::string& name, SourceSplit split);
  // Begins and assigns them. Those for which that fails are in unread_; returned is what concerns the whole instance.
  [[nodiscard]] std::optional<plugin::Outcome> read_splits(std::span<const std::string> names);
  // Asks which splits there are, and reads this instance's share of them.
  [[nodiscard]] std::optional<plugin::Outcome> update_splits();
  [[nodiscard]] std::optional<plugin::Outcome> read_whole();
  [[nodiscard]] std::optional<plugin::Outcome> check_workers() const;
  [[nodiscard]] bool splits_are_due();
  // update_splits() if it is due; no batch is in flight.
  void look_for_splits();
  void show_splits() const;
  // The name under which the log keeps it.
  [[nodiscard]] std::string source_name(const std::string& split) const;

  // ended_splits.cpp
  // Makes the log forget some splits that have ended, if it is short of room for others.
  void make_room();
  // How many of them it has forgotten.
  [[nodiscard]] std::size_t forget(std::span<const KnownSplit> splits);

  // Asks the core `count` things at once, `ask(i, done)`, and waits for the answers. Nothing: there was none, or stopping() came first.
  template <typename T, typename Ask>
  std::vector<std::optional<Result<T>>> ask_all(std::size_t count, Ask&& ask) {
    // Shared with the answers: they may come when nobody waits for them any more.
    struct Asked {
      std::vector<std::optional<Result<T>>> answers;
      std::size_t missing;
    };
    const auto asked = std::make_shared<Asked>(std::vector<std::optional<Result<T>>>(count), count);
    for (std::size_t i = 0; i < count; ++i) {
      ask(i, client::Completion<T>([asked, i, inbox = inbox_](Result<T> answer) {
            inbox->post([asked, i, answer = std::move(answer)]() mutable {
              if (asked->answers.empty()) return;
              asked->answers[i] = std::move(answer);
              --asked->missing;
            });
          }));
    }
    const Instant deadline = now() + client::kOperationDeadline;
    while (asked->missing > 0 && !stopping() && now() < deadline) wait(deadline);
    return std::exchange(asked->answers, {});
  }

  // A poll that is over, and what it handed out.
  struct Polled {
    std::uint64_t batch_id;
    Instant wait_until;
    plugin::PollReport report;
    PolledRecords records;
    std::uint64_t transform_position = 0;  // of its first record
    Input input = Input::kUnknown;         // as reported when the poll ended
  };

  // source_worker.cpp
  [[nodiscard]] Ending serve();
  // Nothing if the rate does not allow a record now.
  [[nodiscard]] std::optional<Polled> poll(Instant wait_until);
  void poll_ahead();
  [[nodiscard]] Instant poll_deadline() const;
  // Does nothing unless that is due and no batch is in flight.
  void remove_dropped_topics();
  void take(Polled polled);
  void show_input(Input input);
  void idle(Instant until);
  [[nodiscard]] bool pause();
  void deliver(Polled& polled);
  // Returns false if the plugin failed.
  bool report_result(const Polled& polled, bool stored);
  // Not in the log: the source hands the same records out again.
  void give_back(const Polled& polled);
  // Stores what a source with the trait `drains` has received.
  void drain();
  // The records of this poll and the one after it are not stored, so the transforms must accept them again.
  void forget(const Polled& polled);
  void wind_down();
  void show_retry();
  // Backs off after a failure of the plugin, which counts towards reopening it, or of the host.
  enum class Culprit : std::uint8_t { kPlugin, kHost };
  void poll_failed(plugin::Outcome outcome, Culprit culprit = Culprit::kPlugin);
  // Makes the outcome fatal once the server of a one-off job has refused several attempts in a row before the first record.
  void limit_refusals(plugin::Outcome& outcome);
  void fail_session(plugin::Outcome outcome, bool restartable);

  // source_actions.cpp
  // Runs the next queued action, unless a batch is in flight. `why_no_poll` is empty if a poll can follow.
  void run_action(std::string_view why_no_poll);
  // Responds to the action that waits for the poll after it.
  void finish_action(bool stored);
  // Passes new records of the source's signal topic to it, unless a batch is in flight.
  void pass_signals();
  // The conditions that hold the source back: a sink that is too far behind, or the disk budget.
  [[nodiscard]] std::vector<plugin::Condition> reasons_to_wait();
  // Shows them, and returns whether there are any.
  [[nodiscard]] bool must_wait();
  // Waits while an operator has paused the source or must_wait(), and runs actions meanwhile.
  void hold_polls();

  // source_append.cpp
  [[nodiscard]] Result<void> append_all(Polled& polled);
  [[nodiscard]] Result<Epoch> epoch_for(SourceSplit& split, const PolledRecords::Part& part);
  [[nodiscard]] Result<void> append_dead_letters(const std::vector<Record>& letters);
  [[nodiscard]] client::SourceState next_state(Polled& polled, const SourceSplit& split) const;
  // Whether the partition that gets the state of this poll has room for it.
  [[nodiscard]] bool has_room(const Polled& polled) const;
  void start_append(client::PartitionRef to, client::AppendBatch batch);
  // For an append that begins: counts it in under_way_ until it is answered; its error, if any, ends in append_error_.
  [[nodiscard]] client::Completion<client::AppendResult> counted();
  [[nodiscard]] Result<void> await_appends();

  std::shared_ptr<plugin::SourceInstance> instance_;
  plugin::ConnectorDescriptor descriptor_;
  std::shared_ptr<TopicCopies> copies_;  // null unless the source writes to the stream `kafka`
  std::unique_ptr<SourceBatch> batch_;
  std::unique_ptr<SourceTransforms> transforms_;  // null without transforms
  std::optional<Instant> idle_since_;             // every poll since then was empty
  std::vector<client::PartitionRef> partitions_;  // of all outputs
  std::uint32_t first_output_partitions_ = 0;
  std::map<std::string, SourceSplit, std::less<>> splits_;
  SplitNames unread_;        // splits of this instance that could not be assigned so far
  bool has_listed_ = false;  // the last listing of the splits succeeded
  Instant listed_at_{0};
  Instant next_list_{0};
  std::uint64_t batch_id_ = 0;
  std::optional<Polled> ahead_;  // handed out while the log took the one before it
  std::uint32_t under_way_ = 0;
  std::optional<Error> append_error_;
  bool uncertain_ = false;  // the outcome of an append is unknown
  RateLimit rate_;
  std::uint32_t records_max_ = 0;  // of one poll
  PollPacer pacer_;
  std::optional<BacklogGuard> backlog_;                                                    // of a source that can wait
  std::optional<std::pair<std::shared_ptr<PendingAction>, std::string>> unstored_action_;  // with its result
  Instant prompt_polls_until_{0};  // polls wait only briefly until then, because an action often follows another
  std::optional<DroppedTopics> dropped_topics_;
  std::size_t removed_topics_ = 0;
  std::optional<TopicSignals> signals_;
  bool knows_signal_topic_ = false;
  Input shown_input_ = Input::kUnknown;
  bool instance_paused_ = false;
  std::uint32_t failures_while_stopping_ = 0;
  std::uint32_t refusals_ = 0;
  RejectionRatio rejections_;
  std::optional<Ending> ending_;
};

}  // namespace sluice::pipeline
