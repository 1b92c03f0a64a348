// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "core/base/random.hpp"
#include "core/base/result.hpp"
#include "core/client/types.hpp"
#include "runtime/config/connector_config.hpp"
#include "runtime/pipeline/record_transformer.hpp"
#include "runtime/pipeline/retry_schedule.hpp"
#include "runtime/pipeline/sink/blocking_record.hpp"
#include "runtime/pipeline/sink/outcome_window.hpp"
#include "runtime/pipeline/sink/partition_progress.hpp"
#include "runtime/plugin/sink_instance.hpp"

namespace sluice::pipeline {

struct LaneOptions {
  config::Ordering ordering = config::Ordering::kPartition;
  config::FailureConfig failure;
  config::BatchingConfig batching;
  RetryPolicy record_delays = RetryPolicies{}.record;
  // The sink has a durable position of its own: a failed record must end the attempt, else that position would cover it.
  bool own_positions = false;
  // Nothing is written while something durable is not committed yet, so that a crash repeats one batch at most.
  bool commit_before_next = true;
  bool takes_blocks = false;
  bool takes_mixed_blocks = false;
  bool counts_accepted_rows = true;  // the rows of blocks count towards batching.unacked_records_max
  bool skips_blank_lines = false;    // they count as filtered

  [[nodiscard]] bool takes(const client::LogBlock& block) const;
};

// Records of one partition on their way into one write call. Views stay valid while the batch lives.
struct LaneBatch {
  struct Item {
    const client::LogRecord* record;
    std::uint32_t owner;  // index in owners
  };
  std::vector<Item> items;
  std::vector<std::shared_ptr<const void>> owners;
  std::uint64_t bytes = 0;
  std::uint32_t attempt = 1;
  bool offered_before = false;                // items are the lane's waiting records, else fresh ones
  std::vector<SharedOutputs> outputs{};       // with transforms: what the sink gets for each item
  std::vector<std::uint32_t> item_of_part{};  // with transforms: the item of each record that the sink gets
  std::vector<client::LogBlock> blocks{};     // instead of items

  // How many records the sink gets, and the item that one of them belongs to.
  [[nodiscard]] std::size_t parts() const { return outputs.empty() ? items.size() : item_of_part.size(); }
  [[nodiscard]] std::size_t item_at(std::size_t part) const { return outputs.empty() ? part : item_of_part[part]; }
  void push(Item item, const SharedOutputs& transformed) {
    if (transformed) {
      item_of_part.insert(item_of_part.end(), transformed->parts.size(), static_cast<std::uint32_t>(items.size()));
      outputs.push_back(transformed);
    }
    items.push_back(item);
  }
  void clear();
};

// A record that is to become a dead letter.
struct DoomedRecord {
  const client::LogRecord* record;
  std::shared_ptr<const void> owner;
  plugin::Outcome outcome;
  std::uint32_t attempts = 1;
};

// What a write came to, beyond what the lane keeps for itself.
struct LaneVerdict {
  std::uint64_t taken = 0;                           // records that the sink took
  std::uint64_t taken_bytes = 0;                     // their share of the batch
  std::uint64_t ambiguous = 0;                       // records that may have been delivered and will be again
  std::uint64_t retries = 0;                         // records that will be tried again
  std::optional<plugin::Outcome> record_failure;     // the last one, for the status
  std::optional<plugin::Outcome> connector_failure;  // scope connector: everything waits, nothing moves
  std::optional<plugin::Outcome> stop;               // the connector goes to `error`
};

// One partition of a sink: what was read and waits, what may be sent next, what failed and when it is due, what may be committed. Every
// decision of delivery is made here; the worker only carries it out. Pure: time and randomness are passed in. Owned by the worker, worker
// thread.
class Lane {
 public:
  static constexpr std::size_t kWaitingRecordsMax = 1000;  // ordering key and none: beyond it nothing fresh is offered

  // `resume_next` ≥ committed_next: what the sink has below it is counted as delivered and not written, except for offsets of `buried`,
  // which are dead letters.
  Lane(const LaneOptions& options, PartitionProgress progress, Offset resume_next, std::set<Offset> buried = {});

