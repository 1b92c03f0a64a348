// SPDX-License-Identifier: Apache-2.0
#include "core/node/replication/open_replica.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "core/base/mutation.hpp"
#include "core/log/errc.hpp"
#include "core/log/format/chain.hpp"
#include "core/log/repair/install.hpp"
#include "core/log/repair/mend.hpp"
#include "core/node/errc.hpp"
#include "core/vsr/standing.hpp"

namespace sluice::node {
namespace {

constexpr int kLostLogsMax = 1000;  // of one group, set aside

// Where `op` should be is another entry.
Error astray(const std::vector<log::EntryLog::SegmentInfo>& segments, Op op) {
  const auto behind = std::ranges::upper_bound(segments, op, {}, &log::EntryLog::SegmentInfo::first_op);
  const Op segment = behind == segments.begin() ? op : std::prev(behind)->first_op;
  return Error(log::Errc::kDamagedEntry, fmt::format("another entry is in the place of op {}", op))
      .with("segment", log::segment_name(segment));
}

// The newest headers of the log, and its entries behind what is known to be committed. Headers of that are of use, and not needed: behind
// damage it begins anew.
Result<void> read_end(log::EntryLog& log, FoundReplica& found) {
  const Op head = log.head().op;
  if (head < log.first_op()) return {};
  const Op known = std::min(found.commit, head);
  const Op newest(head.value() - std::min<std::uint64_t>(head.value(), vsr::kSuffixMax));
  const auto segments = log.sealed_segments();
  Op from = std::max(std::min(newest, known).next(), log.first_op());
  std::optional<log::LogHead> before;
  const auto visit = [&](const entry::EntryView& entry) -> Result<void> {
    const Op op = entry.header().op;
    // One that is whole may have been written to the place of another.
    if (before ? !log::check_follows(*before, entry.header()) : op != from)
      return fail(astray(segments, before ? before->op.next() : from));
    before = log::head_after(entry.header());
    if (op > newest) found.headers.push_back(vsr::header_of(entry.header()));
    if (op == known) found.last_applied = entry.header();
    if (op <= known) return {};
    const auto bytes = std::make_shared<const ByteVector>(entry.bytes().begin(), entry.bytes().end());
    SLUICE_TRY(const entry::EntryView own, entry::EntryView::verify(*bytes));
    found.rest.push_back({own, bytes});
    return {};
  };
  while (true) {
    const auto read = log.replay(from, visit);
    if (read) return {};
    const auto damaged = log::segment_of_damage(read.error());
    const auto segment = std::ranges::find(segments, damaged, [](const auto& info) { return std::optional(info.first_op); });
    if (segment == segments.end() || segment->last_op >= known) return read;
    found.damaged.insert(*damaged);
    found.headers.clear();
    before.reset();
    from = segment->last_op.next();
  }
}

// Out of the way, durably, as a whole.
Result<std::string> set_log_aside(storage::Storage& storage, const std::string& directory) {
  const std::size_t slash = directory.rfind('/');
  const std::string parent = directory.substr(0, slash);
  SLUICE_TRY(const std::vector<std::string> names, storage.list(parent));
  for (int i = 1; i <= kLostLogsMax; ++i) {
    const std::string name = fmt::format("{}.lost-{}", directory.substr(slash + 1), i);
    if (std::ranges::find(names, name) != names.end()) continue;
    SLUICE_CHECK(storage.rename(directory, fmt::format("{}/{}", parent, name)));
    SLUICE_CHECK(storage.sync_directory(parent));
    return fmt::format("{}/{}", parent, name);
  }
  return fail(sluice::Errc::kLimit, fmt::format("'{}' was quarantined {} times; move the copies away", directory, kLostLogsMax));
}

class ReplicaOpening {
 public:
  ReplicaOpening(storage::Storage& storage, storage::IoQueue& queue, log::LogOptions options, StateLog& states, const ReplicaSeat& seat)
      : storage_(storage),
        queue_(queue),
        options_(std::move(options)),
        states_(states),
        seat_(seat),
        out_{.found = {.config = {.self = seat.self,
                                  .quorums = seat.quorums,
                                  .root_id = entry::root_identity(options_.group, options_.incarnation),
                                  .jitter_seed = seat.jitter_seed,
                                  .nonce = seat.nonce},
                       .created_view = seat.created_view},
             .transfers = {storage, queue, options_.directory, {options_.group, options_.incarnation}}} {
    options_.replicated = true;
    options_.must_exist = false;  // a log that is gone is no reason to refuse: the record tells, and the others have it
  }

  Result<OpenedReplica> run() {
    FoundReplica& found = out_.found;
    found.record = states_.find(key());
    if (found.record && found.record->installing) SLUICE_CHECK(install());
    if (auto opened = open_log(); !opened) {
      if (!log::is_lasting_refusal(opened.error())) return fail(std::move(opened).error());
      SLUICE_CHECK(begin_anew());  // damaged, and the others have it
    }
    const vsr::Standing standing = vsr::standing_of({.group = options_.incarnation,
                                                     .created_view = seat_.created_view,
                                                     .member_since = seat_.member_since,
                                                     .recorded = found.record ? std::optional(found.record->view) : std::nullopt,
                                                     .log_is_trusted = is_trusted()});
    if (standing == vsr::Standing::kRefused) {
      return fail(Errc::kDamagedDirectory, fmt::format("{}: the state log has a record of view {}, and the group began in view {}",
                                                       options_.directory, found.record->view, seat_.created_view));
    }
    // A record comes before every entry, so a log without one has lost it.
    const bool lost_record = !found.record && out_.log->head().op != Op(0);
    if (installed_) {
      SLUICE_CHECK(take_log());  // whatever the replica may have lost, this came from another one
    } else if (standing == vsr::Standing::kAmnesiac || lost_record) {
      SLUICE_CHECK(begin_anew());
    } else if (found.record) {
      SLUICE_CHECK(take_log());
    }
    return std::move(out_);
  }

