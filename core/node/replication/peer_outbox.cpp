// SPDX-License-Identifier: Apache-2.0
#include "core/node/replication/peer_outbox.hpp"

#include <utility>

namespace sluice::node {

void PeerOutbox::on_recorded(View view, View log_view) {
  proof_.recorded = true;
  proof_.view = view;
  proof_.log_view = log_view;
}

void PeerOutbox::hold(const vsr::Send& send, Cargo cargo) {
  Held held{send.to, send.gate, send.message, vsr::headers_of(send.message), std::move(cargo)};
  vsr::point_to(held.message, held.headers);
  held_.hold(std::move(held));
}

void PeerOutbox::release(Op durable, vsr::LogEpoch epoch) {
  proof_.log = durable;
  proof_.epoch = epoch;
  held_.release(proof_, [this](const Held& held) { links_.send(held.to, held.message, held.cargo); });
}

}  // namespace sluice::node
