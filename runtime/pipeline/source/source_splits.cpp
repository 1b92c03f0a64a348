// SPDX-License-Identifier: Apache-2.0
// Which splits an instance reads, and from where on. A source without them reads one, the whole, behind the connector's own state.
#include <algorithm>
#include <iterator>
#include <span>

#include <fmt/format.h>

#include <sluice/abi/splits.h>

#include "runtime/pipeline/failure.hpp"
#include "runtime/pipeline/source/source_worker.hpp"
#include "runtime/pipeline/supervisor/audit.hpp"

namespace sluice::pipeline {

namespace {

static_assert(SLUICE_SPLIT_NAME_MAX_BYTES == partition::kSplitNameMax);

constexpr std::chrono::seconds kListAgainMin{1};  // however often the source says that its splits have changed

// However many splits there are: no partition is asked for more at a time than it takes, and each write to the disk begins many.
constexpr std::size_t kBegunAtOnce = 32;

// Of one partition; nothing: it has not answered.
using Answer = std::optional<Result<client::BegunSource>>;

plugin::CallResult<SourceSplit> to_split(std::string name, std::span<Answer> answers) {
  SourceSplit split;
  split.state.connector = std::move(name);
  std::uint64_t taken = 0;
  for (Answer& answer : answers) {
    if (!answer)
      return std::unexpected(to_outcome(fail(sluice::Errc::kTimeout, "timed out reading the source state from the log").error()));
    if (!*answer) return std::unexpected(to_outcome(answer->error()));
    client::BegunSource& begun = **answer;
    taken = std::max(taken, begun.forgotten_sequence);
    if (begun.state && begun.state->sequence > split.state.sequence) split.state = *std::move(begun.state);
    split.epochs.push_back(begun.epoch);
  }
  // What the log has forgotten may live on in a topic that is no output at present: if it becomes one again, what comes now must win.
  split.sequence_tried = std::max(split.state.sequence, taken);
  return split;
}

plugin::Outcome one_worker_only(const config::ConnectorConfig& config, const std::string& source) {
  return refused(plugin::OutcomeClass::kInvalidConfig, "pipeline.one_worker_only",
                 fmt::format("`workers` is {}, but the source {} has no splits and supports only one worker", config.workers, source),
                 "Remove `workers`, or enable splits if the connector's README describes them.");
}

}  // namespace

std::string SourceWorker::source_name(const std::string& split) const {
  return partition::source_name(config().key, split);
}

std::vector<plugin::CallResult<SourceSplit>> SourceWorker::begin_splits(std::span<const std::string> names) {
  const std::size_t partitions = partitions_.size();
  auto answers = ask_all<client::BegunSource>(names.size() * partitions, [&](std::size_t i, client::Completion<client::BegunSource> done) {
    context_.store->states.begin_source_async(partitions_[i % partitions], {source_name(names[i / partitions]), context_.placement},
                                              std::move(done));
  });
  std::vector<plugin::CallResult<SourceSplit>> splits;
  splits.reserve(names.size());
  for (std::size_t i = 0; i < names.size(); ++i) {
    splits.push_back(to_split(source_name(names[i]), std::span(answers).subspan(i * partitions, partitions)));
  }
  return splits;
}

std::optional<plugin::Outcome> SourceWorker::restore(SourceSplit& split) {
  client::SourceState& state = split.state;
  if (state.state_version > descriptor_.state_version) {
    return refused(plugin::OutcomeClass::kFatal, "pipeline.newer_state",
                   fmt::format("the state in the log has version {}, written by version {} of the plugin; version {} reads up to {}",
                               state.state_version, state.writer_version, descriptor_.version, descriptor_.state_version),
                   "Install the plugin's newer version again.");
  }
  // Version 0: the source has never set a state, only the counts are there.
  if (state.state_version == 0 || state.state_version == descriptor_.state_version) return std::nullopt;
  const plugin::SavedState old{state.state_version, state.bytes};
  auto migrated = call([&] { return instance_->migrate_state(old, call_options()); });
  if (!migrated) return migrated.error();
  log_.info("state migrated from version {} to {}", state.state_version, descriptor_.state_version);
  state.bytes = *std::move(migrated);
  state.state_version = descriptor_.state_version;
  return std::nullopt;
}

std::optional<plugin::Outcome> SourceWorker::assign_split(const std::string& name, SourceSplit split) {
  if (shown_input_ == Input::kFinished) show_input(Input::kPending);
  if (auto failure = restore(split)) return failure;
  const auto assigned = call([&] { return instance_->assign_split(name, split.saved(), call_options()); });
  if (!assigned) {
    // One unreadable split must not interrupt the others, whose polls notice a lost connection.
    if (splits_.empty() || name == plugin::kWholeOrigin) count_failure(assigned.error());
    return assigned.error();
  }
  context_.roster->show(name, split.state);
  splits_.insert_or_assign(name, std::move(split));
  return std::nullopt;
}

std::optional<plugin::Outcome> SourceWorker::read_splits(std::span<const std::string> names) {
  auto begun = begin_splits(names);
  for (std::size_t i = 0; i < names.size() && !stopping(); ++i) {
    const std::string& name = names[i];
    std::optional<plugin::Outcome> failure;
    if (begun[i]) {
      failure = assign_split(name, *std::move(begun[i]));
      if (failure && (stops_connector(*failure) || ends_session(*failure))) return failure;
    } else {
      failure = std::move(begun[i]).error();
      if (failure->code == client::error_info(client::Errc::kPartitionLimit).name) context_.roster->report_no_room();
      failure->outcome_class = plugin::OutcomeClass::kTransient;  // also if the partition has no room for another one
    }
    if (!failure) {
      log_.info("reading split {}", name);
      continue;
    }
    // The others go on; it is tried again when the list is.
    failure->text = fmt::format("split {} cannot be read: {}", name, failure->text);
    log_.warn("{}", failure->text);
    context_.board->report(*failure);
    unread_.insert(name);
  }
  return std::nullopt;
}

std::optional<plugin::Outcome> SourceWorker::update_splits() {
  listed_at_ = now();
  next_list_ = listed_at_ + context_.list_splits_every;
  const auto listed = call([&] { return instance_->list_splits(call_options()); });
  has_listed_ = listed.has_value();
  if (!listed) {
    count_failure(listed.error());
    return listed.error();
  }
  if (listed->contains(plugin::kWholeOrigin)) return read_whole();

  if (!context_.roster->begun()) {
    if (const auto states = newest_source_states(*context_.store, config())) context_.roster->begin(*states);
  }
  const SplitNames mine = context_.roster->deal(context_.share.index, *listed, listed_at_);
  for (auto split = splits_.begin(); split != splits_.end();) {
    if (mine.contains(split->first)) {
      ++split;
      continue;
    }
    if (!split->first.empty()) log_.info("split {} has ended", split->first);
    split = splits_.erase(split);
  }
  // What is forgotten must have been counted.
  if (context_.share.index == 0 && context_.roster->begun()) make_room();
  unread_.clear();
  std::vector<std::string> fresh;
  std::ranges::copy_if(mine, std::back_inserter(fresh), [&](const std::string& name) { return !splits_.contains(name); });
  std::optional<plugin::Outcome> failure;
  for (std::size_t i = 0; i < fresh.size() && !failure && !stopping(); i += kBegunAtOnce) {
    failure = read_splits(std::span(fresh).subspan(i, std::min(kBegunAtOnce, fresh.size() - i)));
  }
  show_splits();
  return failure;
}

std::optional<plugin::Outcome> SourceWorker::read_whole() {
  if (config().workers > 1) return one_worker_only(config(), descriptor_.id);
  const auto states = newest_source_states(*context_.store, config());
  if (!states) return to_outcome(states.error());
  const std::string whole(plugin::kWholeOrigin);
  const auto of_split = std::ranges::find_if(states->newest, [](const auto& state) { return !state.first.empty(); });
  if (of_split != states->newest.end() || states->forgotten != partition::ForgottenSplits{}) {
    return refused(
        plugin::OutcomeClass::kInvalidConfig, "pipeline.had_splits",
        fmt::format("{} of this source has a stored state, but the source is now configured without splits and would read old data again",
                    of_split != states->newest.end() ? "the split " + of_split->first : "some split"),
        "Revert the plugin's configuration. To read from the beginning instead, give the connector a new `key`.");
  }
  // As it was begun with the outputs: a source that lists the whole has listed nothing else before.
  context_.roster->begin(*states);
  (void)context_.roster->deal(context_.share.index, {whole}, listed_at_);
  if (auto failure = assign_split(whole, splits_.at(whole))) return failure;
  show_splits();
  return std::nullopt;
}

std::optional<plugin::Outcome> SourceWorker::check_workers() const {
  if (config().workers == 1 || instance_->may_have_splits()) return std::nullopt;
  return one_worker_only(config(), descriptor_.id);
}

void SourceWorker::show_splits() const {
  SplitNames open;
  for (const auto& [name, split] : splits_) open.insert(name);
  context_.roster->show_readers(context_.share.index, open);
}

bool SourceWorker::splits_are_due() {
  if (splits_.contains(plugin::kWholeOrigin)) return false;  // for as long as the instance is open
  if (instance_->splits_changed()) next_list_ = std::min(next_list_, listed_at_ + kListAgainMin);
  return now() >= next_list_;
}

void SourceWorker::look_for_splits() {
  if (!splits_are_due()) return;
  const auto failure = update_splits();
  if (!failure || stopping()) return;
  if (stops_connector(*failure) || ends_session(*failure)) return fail_session(*failure, ends_session(*failure));
  log_.warn("cannot list the splits: {}", failure->text);
  context_.board->report(*failure);
}

}  // namespace sluice::pipeline
