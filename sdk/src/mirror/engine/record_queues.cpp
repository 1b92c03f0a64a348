// SPDX-License-Identifier: Apache-2.0
#include "record_queues.hpp"

#include <utility>

#include <fmt/format.h>

#include <sluice/outcome.hpp>
#include "record_pack.hpp"

namespace sluice::mirror {
namespace {

constexpr std::size_t kQueueBufferBytes = 8U << 20U;

}  // namespace

void RecordQueues::push(const std::string& queue, const Record& record) {
  std::string& bytes = pushed_[queue];
  const std::size_t before = bytes.size();
  pack_record(record, bytes);
  pushed_bytes_ += bytes.size() - before;
  if (pushed_bytes_ >= kQueueBufferBytes) save();
}

void RecordQueues::save() {
  for (const auto& [queue, bytes] : std::exchange(pushed_, {})) {
    emptied_.erase(queue);
    store_.append_to_queue(queue, bytes);
  }
  pushed_bytes_ = 0;
}

bool RecordQueues::take(const std::string& queue, std::size_t bytes_max, const Receiver& receive) {
  // `receive` may push to other queues, and so save them all. This one's records must not reach the Store while it is being read.
  auto pushed = pushed_.extract(queue);
  std::string_view rest = pushed ? std::string_view(pushed.mapped()) : std::string_view();
  pushed_bytes_ -= rest.size();
  const bool is_store_empty = emptied_.contains(queue) || take_stored(queue, bytes_max, receive);
  if (is_store_empty) emptied_.insert(queue);
  UnpackedRecord unpacked;
  for (std::string_view after = rest; is_store_empty && unpacked.read(after) && receive(unpacked.record());) rest = after;
  if (!rest.empty()) pushed_[queue].insert(0, rest);
  pushed_bytes_ += rest.size();
  return is_store_empty && rest.empty();
}

bool RecordQueues::take_stored(const std::string& queue, std::size_t bytes_max, const Receiver& receive) {
  std::map<std::size_t, std::uint64_t> numbers;  // of the chunks, by the position of their first byte
  std::uint64_t last = 0;
  std::string buffer;
  std::size_t taken = 0;
  bool emptied = false;
  UnpackedRecord unpacked;
  while (!emptied && (taken < bytes_max || !buffer.empty())) {
    const std::vector<Store::Chunk> chunks = store_.read_queue(queue, last);
    emptied = chunks.empty();
    for (const Store::Chunk& chunk : chunks) {
      last = numbers[taken] = chunk.number;
      buffer += chunk.bytes;
      taken += chunk.bytes.size();
      std::string_view rest = buffer;
      for (std::size_t unread = rest.size(); unpacked.read(rest); unread = rest.size()) {
        if (receive(unpacked.record())) continue;
        const auto& [start, number] = *std::prev(numbers.upper_bound(taken - unread));
        store_.trim_queue(queue, number, taken - unread - start);
        return false;
      }
      buffer.erase(0, buffer.size() - rest.size());
      if (taken >= bytes_max && buffer.empty()) break;
    }
  }
  if (!buffer.empty()) {
    throw FatalError("mirror.state", fmt::format("queue {} in {} ends inside a record", queue, store_.queues_place()),
                     {.hint = "Delete the rows of that queue, restart the connector and request a snapshot of its tables."});
  }
  if (taken > 0) store_.trim_queue(queue, last + 1, 0);
  return emptied;
}

void RecordQueues::discard(const std::string& queue) {
  pushed_.erase(queue);
  store_.discard_queue(queue);
}

}  // namespace sluice::mirror
