// SPDX-License-Identifier: Apache-2.0
#include "core/node/replication/entry_server.hpp"

namespace sluice::node {

void EntryServer::serve(const vsr::Serving& request) {
  if (!outbox_.is_open(request.gate) || reading_.at(request.to.value())) return;
  inside_serve_ = true;
  read(request, kServedBytesMax);
  inside_serve_ = false;
}

void EntryServer::read(const vsr::Serving& request, std::uint64_t bytes_max) {
  reading_.at(request.to.value()) = true;
  if (request.first > proposals_.applied()) return on_read(request, bytes_max, proposals_.range(request.first, request.last, bytes_max));
  log_.read_ops(request.first, request.last, bytes_max,
                lifetime_.guard([this, request, bytes_max](const Result<Entries>& found) { on_read(request, bytes_max, found); }));
}

void EntryServer::on_read(vsr::Serving request, std::uint64_t bytes_max, const Result<Entries>& found) {
  reading_.at(request.to.value()) = false;
  if (driver_.is_stopped()) return;
  if (!found) return on_read_error_(found.error());
  std::uint64_t bytes = 0;
  for (const entry::SharedEntry& entry : *found) {
    const vsr::RepairEntry body{.header = vsr::header_of(entry.header()), .commit = request.commit};
    const vsr::Message message{.from = outbox_.self(), .view = request.view, .body = body};
    outbox_.hold({.to = request.to, .gate = request.gate, .message = message}, cargo_of(entry));
    bytes += entry.header().stored_bytes();
    request.first = entry.header().op.next();
  }
  // A read stops at the end of a segment.
  if (!found->empty() && request.first <= request.last && bytes < bytes_max) read(request, bytes_max - bytes);
  if (!inside_serve_) driver_.drain();
}

}  // namespace sluice::node
