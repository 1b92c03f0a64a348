// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "core/base/clock.hpp"
#include "core/vsr/checkpoint.hpp"
#include "core/vsr/dvc.hpp"
#include "core/vsr/effects.hpp"
#include "core/vsr/event.hpp"
#include "core/vsr/header_ring.hpp"
#include "core/vsr/merge_dvc.hpp"
#include "core/vsr/quorums.hpp"
#include "core/vsr/standstill.hpp"

namespace sluice::vsr {

using Instant = Clock::Monotonic;

struct Timing {
  std::chrono::milliseconds heartbeat{50};    // of a primary that has nothing else to say
  std::chrono::milliseconds resend{100};      // of whatever has no answer yet
  std::chrono::milliseconds election{300};    // without a primary, or in a view change
  std::chrono::milliseconds jitter_max{150};  // on top of it, different in each replica and view
};

struct ReplicaConfig {
  ReplicaIndex self;
  Quorums quorums;
  U128 root_id;  // the parent of op 1
  Timing timing{};
  std::uint64_t jitter_seed = 0;
  std::uint64_t nonce = 1;  // of this start: no other start of this replica has it, and it is not 0
};

// What a start found, once an installation that the record names is finished. `commit` is the highest that the record, the checkpoint and
// the newest entry of the log name. `doubtful_to` is that of the log or of the record, whichever is higher, and kEverything if either may
// be gone or of another time. `log_headers` are the newest of the log, at most kSuffixMax, the oldest first; all of the log is durable.
struct Recovered {
  View view;
  View log_view;
  Op commit;
  Op doubtful_to;
  std::span<const Header> log_headers{};
  std::span<const Header> record_headers{};
  Checkpoint checkpoint{};
  Op gone_to{};  // the log begins behind this op, which the checkpoint covers
};

enum class Status : std::uint8_t {
  kNormal,
  kViewChange,  // has left a view; in the primary of the new one, until the log is decided and held
  kRecovering,  // knows that it does not know the current view
  kAmnesiac,    // may have lost anything: says nothing of its log until all others have told it what it may have said
  kFenced,      // silent for ever
};

// One replica of one group: a state machine without I/O, time or randomness. Events go in; what comes out says, message by message, what
// must be durable before it leaves. It holds headers, never bodies: the host keeps the entries and appends, truncates and sends them as
// told. Messages may be lost, repeated, delayed and reordered; everything that matters is sent again until it is answered. Not
// thread-safe; allocates only in a view change that makes it primary, where it is behind the start of a view, and for its ring of headers.
//
// The host carries out the effects in order; an append begins only when every record, truncation and installation before it is durable, so
// that the log is never ahead of the record. It sends a message only while its gate holds. After a crash it makes a new replica from what
// is durable.
class Replica {
 public:
  // A replica of a group that never ran here: `created_view` comes from the committed create, and is the same on all.
  Replica(const ReplicaConfig& config, View created_view);
  // A replica that ran before. The record must be durable with `doubtful_to` before the next start can take the log for trusted.
  // Requires that it is not unrecoverable().
  Replica(const ReplicaConfig& config, const Recovered& recovered);
  // Why what a start found is not the state of one replica; empty if it is. Else the log is not to be trusted: of all this only the view
  // stays, and the doubt is kEverything.
  [[nodiscard]] static std::string_view unrecoverable(const ReplicaConfig& config, const Recovered& recovered);

  // The first step, once, before any other.
  void start(Instant now, Effects& effects);
  void step(Instant now, const Event& event, Effects& effects);
  // When a Tick is due. It may move with every step.
  [[nodiscard]] Instant next_deadline() const;
  // When the election timeout of a replica that does not lead passes.
  [[nodiscard]] Instant election_at() const { return election_at_; }
  // When a primary last committed, or had nothing to commit.
  [[nodiscard]] Instant progress_at() const { return progress_at_; }

