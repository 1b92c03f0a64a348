// SPDX-License-Identifier: Apache-2.0
#include <sluice/queue/source.hpp>

#include <algorithm>
#include <chrono>
#include <iterator>

namespace sluice {
namespace {

constexpr std::string_view kQueueStarted = "queue started";

}  // namespace

void QueueSource::open(std::optional<std::string_view> state) {
  has_started_ = state && state->starts_with(kQueueStarted);
  if (state && !has_started_)
    throw FatalError("queue.state", "the stored state belongs to another plugin", {.hint = "give the connector a new `key`"});
  if (state) restore(state->substr(kQueueStarted.size()));
  check_connectivity(context_, connect_policy_, [this] { connect(); });
  connected_ = true;
  has_started_ = true;
}

void QueueSource::poll(const PollRequest& request, SourceWriter& writer) {
  // Fetching ahead delays the acknowledgement of the batch in flight, so it is done only while the broker has a backlog.
  // A draining source fetches once more, for the messages that have already arrived.
  const bool may_fetch = !request.draining || (connected_ && !drained_broker_);
  if (may_fetch && (messages_.empty() || (emitted_ == messages_.size() && connected_ && backlog_))) {
    drained_broker_ = request.draining;
    if (request.draining) fetch_count_ = request.max_records;
    try {
      refill(request);
    } catch (...) {
      close();
      throw;
    }
  }
  std::vector<Header> headers;
  for (const QueueMessage& message : std::span(messages_).subspan(emitted_)) {
    headers.clear();
    for (const auto& [name, value] : message.headers) headers.emplace_back(name, value);
    const SourceRecord record{.key = message.key,
                              .payload = message.payload,
                              .headers = headers,
                              .origin_timestamp_us = message.timestamp_us,
                              .format = static_cast<Format>(message.format)};
    if ((message.problem.empty() ? writer.append(record) : writer.reject(record, message.problem)) == AppendResult::kFull) break;
  }
  emitted_ += writer.handed_out();
  writer.set_state(std::string(kQueueStarted) + save());
  if (writer.handed_out() > 0) batch_sizes_.push_back(writer.handed_out());
}

void QueueSource::refill(const PollRequest& request) {
  if (!connected_) connect();
  connected_ = true;
  const std::chrono::nanoseconds wait(request.wait_until_ns - std::min(request.wait_until_ns, context_.monotonic_ns()));
  const auto count = static_cast<std::uint32_t>(std::min<std::uint64_t>(fetch_count_, request.max_records));
  fetch(count, std::chrono::duration_cast<Duration>(wait), messages_);
  const auto fetched = std::span(messages_).subspan(emitted_);
  backlog_ = fetched.size() >= count;
  if (fetched.empty()) return;
  // Brokers limit a fetch by count. The next count follows from the message sizes just seen, to stay near max_bytes.
  std::uint64_t bytes = 1;
  for (const QueueMessage& message : fetched) {
    bytes += (message.key ? message.key->size() : 0) + (message.payload ? message.payload->size() : 0);
    for (const auto& [name, value] : message.headers) bytes += name.size() + value.size();
  }
  fetch_count_ = std::clamp<std::uint64_t>(request.max_bytes * fetched.size() / bytes, 1, kFirstFetchCount * fetched.size());
}

void QueueSource::on_result(std::uint64_t /*batch_id*/, BatchResult result) {
  const std::size_t count = batch_sizes_.front();
  batch_sizes_.pop_front();
  emitted_ -= count;
  if (result == BatchResult::kNacked) return;  // every later batch is nacked too, which brings emitted_ to 0
  const auto end = messages_.begin() + static_cast<std::ptrdiff_t>(count);
  const std::vector<QueueMessage> stored(std::make_move_iterator(messages_.begin()), std::make_move_iterator(end));
  messages_.erase(messages_.begin(), end);
  try {
    if (connected_) acknowledge(stored);
  } catch (...) {
    close();
    throw;
  }
}

void QueueSource::close() {
  connected_ = false;
  disconnect();
}

}  // namespace sluice