  // --- reading
  [[nodiscard]] Offset read_next() const { return progress_.read_next(); }
  // Missing offsets get the fate `hole`. Errors: base.internal if there are others than gap_offsets says; nothing is taken then.
  // `outputs` is empty without transforms, and otherwise has one entry per record. All parts of an offset share one outcome.
  [[nodiscard]] Result<void> add(std::shared_ptr<const client::ReadResult> result, Instant now, Fate hole = Fate::kGap,
                                 std::vector<SharedOutputs> outputs = {});
  // Retention removed [read_next, earliest), which held at most `records_max` records. Returns how many.
  std::uint64_t expire(Offset earliest, std::uint64_t records_max = UINT64_MAX);
  [[nodiscard]] std::uint64_t queued_records() const { return fresh_records_ + waiting_.size() + doomed_.size() + flying_records_; }
  [[nodiscard]] std::uint64_t queued_bytes() const { return fresh_bytes_ + waiting_bytes_; }
  [[nodiscard]] std::uint64_t fresh_records() const { return fresh_records_; }

  // --- writing
  // Settles the next records if transforms filtered or failed them. Call it before take(), which stops at a failed record.
  [[nodiscard]] std::optional<LaneVerdict> settle_unsendable(OutcomeWindow& window);
  // Fills `batch` with what may be sent now, at most `records_max` records. False: nothing now; next_at() says when to ask again.
  [[nodiscard]] bool take(Instant now, std::uint64_t records_max, LaneBatch& batch);
  [[nodiscard]] std::optional<Instant> next_at(Instant now) const;
  // Must follow each successful take().
  [[nodiscard]] LaneVerdict wrote(const LaneBatch& batch, const plugin::WriteReport& report, OutcomeWindow& window, Instant now,
                                  Random& random);
  void durable(Offset durable_next);
  void flushed();
  [[nodiscard]] bool unflushed() const { return progress_.count(Fate::kAccepted) > 0; }
  [[nodiscard]] bool must_flush() const;
  // The sink has lost what it had accepted. Drops that and everything after it, and moves read_next() back. Requires unflushed().
  // Returns false if a later record has been rejected.
  [[nodiscard]] bool rewind();

  // --- writing to a sink that completes later: submitted() takes the place of wrote(), unless the sink refused the batch, and more may be
  // taken while `unacked_*` of the batching allow it.
  void submitted(std::uint64_t token, std::shared_ptr<const LaneBatch> batch);
  // `completion` is of a batch of this lane that was not given back.
  [[nodiscard]] LaneVerdict completed(const plugin::Completion& completion, OutcomeWindow& window, Instant now, Random& random);
  // A record failed whose order counts: nothing is taken until the sink has given back all that it holds.
  [[nodiscard]] bool order_broken() const { return order_broken_; }
  // The sink holds nothing any more; what it had not completed is offered again.
  void given_back();
  // The sink will still complete some.
  [[nodiscard]] bool flying() const { return flying_records_ > 0 && !order_broken_; }

  // --- dead letters, in order of failure; nothing is sent while there are any
  [[nodiscard]] const std::deque<DoomedRecord>& doomed() const { return doomed_; }
  void buried(std::size_t count);

  // --- finding the record that blocks the sink
  // The records that the last failed write left behind.
  [[nodiscard]] std::optional<FailedRange> failed_range() const;
  // Offers each record of `range` alone, and only when all earlier ones are durable. Set a range before the first take().
  void isolate(std::optional<FailedRange> range);
  [[nodiscard]] const std::optional<FailedRange>& isolated() const { return isolated_; }
  // The first record that waits after a failed write, or that a transform has failed. Null if there is none.
  [[nodiscard]] const client::LogRecord* first_failed() const;
  // Overrides the failure policy and the dead-letter ratio. Requires first_failed().
  void dead_letter_first_failed(plugin::Outcome outcome);

  // --- committing
  [[nodiscard]] std::optional<PartitionProgress::Commit> begin_commit();
  void commit_succeeded();
  void commit_failed() { commit_.reset(); }
  [[nodiscard]] bool commit_in_flight() const { return commit_.has_value(); }

  [[nodiscard]] const LaneOptions& options() const { return options_; }
  [[nodiscard]] const PartitionProgress& progress() const { return progress_; }
  // The first record that waits after a failure.
  struct Holdup {
    std::uint32_t attempts;
    Instant due_at;
  };
  [[nodiscard]] std::optional<Holdup> holdup() const;

 private:
  struct Fresh {
    std::shared_ptr<const client::ReadResult> result;
    std::size_t next = 0;  // first record not taken
    Instant arrived;
    std::vector<SharedOutputs> outputs{};
    std::optional<client::LogBlock> block{};  // instead of a result

    [[nodiscard]] SharedOutputs outputs_at(std::size_t index) const { return outputs.empty() ? nullptr : outputs[index]; }
  };
  struct Waiting {
    const client::LogRecord* record;
    std::shared_ptr<const void> owner;
    RecordRetry retry;
    SharedOutputs outputs{};
  };