  [[nodiscard]] Status status() const { return status_; }
  [[nodiscard]] View view() const { return view_; }
  [[nodiscard]] View log_view() const { return log_view_; }
  [[nodiscard]] Op commit() const { return commit_; }
  [[nodiscard]] OpId head() const { return ring_.head_id(); }
  [[nodiscard]] Op held() const { return held_; }
  [[nodiscard]] Op durable() const { return durable_; }
  // Of the primary: how far a backup has acknowledged the log in this view.
  [[nodiscard]] Op acknowledged_by(ReplicaIndex backup) const { return acknowledged_.at(backup.value()); }
  [[nodiscard]] std::size_t replica_count() const { return config_.quorums.count(); }
  [[nodiscard]] LogEpoch epoch() const { return epoch_; }
  [[nodiscard]] bool doubtful() const { return doubtful_to_ > durable_; }
  [[nodiscard]] ReplicaIndex primary() const { return config_.quorums.primary(view_); }
  [[nodiscard]] bool is_primary() const { return primary() == config_.self; }
  // Whether it is the one that entries are proposed to.
  [[nodiscard]] bool leads() const { return status_ == Status::kNormal && is_primary() && !abdicating_; }
  // Why the group does not go on without a person, as far as this replica can tell; nothing as long as it may. It takes some time until
  // all know it, and ends when what was missing comes back.
  [[nodiscard]] std::optional<Standstill> standstill() const;

  // Whether it takes a Proposed now, and how that is to be stamped: the op after head(), its id as parent, view() and commit().
  [[nodiscard]] bool can_prepare() const;

 private:
  struct Wanted {
    View view;
    Instant since{};
  };
  // The reports for the view whose primary this is.
  struct Reports {
    std::array<std::optional<Dvc>, kReplicasMax> of;
    std::array<std::array<Header, kSuffixMax>, kReplicasMax> headers;
  };
  // A checkpoint that comes from another replica.
  struct Transfer {
    Checkpoint target;
    ReplicaIndex from{};
    std::uint32_t next = 0;  // chunks that are here
    std::uint32_t requested_to = 0;
    bool whole = false;
    Instant progress_at{};
  };
  // Of a view, and this replica is behind its commit.
  struct MissedStart {
    ReplicaIndex from;
    View view;
    Op commit;
    std::vector<Header> headers;
  };
  // To one that lost its disk.
  struct Answer {
    View view;          // in which the other one is normal
    bool lost = false;  // in none: it lost its disk too
  };
  // What another one says of its disk, again and again.
  struct Loss {
    Instant since{};
    Instant heard{};
  };
  enum class Adoption : std::uint8_t { kAdopted, kTruncating, kBehind };

  // replica.cpp
  void on_message(const Message& message);
  void on_tick(const Tick& tick);
  [[nodiscard]] Instant paced(Instant interval) const { return interval * pace_.slowdown; }
  void resend();
  void on_truncated(const Truncated& truncated);
  void go_on_after_rewrite();
  void finish();
  void send(ReplicaIndex to, const decltype(Message::body)& body, const Gate& gate);
  void send(ReplicaIndex to, const decltype(Message::body)& body) { send(to, body, {.view = view_}); }
  void send_to_others(const decltype(Message::body)& body, const Gate& gate);
  [[nodiscard]] Gate normal_gate() const { return {.view = view_, .log_view = view_}; }
  [[nodiscard]] std::span<const Header> suffix();
  [[nodiscard]] Instant election_deadline() const;
  // A truncation or an installation is not durable yet: until then nothing is appended, taken over or sent of the log.
  [[nodiscard]] bool rewriting() const { return truncating_ || installing_; }
  [[nodiscard]] bool certified() const { return log_view_ == view_ && status_ != Status::kAmnesiac; }
  [[nodiscard]] RequestStartView question() const {
    return {.nonce = doubtful() ? config_.nonce : 0, .lost = status_ == Status::kAmnesiac};
  }
  // What of the log here is known to be the log of the view.
  [[nodiscard]] Op verified() const { return certified() && !behind_ ? held_ : std::min(held_, commit_); }

  // normal.cpp
  void on_proposed(const Header& header);
  void on_prepare(ReplicaIndex from, const Prepare& prepare);
  void on_prepare_ok(ReplicaIndex from, const PrepareOk& ok);
  void on_commit(ReplicaIndex from, const Commit& commit);
  void on_durable(OpId entry, LogEpoch epoch);
  void know_durable(Op op);
  void acknowledge();
  void hear_commit(Op commit);
  void count_acknowledgements();
  void send_heartbeats();
  void send_unacknowledged();
  void watch_own_disk();
  [[nodiscard]] bool abdicates() const;

