// SPDX-License-Identifier: Apache-2.0
#include "core/node/cluster/peer_calls.hpp"

#include "core/bus/errc.hpp"
#include "core/node/cluster/wire.hpp"

namespace sluice::node {
namespace {

bool send_call_frame(bus::Bus& link, bus::PeerIndex peer, FrameType type, std::uint64_t id, ByteVector body) {
  ByteVector head;
  ByteWriter(head).put(id);
  return link.send(peer, bus::Lane::kControl, static_cast<std::uint8_t>(type), std::move(head), share(std::move(body)));
}

}  // namespace

void PeerCalls::set_handler(Handler handler) {
  const std::lock_guard lock(handler_mutex_);
  handler_ = std::move(handler);
}

Result<ByteVector> PeerCalls::call(bus::PeerIndex peer, ByteVector request, std::chrono::milliseconds timeout,
                                   const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  const std::uint64_t id = next_id_++;
  Waiter& waiter = waiters_[id] = Waiter{.peer = peer};
  lock.unlock();
  const bool sent = send_call_frame(bus_, peer, FrameType::kCall, id, std::move(request));
  lock.lock();
  if (sent) answered_.wait_for(lock, stop, timeout, [&] { return waiter.response.has_value(); });
  ByteVector response = std::move(waiter.response).value_or(ByteVector{});
  waiters_.erase(id);
  if (response.empty()) return fail(bus::Errc::kUnreachable, "the node did not respond");
  return response;
}

void PeerCalls::on_call(bus::PeerIndex peer, Bytes frame) {
  const auto id = ByteReader(frame).get<std::uint64_t>();
  if (!id) return;
  const auto respond = [this, peer, id](ByteVector response) {
    send_call_frame(bus_, peer, FrameType::kCallReply, *id, std::move(response));
  };
  const std::lock_guard lock(handler_mutex_);
  if (!handler_) return respond({});
  handler_(ByteVector(frame.begin() + sizeof(*id), frame.end()), respond);
}

void PeerCalls::on_reply(Bytes frame) {
  const auto id = ByteReader(frame).get<std::uint64_t>();
  const std::lock_guard lock(mutex_);
  if (!id || !waiters_.contains(*id)) return;
  waiters_[*id].response.emplace(frame.begin() + sizeof(*id), frame.end());
  answered_.notify_all();
}

void PeerCalls::on_link_down(bus::PeerIndex peer) {
  const std::lock_guard lock(mutex_);
  for (auto& [id, waiter] : waiters_) {
    if (waiter.peer == peer && !waiter.response) waiter.response.emplace();
  }
  answered_.notify_all();
}

}  // namespace sluice::node