 private:
  [[nodiscard]] GroupDirectory key() const { return {options_.group, options_.incarnation}; }

  Result<void> open_log() {
    SLUICE_TRY(log::OpenedLog opened, log::EntryLog::open(storage_, queue_, options_));
    out_.log = std::move(opened.log);
    out_.checkpoint = std::move(opened.checkpoint);
    out_.report = std::move(opened.report);
    return out_.transfers.find();
  }

  // A crash may have come at any point of it before. The record stays as it is until the host has written the next one: before that,
  // nothing is appended.
  Result<void> install() {
    vsr::GroupState& record = *out_.found.record;
    const vsr::Checkpoint target = *std::exchange(record.installing, std::nullopt);
    auto loaded = out_.transfers.load(target.last.op);
    if (loaded && loaded->name == target) {
      installed_ = true;
      return log::install_checkpoint(storage_, options_, loaded->checkpoint.state, log::ReplacedLog::kServed);
    }
    if (!loaded && !storage::is_absent(loaded.error()) && !loaded.error().is(log::Errc::kDamagedCheckpoint))
      return fail(std::move(loaded).error());
    // A part of the log may be gone already, and what was to come instead is. Until the record says so, the next start comes here again.
    if (const auto names = storage_.list(options_.directory); names && !names->empty()) {
      SLUICE_TRY(out_.set_aside, set_log_aside(storage_, options_.directory));
    }
    return record_loss();
  }

  // What other replicas may have of this one, and what its own log goes on from if it is empty.
  void find_checkpoint() {
    FoundReplica& found = out_.found;
    found.gone_to = out_.log->first_op() - 1;
    // One that came from another replica, and has not taken the place of the log, may lie beyond its end.
    const std::set<Op>& offered = out_.transfers.offered();
    const auto beyond = offered.upper_bound(std::min(found.commit, out_.log->head().op));
    if (beyond != offered.begin() && *std::prev(beyond) >= found.gone_to) {
      if (const auto loaded = out_.transfers.load(*std::prev(beyond))) {
        found.checkpoint = loaded->name;
        found.gone_to = loaded->name.last.op;  // what was offered is gone, or is about to go
        return;
      }
    }
    // Nobody can have it. The log goes on all the same, and the next segment that goes leaves another one.
    if (found.gone_to != Op(0) && !found.headers.empty()) found.checkpoint = {.last = found.headers.front(), .chunks = 0, .digest = {}};
  }

  // The log is made before the first record. A replica that has lost everything may have come half-way in setting its log aside.
  [[nodiscard]] bool is_trusted() const {
    const auto& record = out_.found.record;
    return record && record->doubtful_to != vsr::kEverything && !out_.report.created;
  }

  Result<void> take_log() {
    FoundReplica& found = out_.found;
    const Op head = out_.log->head().op;
    const auto& newest = out_.log->found();
    found.commit = std::max(
        {std::min(found.record->commit, std::max(head, found.record->head())), out_.log->checkpoint_op(), newest ? newest->commit : Op(0)});
    if (!seat_.always_synced) found.doubtful_to = out_.report.doubtful_to;
    found.damaged = out_.report.damaged;
    SLUICE_CHECK(read_end(*out_.log, found));
    find_checkpoint();
    if (vsr::Replica::unrecoverable(found.config, found.recovered()).empty()) return {};
    return begin_anew();
  }

  // What it may have promised is not known any more. That is in the record before anything of the log goes: with a part of it gone, the
  // next start might take what is left for all that there was.
  Result<void> begin_anew() {
    SLUICE_CHECK(record_loss());
    FoundReplica& found = out_.found;
    found = {.config = found.config, .created_view = found.created_view, .record = std::move(found.record)};
    if (out_.log && out_.log->head().op == Op(0)) return {};
    out_.log.reset();
    SLUICE_TRY(out_.set_aside, set_log_aside(storage_, options_.directory));
    return open_log();
  }

  Result<void> record_loss() {
    FoundReplica& found = out_.found;
    const View known = std::max(seat_.created_view, found.record ? found.record->view : View(0));
    found.record =
        vsr::GroupState{.view = known, .log_view = {}, .commit = {}, .doubtful_to = vsr::kEverything, .headers = {}, .installing = {}};
    const std::array records{StateLog::Record{
        key(), vsr::encode_state(
                   options_.group, options_.incarnation,
                   {.view = known, .log_view = {}, .commit = {}, .doubtful_to = vsr::kEverything, .headers = {}, .installing = {}})}};
    if (!SLUICE_MUTATED(kLossUnrecorded)) SLUICE_CHECK(states_.append(records));
    return {};
  }

  storage::Storage& storage_;
  storage::IoQueue& queue_;
  log::LogOptions options_;
  StateLog& states_;
  const ReplicaSeat& seat_;
  bool installed_ = false;  // the log is the checkpoint that the record has named
  OpenedReplica out_;
};

}  // namespace

Result<OpenedReplica> open_replica(storage::Storage& storage, storage::IoQueue& queue, log::LogOptions options, StateLog& states,
                                   const ReplicaSeat& seat) {
  return ReplicaOpening(storage, queue, std::move(options), states, seat).run();
}

}  // namespace sluice::node
