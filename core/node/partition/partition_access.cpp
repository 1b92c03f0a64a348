// SPDX-License-Identifier: Apache-2.0
#include "core/node/partition/partition_access.hpp"

#include "core/node/cluster/execute.hpp"
#include "core/node/cluster/replica_agent.hpp"

namespace sluice::node {
namespace {

Completion<Committed> with_local_view(PartitionHost& host, Completion<PartitionView> done) {
  return [&host, done = std::move(done)](Result<Committed> result) mutable {
    if (!result) return done(fail(std::move(result).error()));
    Result<PartitionView> view = host.inspect();
    if (view) view->begun = result->begun;
    done(std::move(view));
  };
}

}  // namespace

template <typename T, typename Use>
void PartitionAccess::when_current(Completion<T> done, Use use) {
  if (agent_ == nullptr) return use(host_, std::move(done));
  if (auto behind = host_.lacks_space()) return done(fail(*std::move(behind)));  // the barrier would only time out
  agent_->barrier([&host = host_, use, done = std::move(done)](Result<void> current) mutable {
    if (!current) return done(fail(std::move(current).error()));
    use(host, std::move(done));
  });
}

void PartitionAccess::append(AppendRequest request, ProposeDone done) {
  if (agent_ == nullptr) return host_.append(std::move(request), std::move(done));
  agent_->submit(to_request(std::move(request)), false, [done = std::move(done)](Result<Committed> result) mutable {
    if (!result) return done(fail(std::move(result).error()));
    done(result->entry);
  });
}

void PartitionAccess::propose(const partition::PartitionOp& op, Completion<PartitionView> done,
                              std::optional<partition::RequestId> request) {
  if (agent_ == nullptr) return host_.propose(op, std::move(done), request);
  const bool reads_view = !std::holds_alternative<partition::CommitOffset>(op) && partition::transaction_of(op) == nullptr;
  agent_->submit({.kind = RequestKind::kOperation, .body = share(encode(op)), .number = request}, reads_view,
                 with_local_view(host_, std::move(done)));
}

void PartitionAccess::purge(Completion<PartitionView> done) {
  if (agent_ == nullptr) return host_.purge(std::move(done));
  agent_->submit({.kind = RequestKind::kPurge}, true, with_local_view(host_, std::move(done)));
}

void PartitionAccess::read(const ReadRequest& request, Completion<ReadOutcome> done) {
  // A long poll waits for records to arrive, so it needs no barrier.
  if (request.wait_max.count() > 0) {
    // None will arrive on a full disk, and an empty result would hide that from a sink.
    const Result<PartitionView> now = host_.inspect();
    auto behind = agent_ != nullptr && now && request.from >= now->state->stable_offset() ? host_.lacks_space() : std::nullopt;
    return behind ? done(fail(*std::move(behind))) : host_.read(request, std::move(done));
  }
  when_current(std::move(done), [request](PartitionHost& host, auto then) { host.read(request, std::move(then)); });
}

void PartitionAccess::offset_for_time(TimestampUs at, Completion<Offset> done) {
  when_current(std::move(done), [at](PartitionHost& host, auto then) { host.offset_for_time(at, std::move(then)); });
}

void PartitionAccess::inspect(Completion<PartitionView> done) {
  when_current(std::move(done), [](PartitionHost& host, auto then) { then(host.inspect()); });
}

Result<PartitionHost*> PartitionAccess::as_leader(std::optional<View> view, bool appends) {
  if (agent_ != nullptr) SLUICE_CHECK(agent_->check_leader(view, appends));
  return &host_;
}

}  // namespace sluice::node
