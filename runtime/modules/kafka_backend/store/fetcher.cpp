// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/store/fetcher.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <span>
#include <utility>

#include <fmt/format.h>
#include <pthread.h>

namespace sluice::store::kafka {

namespace {

constexpr std::chrono::milliseconds kFetcherTick{100};
constexpr std::chrono::seconds kStreamingCursorIdleMax{30};
constexpr std::chrono::seconds kLookupCursorIdleMax{1};
constexpr std::chrono::seconds kOpenTransactionWait{1};
constexpr std::size_t kMessagesPerPoll = 256;

bool chunk_is_full(const Chunk& chunk, const client::ReadRequest& request) {
  return !chunk.records.empty() && (chunk.records.size() >= request.records_max || chunk.bytes >= request.bytes_max);
}

}  // namespace

bool Fetcher::Cursor::covers(const PendingRead& wanted) const {
  return queue && ref == wanted.route.ref && chunk->from <= wanted.request.from && wanted.request.from <= chunk->next;
}

void Fetcher::Cursor::close() {
  if (!queue) return;
  rd().queue_cb_event_enable(queue.get(), nullptr, nullptr);
  rd().consume_stop(topic.get(), partition);
  queue.reset();
}

Fetcher::Fetcher(Client client, const Admin& admin, bool streaming)
    : client_(std::move(client)), admin_(admin), streaming_(streaming), thread_([this](const std::stop_token& stop) { run(stop); }) {}

Result<std::unique_ptr<Fetcher>> Fetcher::open(InternalTopics& internal, bool streaming) {
  const Properties role{{"enable.partition.eof", "true"},
                        {"auto.commit.enable", "false"},
                        {"enable.auto.offset.store", "false"},
                        {"auto.offset.reset", "error"},
                        {"check.crcs", "true"},
                        {"fetch.wait.max.ms", streaming ? "100" : "10"},
                        {"fetch.error.backoff.ms", "50"},
                        {"queued.min.messages", streaming ? "10000" : "100"},
                        {"queued.max.messages.kbytes", "4096"}};
  SLUICE_TRY(Client client, Client::open(internal.connection(), RD_KAFKA_CONSUMER, role, {}));
  return std::make_unique<Fetcher>(std::move(client), internal.admin(), streaming);
}

Fetcher::~Fetcher() {
  thread_ = {};
  for (auto& [partition, cursor] : cursors_) cursor.close();
}

bool Fetcher::offer(PendingRead& read, Fit fit) {
  const std::lock_guard lock(mutex_);
  if (fit != Fit::kNewCursor && !cursors_.contains(read.route.partition)) return false;
  Cursor& cursor = cursors_[read.route.partition];
  if (cursor.read) return false;
  // An idle streaming cursor probably belongs to another sink, which will come back to it.
  if (fit == Fit::kNewCursor ? streaming_ && cursor.queue : !cursor.covers(read)) return false;
  if (fit == Fit::kContinues && cursor.served != read.request.from) return false;
  cursor.read = std::move(read);
  wake();
  return true;
}

bool Fetcher::unused() {
  const std::lock_guard lock(mutex_);
  return cursors_.empty();
}

void Fetcher::wake() {
  const std::lock_guard lock(wake_mutex_);
  has_work_ = true;
  woken_.notify_one();
}

void Fetcher::run(const std::stop_token& stop) {
  pthread_setname_np(pthread_self(), "sluice-fetch");
  while (!stop.stop_requested()) {
    for (Cursor* cursor : busy_cursors()) serve(*cursor);
    std::unique_lock lock(wake_mutex_);
    woken_.wait_for(lock, stop, kFetcherTick, [this] { return has_work_; });
    has_work_ = false;
  }
}

std::vector<Fetcher::Cursor*> Fetcher::busy_cursors() {
  const auto oldest = Steady::now() - (streaming_ ? kStreamingCursorIdleMax : kLookupCursorIdleMax);
  std::vector<Cursor*> busy;
  const std::lock_guard lock(mutex_);
  for (auto next = cursors_.begin(); next != cursors_.end();) {
    const auto current = next++;
    if (current->second.read) {
      busy.push_back(&current->second);
    } else if (current->second.used < oldest) {
      current->second.close();
      cursors_.erase(current);
    }
  }
  return busy;
}

void Fetcher::serve(Cursor& cursor) {
  const Result<bool> ready = advance(cursor);
  if (ready && !*ready) return;
  Result<client::UndecodedRead> reply;
  if (ready) {
    client::ReadResult result = slice(cursor.chunk, cursor.read->request);
    result.high_watermark = high_watermark(cursor);
    cursor.served = result.next;
    reply = [result = std::move(result)]() mutable -> Result<client::ReadResult> { return std::move(result); };
  } else {
    cursor.close();
    reply = fail(ready.error());
  }
  cursor.filling = false;
  cursor.end.reset();
  cursor.used = Steady::now();
  std::unique_lock lock(mutex_);
  auto done = std::move(cursor.read->done);
  cursor.read.reset();
  lock.unlock();
  done(std::move(reply));
}

Result<bool> Fetcher::advance(Cursor& cursor) {
  const PendingRead& read = *cursor.read;
  const Offset from = read.request.from;
  SLUICE_CHECK(client_.connection().check());
  if (!cursor.filling) {
    // A lookup returns as much as its limits allow, so the rest of the last chunk is not enough for it.
    const bool reusable = cursor.covers(read) && (streaming_ || from == cursor.chunk->next);
    if (reusable && from < cursor.chunk->next) return true;
    if (!reusable || !streaming_) SLUICE_CHECK(check_range(cursor));
    if (!reusable) SLUICE_CHECK(reopen(cursor));
    cursor.chunk = std::make_shared<Chunk>(Chunk{from, from});
    cursor.filling = true;
    cursor.at_end = cursor.at_end && reusable;
  }
  if (const auto filled = fill(cursor); !filled) {
    cursor.close();
    if (cursor.chunk->next > from) return true;  // the next read meets the error again
    SLUICE_CHECK(check_range(cursor));
    return fail(filled.error());
  }
  const auto waited = Steady::now() - read.started;
  if (streaming_) return cursor.chunk->next > from || waited >= read.request.wait_max;
  if (chunk_is_full(*cursor.chunk, read.request) || cursor.chunk->next >= *cursor.end) return true;
  if (cursor.at_end && waited >= kOpenTransactionWait) return true;
  if (waited < kRequestTimeout) return false;
  return fail(client_.connection().error("read Kafka topic " + read.route.partition.topic, RD_KAFKA_RESP_ERR__TIMED_OUT));
}

Result<void> Fetcher::check_range(Cursor& cursor) const {
  const Route& route = cursor.read->route;
  const Offset from = cursor.read->request.from;
  SLUICE_TRY(const auto first, admin_.offset(route.partition, RD_KAFKA_OFFSET_BEGINNING));
  SLUICE_TRY(const auto end, admin_.offset(route.partition, RD_KAFKA_OFFSET_END));
  cursor.end = route.from_kafka(end);
  if (route.to_kafka(from) >= first && from <= *cursor.end) return {};
  return fail(Error(client::Errc::kOutOfRange,
                    fmt::format("partition {} of Kafka topic {} has no offset {}", route.partition.index, route.partition.topic, from))
                  .with("earliest", fmt::to_string(route.from_kafka(first)))
                  .with("next", fmt::to_string(*cursor.end)));
}

Result<void> Fetcher::reopen(Cursor& cursor) {
  const Route& route = cursor.read->route;
  cursor.close();
  SLUICE_TRY(cursor.topic, client_.topic(route.partition.topic));
  if (cursor.ref != route.ref) SLUICE_CHECK(client_.metadata(cursor.topic.get()));
  cursor.ref = route.ref;
  cursor.partition = route.partition.index;
  cursor.queue = client_.new_queue();
  rd().queue_cb_event_enable(cursor.queue.get(), [](rd_kafka_t*, void* self) { static_cast<Fetcher*>(self)->wake(); }, this);
  if (rd().consume_start_queue(cursor.topic.get(), cursor.partition, route.to_kafka(cursor.read->request.from), cursor.queue.get()) == 0)
    return {};
  return fail(client_.connection().error("read Kafka topic " + route.partition.topic, rd().last_error()));
}

Result<void> Fetcher::fill(Cursor& cursor) {
  const PendingRead& read = *cursor.read;
  Chunk& chunk = *cursor.chunk;
  if (rd().queue_length(cursor.queue.get()) == 0) return {};
  std::array<rd_kafka_message_t*, kMessagesPerPoll> messages{};
  Result<void> outcome;
  while (outcome && !chunk_is_full(chunk, read.request)) {
    const std::size_t wanted = std::clamp<std::size_t>(read.request.records_max - chunk.records.size(), 1, messages.size());
    const auto count = rd().consume_batch_queue(cursor.queue.get(), 0, messages.data(), wanted);
    if (count <= 0) break;
    for (rd_kafka_message_t* polled : std::span(messages).first(static_cast<std::size_t>(count))) {
      const Handle<rd_kafka_message_t> message(polled);
      if (!outcome) continue;
      cursor.at_end = message->err == RD_KAFKA_RESP_ERR__PARTITION_EOF;
      if (cursor.at_end) {
        chunk.next = std::max(chunk.next, read.route.from_kafka(message->offset));  // passes trailing transaction markers
      } else if (message->err) {
        outcome = fail(client_.connection().error("read Kafka topic " + read.route.partition.topic, message->err));
      } else {
        outcome = chunk.add(read.route, *message);
      }
    }
  }
  if (!cursor.at_end && (!streaming_ || chunk_is_full(chunk, read.request) || chunk.next.next() < high_watermark(cursor))) {
    // After a full queue, librdkafka 2.0 sleeps for up to a second. Any request to the leader wakes it; the reply is not needed.
    PartitionList list;
    list.add(read.route.partition, RD_KAFKA_OFFSET_END);
    rd().offsets_for_times(client_.get(), list.get(), 0);
  }
  return outcome;
}

Offset Fetcher::high_watermark(const Cursor& cursor) const {
  const Route& route = cursor.read->route;
  std::int64_t low = 0;
  std::int64_t high = 0;
  rd().get_watermark_offsets(client_.get(), route.partition.topic.c_str(), route.partition.index, &low, &high);
  return std::max(cursor.end.value_or(route.from_kafka(high)), cursor.chunk->next);
}

}  // namespace sluice::store::kafka
