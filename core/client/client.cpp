// SPDX-License-Identifier: Apache-2.0
#include "core/client/client.hpp"

#include <algorithm>
#include <utility>

#include "core/client/answer.hpp"
#include "core/client/client_impl.hpp"
#include "core/client/read_result.hpp"
#include "core/node/node.hpp"

namespace sluice::client {

std::shared_ptr<OpSessions> Client::Impl::sessions_of(PartitionRef partition) {
  const std::lock_guard lock(sessions_mutex_);
  if (const auto found = sessions_.find(partition.group); found != sessions_.end()) return found->second;
  if (sessions_.size() >= sessions_max_) {
    std::erase_if(sessions_, [&](const auto& item) { return !node.has_partition(item.first); });
    sessions_max_ = std::max(sessions_max_, 2 * sessions_.size());
  }
  OpSessions::Link link{
      .send = [to = &node, group = partition.group](const partition::PartitionOp& op, RequestId request,
                                                    OpSessions::Done done) { to->propose(group, op, std::move(done), request); },
      .after = [to = &node, group = partition.group](std::chrono::nanoseconds delay,
                                                     std::move_only_function<void()> task) { to->after(group, delay, std::move(task)); }};
  return sessions_[partition.group] = std::make_shared<OpSessions>(std::move(link));
}

Client::Client(node::Node& node) : impl_(std::make_unique<Impl>(node)) {}
Client::~Client() = default;

void Client::append(PartitionRef partition, AppendBatch batch, Completion<AppendResult> done) {
  if (batch.count() == 0 && batch.state_ && !batch.request_) {
    impl_->propose(partition, *std::move(batch.state_), [done = std::move(done)](Result<node::PartitionView> outcome) mutable {
      if (!outcome) return done(fail(std::move(outcome).error()));
      done(AppendResult{outcome->state->next_offset(), outcome->state->next_offset()});
    });
    return;
  }
  std::optional<ByteVector> section;
  std::optional<node::SourceClaim> claim;
  if (batch.state_) {
    section = partition::encode_envelope(*batch.state_);
    claim = node::SourceClaim::of(*batch.state_);
  } else if (batch.fence_) {
    claim = node::SourceClaim{.connector = std::move(batch.fence_->first), .epoch = batch.fence_->second, .fence_only = true};
  }
  auto draft = std::move(batch.builder_)
                   .finish(section ? std::optional<Bytes>(*section) : std::nullopt, batch.codec_.value_or(compression(partition)));
  if (!draft) return done(fail(std::move(draft).error()));
  if (batch.request_) draft->set_request(batch.request_->client, batch.request_->number);
  impl_->node.append(partition.group, {*std::move(draft), std::move(claim)},
                     [done = std::move(done)](Result<node::Proposed> outcome) mutable {
                       if (!outcome) return done(fail(std::move(outcome).error()));
                       done(AppendResult{outcome->base_offset, outcome->next_offset});
                     });
}

Result<AppendResult> Client::append(PartitionRef partition, AppendBatch batch) {
  return Answer<AppendResult>::wait(kOperationDeadline, [&](auto done) { append(partition, std::move(batch), std::move(done)); });
}

void Client::read(PartitionRef partition, const ReadRequest& request, Completion<UndecodedRead> done) {
  impl_->node.read(partition.group, {request.from, request.bytes_max, request.wait_max, request.isolation},
                   decode_later(request, impl_->decoder, std::move(done)));
}

Result<ReadResult> Client::read(PartitionRef partition, const ReadRequest& request) {
  SLUICE_TRY(UndecodedRead found, Answer<UndecodedRead>::wait(request.wait_max + kOperationDeadline,
                                                              [&](auto done) { read(partition, request, std::move(done)); }));
  return found();
}

Result<Offset> Client::offset_for_time(PartitionRef partition, TimestampUs at) {
  const auto search = [&](auto done) { impl_->node.offset_for_time(partition.group, at, std::move(done)); };
  SLUICE_TRY(const Offset appended, Answer<Offset>::wait(kOperationDeadline, search));
  return impl_->imported_times.skip_older(*this, impl_->node, partition, appended, at);
}

Result<GroupPosition> Client::begin_assignment(PartitionRef partition, const std::string& group, Offset start, Epoch placement) {
  return Answer<GroupPosition>::wait(kOperationDeadline, [&](auto done) {
    impl_->propose(partition, partition::BeginAssignment{group, start, placement},
                   [group, done = std::move(done)](Result<node::PartitionView> outcome) mutable {
                     if (!outcome) return done(fail(std::move(outcome).error()));
                     const GroupPosition* begun = outcome->state->consumer(group);
                     if (begun == nullptr) return done(fail(Errc::kFenced, fmt::format("consumer group '{}' was purged", group)));
                     GroupPosition position = *begun;
                     position.epoch = outcome->begun;
                     done(position);
                   });
  });
}

Result<std::optional<GroupPosition>> Client::position(PartitionRef partition, const std::string& group) {
  return Answer<std::optional<GroupPosition>>::wait(kOperationDeadline, [&](auto done) {
    impl_->node.inspect(partition.group, [group, done = std::move(done)](Result<node::PartitionView> outcome) mutable {
      if (!outcome) return done(fail(std::move(outcome).error()));
      const GroupPosition* position = outcome->state->consumer(group);
      done(position == nullptr ? std::nullopt : std::optional(*position));
    });
  });
}

Result<void> Client::seek(PartitionRef partition, const std::string& group, Offset to) {
  return Answer<void>::wait(kOperationDeadline, [&](auto done) {
    impl_->propose(partition, partition::SeekGroup{group, to}, [done = std::move(done)](Result<node::PartitionView> outcome) mutable {
      if (!outcome) return done(fail(std::move(outcome).error()));
      done({});
    });
  });
}

void Client::commit(PartitionRef partition, const std::string& group, Epoch epoch, Offset committed_next, const Accounting& accounting,
                    Completion<void> done) {
  impl_->propose(partition, partition::CommitOffset{group, epoch, committed_next, accounting},
                 [done = std::move(done)](Result<node::PartitionView> outcome) mutable {
                   if (!outcome) return done(fail(std::move(outcome).error()));
                   done({});
                 });
}

Result<void> Client::commit(PartitionRef partition, const std::string& group, Epoch epoch, Offset committed_next,
                            const Accounting& accounting) {
  return Answer<void>::wait(kOperationDeadline,
                            [&](auto done) { commit(partition, group, epoch, committed_next, accounting, std::move(done)); });
}

void Client::begin_source(PartitionRef partition, const std::string& source, Completion<BegunSource> done, Epoch placement) {
  impl_->propose(partition, partition::BeginSource{source, placement},
                 [source, done = std::move(done)](Result<node::PartitionView> outcome) mutable {
                   if (!outcome) return done(fail(std::move(outcome).error()));
                   const partition::SourcePosition* begun = outcome->state->source(source);
                   if (begun == nullptr) return done(fail(Errc::kFenced, fmt::format("source '{}' was purged", source)));
                   done(BegunSource{outcome->begun, begun->state, outcome->state->forgotten_sequence()});
                 });
}

Result<BegunSource> Client::begin_source(PartitionRef partition, const std::string& source) {
  return Answer<BegunSource>::wait(kOperationDeadline, [&](auto done) { begin_source(partition, source, std::move(done)); });
}

Result<std::optional<SourceState>> Client::source_state(PartitionRef partition, const std::string& source) {
  return Answer<std::optional<SourceState>>::wait(kOperationDeadline, [&](auto done) {
    impl_->node.inspect(partition.group, [source, done = std::move(done)](Result<node::PartitionView> outcome) mutable {
      if (!outcome) return done(fail(std::move(outcome).error()));
      const partition::SourcePosition* position = outcome->state->source(source);
      done(position == nullptr ? std::nullopt : position->state);
    });
  });
}

Result<std::vector<SourceSummary>> Client::sources(PartitionRef partition, const std::string& connector) {
  return Answer<std::vector<SourceSummary>>::wait(kOperationDeadline, [&](auto done) {
    impl_->node.inspect(partition.group, [connector, done = std::move(done)](Result<node::PartitionView> outcome) mutable {
      if (!outcome) return done(fail(std::move(outcome).error()));
      std::vector<SourceSummary> found;
      const auto add = [&](const std::string& name, const partition::SourcePosition& source) {
        found.push_back(
            {.name = name, .epoch = source.epoch, .sequence = source.state ? source.state->sequence : 0, .forgotten = source.forgotten});
      };
      if (const partition::SourcePosition* whole = outcome->state->source(connector)) add(connector, *whole);
      const std::string of_splits = connector + '/';
      const auto& sources = outcome->state->sources();
      for (auto at = sources.lower_bound(of_splits); at != sources.end() && at->first.starts_with(of_splits); ++at)
        add(at->first, at->second);
      done(std::move(found));
    });
  });
}

Result<SourceLoad> Client::source_load(PartitionRef partition) {
  return Answer<SourceLoad>::wait(kOperationDeadline, [&](auto done) {
    impl_->node.inspect(partition.group, [done = std::move(done)](Result<node::PartitionView> outcome) mutable {
      if (!outcome) return done(fail(std::move(outcome).error()));
      SourceLoad load{.sources = outcome->state->sources().size()};
      for (const auto& [name, source] : outcome->state->sources()) load.state_bytes += source.state ? source.state->bytes.size() : 0;
      done(load);
    });
  });
}

void Client::forget_split(PartitionRef partition, const ForgetSplit& forget, Completion<void> done) {
  impl_->propose(partition, forget, [done = std::move(done)](Result<node::PartitionView> outcome) mutable {
    if (!outcome) return done(fail(std::move(outcome).error()));
    done({});
  });
}

Result<void> Client::forget_connector(PartitionRef partition, const std::string& key) {
  return Answer<void>::wait(kOperationDeadline, [&](auto done) {
    impl_->propose(partition, partition::ForgetConnector{key}, [done = std::move(done)](Result<node::PartitionView> outcome) mutable {
      if (!outcome) return done(fail(std::move(outcome).error()));
      done({});
    });
  });
}

void Client::after(PartitionRef partition, std::chrono::nanoseconds delay, std::move_only_function<void()> task) {
  impl_->node.after(partition.group, delay, std::move(task));
}

void Client::run_off_shard(std::move_only_function<void()> task) {
  impl_->node.run_off_shard(std::move(task));
}

Codec Client::compression(PartitionRef partition) const {
  return impl_->node.compression(partition.group);
}

bool Client::is_there(PartitionRef partition) const {
  return impl_->node.has_partition(partition.group);
}

StorageRoom Client::storage_room() const {
  const node::DiskRoom& room = impl_->node.room();
  return {.free_bytes = room.space().free,
          .takes_messages = room.level() == node::RoomLevel::kEnough,
          .takes_operations = room.level() != node::RoomLevel::kFull};
}

std::uint64_t Client::log_warnings() const {
  return impl_->node.warnings();
}

}  // namespace sluice::client