  // view_change.cpp
  void want_view_change();
  void on_start_view_change(ReplicaIndex from, View wanted);
  void on_do_view_change(ReplicaIndex from, const Dvc& dvc);
  void count_wanted();
  void enter_view_change(View view);
  [[nodiscard]] Dvc own_report();
  void record(const Dvc& dvc);
  void try_start();
  void become_primary();
  void give_view_up();

  // adopt.cpp
  void on_start_view(ReplicaIndex from, View view, const StartView& start);
  void on_request_start_view(ReplicaIndex from, View view, std::uint64_t nonce = 0);
  void meet_newer_view(ReplicaIndex from);
  void miss(ReplicaIndex from, View view, Op commit, std::span<const Header> headers);
  bool take_over_missed();
  [[nodiscard]] Adoption adopt(View view, Op commit, std::span<const Header> headers);
  void end_doubt_above(Op head);
  void become_backup(ReplicaIndex primary);

  // repair.cpp
  void on_request_entries(ReplicaIndex from, const RequestEntries& request);
  void on_repair_entry(ReplicaIndex from, const RepairEntry& repair);
  void on_committed_entry(const Header& header);
  void request_missing(Op exists = {});
  void take(const Header& header);
  [[nodiscard]] bool follows_in_view(const Header& header) const;
  void truncate_to(Op op);

  // recall.cpp
  void on_current_view(ReplicaIndex from, View view, std::uint64_t nonce);
  void on_also_lost(ReplicaIndex from, std::uint64_t nonce);
  [[nodiscard]] bool may_take_over(View view) const;

  // standstill.cpp
  void hear_of_loss(ReplicaIndex from);
  [[nodiscard]] bool has_lost(std::size_t replica) const;
  void count_losses();
  void judge(const Outcome& outcome);
  void on_stands_still(const Standstill& why);

  // transfer.cpp
  void on_checkpointed(const Checkpointed& done);
  void on_offer(ReplicaIndex from, const Checkpoint& offered);
  void on_request_chunks(ReplicaIndex from, const RequestChunks& request);
  void on_chunk(const Chunk& chunk);
  void on_staged(const Staged& staged);
  void on_installed(LogEpoch epoch);
  void request_chunks();
  void try_install();
  [[nodiscard]] bool transfer_stands_still() const;
  // Whether everything up to there is here, and known to be committed.
  [[nodiscard]] bool covers(Op op) const { return op <= std::min(commit_, held_); }

  ReplicaConfig config_;
  Status status_ = Status::kRecovering;
  View view_;
  View log_view_;
  HeaderRing ring_;  // what is known of the log: up to the head
  Op held_;          // of that, what is in the log
  Op durable_;       // of that, what is durable
  Op commit_;        // never above the head
  Op heard_commit_;  // may be
  Op doubtful_to_;
  LogEpoch epoch_;
  bool truncating_ = false;
  bool installing_ = false;
  Checkpoint checkpoint_;  // the newest one here
  Op gone_to_;             // entries up to here are in it, and no longer in the log
  std::optional<Transfer> transfer_;
  std::unique_ptr<MissedStart> missed_;  // of view_, in which it is not normal
  bool behind_ = false;                  // a log that was to be taken over begins beyond what is here
  bool record_changed_ = false;
  std::optional<Standstill> stuck_;  // found by a view change
  bool disks_lost_ = false;          // those of too many

  std::array<Op, kReplicasMax> acknowledged_{};  // in this view, as its primary knows
  std::array<Wanted, kReplicasMax> wanted_{};
  std::array<std::optional<Answer>, kReplicasMax> answers_{};  // to this start, if it is amnesiac
  std::array<std::optional<Loss>, kReplicasMax> losses_{};
  std::unique_ptr<Reports> reports_;
  ReplicaIndex repair_from_{0};
  Op requested_to_;  // asked for, and not again before request_at_ unless all of it is there

  Instant now_{};
  Effects* effects_ = nullptr;  // of the step under way
  Tick pace_;
  Instant entries_resent_at_{};
  Instant heartbeat_at_{};
  Instant election_at_{};
  Instant resend_at_{};
  Instant ask_at_{};
  Instant request_at_{};
  bool fit_ = true;
  bool abdicating_ = false;  // decided with each heartbeat, so that what can_prepare() says holds for the next step
  Op own_goal_;              // of a primary: what was committed when it last had all of that durable itself,
  Instant own_goal_at_{};    // and when that was
  Instant progress_at_{};    // of a primary: when it last committed, or had nothing to
};

}  // namespace sluice::vsr