  // A batch in the hands of a sink that completes later.
  struct Flight {
    std::shared_ptr<const LaneBatch> batch;
    std::vector<Waiting> offered;  // its records, if it was offered before
    std::vector<bool> done;
    std::size_t open = 0;
    std::vector<std::uint32_t> parts_done{};  // per item, with transforms
  };

  void complete_items(Flight& flight, std::size_t first, std::size_t count, const std::optional<plugin::Outcome>& failure,
                      OutcomeWindow& window, LaneVerdict& verdict, Instant now, Random& random);
  // The status of an offset below the sink's own position.
  [[nodiscard]] Fate resumed_status(Offset offset, const SharedOutputs& outputs) const;
  void settle_filtered(Offset offset);

  [[nodiscard]] Result<void> add_blocks(const client::ReadResult& result, Instant now);
  [[nodiscard]] std::uint64_t unacked_records() const { return progress_.count(Fate::kAccepted) - uncounted_rows_; }
  [[nodiscard]] bool can_offer_block() const;
  [[nodiscard]] bool take_blocks(Instant now, std::uint64_t rows_max, LaneBatch& batch);
  [[nodiscard]] LaneVerdict wrote_blocks(const LaneBatch& batch, const plugin::WriteReport& report, OutcomeWindow& window);
  // Both apply to the block at the front of fresh_. The first replaces at least one of its rows with records.
  void expand_block(std::uint64_t rows_max, std::uint64_t bytes_max);
  void drop_block_rows(std::uint32_t rows);
  static void call_failed(const plugin::Outcome& failure, std::uint64_t untaken, LaneVerdict& verdict);

  // The records of a batch that was offered before leave the waiting list.
  [[nodiscard]] std::vector<Waiting> take_out(const LaneBatch& batch);
  [[nodiscard]] bool take_waiting(Instant now, std::uint64_t records_max, LaneBatch& batch);
  [[nodiscard]] bool take_fresh(Instant now, std::uint64_t records_max, LaneBatch& batch);
  [[nodiscard]] bool must_go_alone(const LaneBatch& batch, Offset next) const;
  [[nodiscard]] bool lingers(Instant now) const;
  [[nodiscard]] bool key_waits(const client::LogRecord& record) const;
  void accept(const LaneBatch& batch, const std::vector<bool>& untaken, Offset accepted_next);
  void judge(Waiting&& failed, const plugin::Outcome& outcome, OutcomeWindow& window, LaneVerdict& verdict, Instant now, Random& random);
  void dispose(Waiting&& failed, const plugin::Outcome& outcome, config::Disposition disposition, OutcomeWindow& window,
               LaneVerdict& verdict);
  void wait(Waiting&& waiting);
  [[nodiscard]] static Waiting copied(const client::LogRecord& record, SharedOutputs outputs);
  [[nodiscard]] Waiting hold(const LaneBatch& batch, std::size_t index) const;

  LaneOptions options_;
  PartitionProgress progress_;
  Offset resume_next_;
  std::set<Offset> buried_;
  std::deque<Fresh> fresh_;
  std::uint64_t fresh_records_ = 0;
  std::uint64_t fresh_bytes_ = 0;
  std::deque<Waiting> waiting_;  // by offset
  std::uint64_t waiting_bytes_ = 0;
  std::deque<DoomedRecord> doomed_;
  std::optional<PartitionProgress::Commit> commit_;
  Offset durable_reported_;
  Offset declined_end_;  // the sink gets the rows below it as records
  std::optional<FailedRange> isolated_;
  std::uint64_t declined_rows_min_ = 0;
  std::uint64_t unacked_bytes_ = 0;
  std::uint64_t uncounted_rows_ = 0;         // accepted; see LaneOptions::counts_accepted_rows
  std::map<std::uint64_t, Flight> flights_;  // by token
  std::uint64_t flying_records_ = 0;         // not completed
  std::uint64_t flying_bytes_ = 0;           // of whole batches: their memory is held until the last record is done
  std::uint64_t newly_filtered_ = 0;         // not yet counted in the OutcomeWindow
  bool order_broken_ = false;
  bool late_accepts_ = false;  // taken below durable_reported_: only a flush proves them safe
};

// Key, payload and headers.
[[nodiscard]] std::uint64_t record_bytes(const RecordView& record);
// The memory that a queued record takes. The original is kept for its dead letter.
[[nodiscard]] inline std::uint64_t held_bytes(const client::LogRecord& record, const SharedOutputs& outputs) {
  return record_bytes(record.record) + (outputs ? outputs->bytes : 0);
}

}  // namespace sluice::pipeline
