// SPDX-License-Identifier: Apache-2.0
#include "core/node/cluster/forwarder.hpp"

#include <fmt/ranges.h>
#include <algorithm>

#include "core/base/random.hpp"
#include "core/node/errc.hpp"
#include "core/partition/errc.hpp"

namespace sluice::node {
namespace {

constexpr std::chrono::milliseconds kForwardRetryPause{10};

}  // namespace

Forwarder::Forwarder(std::string name, const ShardPeers& peers, Send send)
    : name_(std::move(name)), peers_(peers), send_(std::move(send)), next_attempt_(system_random().next()) {
  restart_session();
}

void Forwarder::restart_session() {
  session_ = {system_random().next_u128(), RequestNumber(1)};
}

void Forwarder::submit(PrimaryRequest request, bool await_local, Done done) {
  const auto deadline = peers_.clock.monotonic() + (request.kind == RequestKind::kBarrier ? kBarrierDeadline : kWriteDeadline);
  const bool uses_session = request.kind == RequestKind::kAppend && !request.number;
  calls_.push_back({.request = std::move(request),
                    .done = std::move(done),
                    .deadline = deadline,
                    .await_local = await_local,
                    .uses_session = uses_session});
}

void Forwarder::on_reply(PrimaryReply reply) {
  const auto call = std::ranges::find_if(calls_, [&](const Call& it) { return it.in_flight && it.request.attempt == reply.attempt; });
  if (call == calls_.end()) return;
  call->in_flight = false;
  if (reply.result) {
    if (call->uses_session) session_.number = session_.number.next();
    for (Call& other : calls_) other.overtook = other.overtook || other.follows(*call);
    call->result = std::move(reply.result);
    return;
  }
  const Error& error = reply.result.error();
  if (error.is(Errc::kNotPrimary) || overtook_predecessor(*call, error)) {
    retry_at_ = peers_.clock.monotonic() + kForwardRetryPause * peers_.slowdown.highest;
  } else if (error.is(Errc::kUndecided) || error.is(Errc::kStopped) || error.is(Errc::kFatal)) {
    retry_at_ = peers_.clock.monotonic() + kForwardRetryPause * peers_.slowdown.highest;
    lose_attempt(*call);
  } else if (call->uses_session && !call->maybe_applied && error.is(partition::Errc::kProducerUnknown)) {
    restart_session();  // other clients have evicted the idle session
  } else {
    fail_call(*call, error);
  }
}

const PrimaryRequest* Forwarder::request_of(std::uint64_t attempt) const {
  const auto call = std::ranges::find_if(calls_, [&](const Call& it) { return it.in_flight && it.request.attempt == attempt; });
  return call == calls_.end() ? nullptr : &call->request;
}

void Forwarder::advance(View view, Op applied) {
  const Clock::Monotonic now = peers_.clock.monotonic();
  bool session_busy = false;
  for (auto it = calls_.begin(); it != calls_.end();) {
    Call& call = *it;
    const auto is_complete = [&] { return call.result && (!*call.result || !call.await_local || (*call.result)->entry.op <= applied); };
    if (call.in_flight && is_lost(call, view)) lose_attempt(call);
    const bool hopeless = !call.is_write() && !peers_.health.has_quorum && now - peers_.quorum_lost_at >= kQuorumGrace;
    if (!is_complete() && (now >= call.deadline || hopeless)) fail_call(call, timeout_cause(call));
    if (is_complete()) {
      Call finished = std::move(call);
      it = calls_.erase(it);
      finished.done(*std::move(finished.result));
      continue;
    }
    const bool must_wait = call.uses_session && std::exchange(session_busy, true);
    if (!call.result && !call.in_flight && !must_wait && now >= retry_at_) send(call, view);
    ++it;
  }
}

void Forwarder::fail_all(const Error& cause) {
  for (Call& call : std::exchange(calls_, {})) {
    if (!call.result || (*call.result && call.await_local)) fail_call(call, cause);
    call.done(*std::move(call.result));
  }
}

bus::PeerIndex Forwarder::primary_of(View view) const {
  return narrow<bus::PeerIndex>(view.value() % peers_.names.size());
}

bool Forwarder::is_lost(const Call& call, View view) const {
  const PeerHealth& target = peers_.health.members.at(primary_of(call.request.view));
  // A request that cannot be repeated waits for a former primary that is still able to reply.
  return target.link != call.link || (view != call.request.view && (call.is_repeatable() || !target.reachable));
}

// During a failover the primary can refuse one request and become ready before the client's next request arrives. The refusal of that
// one waits for its confirmation, so it can even arrive after the success of the first.
bool Forwarder::overtook_predecessor(const Call& call, const Error& error) const {
  if (!error.is(partition::Errc::kOutOfSequence) && !error.is(partition::Errc::kProducerUnknown)) return false;
  return call.overtook || std::ranges::any_of(calls_, [&](const Call& other) { return !other.result && call.follows(other); });
}

void Forwarder::lose_attempt(Call& call) {
  call.in_flight = false;
  call.maybe_applied = true;
  if (!call.is_repeatable()) fail_call(call, Error(Errc::kNotPrimary, fmt::format("{}: the primary changed before it replied", name_)));
}

void Forwarder::send(Call& call, View view) {
  const bus::PeerIndex primary = primary_of(view);
  const PeerHealth& target = peers_.health.members.at(primary);
  if (!target.reachable || !peers_.health.has_quorum) return;
  if (call.uses_session) call.request.number = session_;
  call.request.view = view;
  call.request.attempt = next_attempt_++;
  call.link = target.link;
  call.overtook = false;
  call.in_flight = send_(primary, call.request);
}

void Forwarder::fail_call(Call& call, Error cause) {
  const bool was_in_flight = std::exchange(call.in_flight, false);
  const bool uncertain = call.is_write() && (was_in_flight || call.maybe_applied || call.result);
  // The number may have been used, so the session cannot continue.
  if (call.uses_session && call.request.number) restart_session();
  const bool refused_by_rule = cause.code().starts_with("partition.") && !cause.is(partition::Errc::kProducerUnknown);
  if (uncertain && !refused_by_rule) cause = Error(Errc::kUndecided, cause.message() + ". The write may or may not be stored");
  call.result = fail(std::move(cause));
}

Error Forwarder::timeout_cause(const Call& call) const {
  if (call.result)
    return {Errc::kReplicaBehind, fmt::format("{}: the replica on node '{}' is catching up", name_, peers_.names[peers_.self])};
  std::vector<std::string_view> missing;
  for (std::size_t i = 0; i < peers_.names.size(); ++i) {
    if (!peers_.health.members.at(i).reachable) missing.emplace_back(peers_.names[i]);
  }
  std::string text = peers_.health.has_quorum ? fmt::format("{}: no primary with a quorum of replicas responded in time", name_)
                                              : fmt::format("{}: no quorum; {} of {} nodes are required", name_,
                                                            peers_.names.size() / 2 + 1, peers_.names.size());
  if (!missing.empty()) text += fmt::format(", and node '{}' cannot reach {}", peers_.names[peers_.self], fmt::join(missing, ", "));
  return {Errc::kNoQuorum, std::move(text)};
}

}  // namespace sluice::node
